// SPDX-License-Identifier: Apache-2.0

package peers

import (
	"errors"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Fault is why a datagram was dropped.
type Fault int

// These are the reasons for which a datagram is dropped.
const (
	noFault Fault = iota
	// Malformed datagrams cannot be decoded. Oversized ones are longer than a message may be.
	Malformed
	Oversized
	// Forged datagrams have a wrong MAC. Foreign ones belong to another cluster.
	Forged
	Foreign
	// Stranger means that the sender is no member, or that the datagram came from another host and
	// there is no secret.
	Stranger
	// Unproven means that the sender has not answered the challenge yet, or that the datagram was
	// for another process on this host.
	Unproven
	// Repeated datagrams were received before, or a later one was.
	Repeated

	faultCount
)

// Faults returns all reasons.
func Faults() []Fault {
	return []Fault{Malformed, Oversized, Forged, Foreign, Stranger, Unproven, Repeated}
}

// String returns the name of the reason as metrics show it.
func (f Fault) String() string {
	return [...]string{"", "malformed", "oversized", "forged", "foreign", "stranger", "unproven", "repeated"}[f]
}

// Counts contains the numbers of datagrams since the start.
type Counts struct {
	Received, Sent, Unsent uint64
	// Dropped counts dropped datagrams by Fault. No datagram has fault 0.
	Dropped [faultCount]uint64
}

// Counts returns the numbers of datagrams.
func (p *Peers) Counts() Counts {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts
}

// logEvery is the least time between two log entries about dropped datagrams.
const logEvery = 60 * cluster.Second

// countDropped counts a dropped datagram and reports whether the log should mention it. Datagrams
// that restarts or reordering in the network explain are not worth an entry. The caller holds mu.
func (p *Peers) countDropped(f Fault) bool {
	if f == noFault {
		return false
	}
	p.counts.Dropped[f]++
	now := p.Clock()
	if f == Unproven || f == Repeated || p.lastLoggedAt != 0 && now.Sub(p.lastLoggedAt) < logEvery {
		return false
	}
	p.lastLoggedAt = now
	return true
}

// faultOf returns the reason that belongs to an error of decodeMessage.
func faultOf(err error) Fault {
	switch {
	case err == nil:
		return noFault
	case errors.Is(err, errOversized):
		return Oversized
	case errors.Is(err, errForged):
		return Forged
	}
	return Malformed
}
