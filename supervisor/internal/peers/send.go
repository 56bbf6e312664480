// SPDX-License-Identifier: Apache-2.0

package peers

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// maxTickAge is how long a heartbeat is repeated after the last tick of the loop. If the loop
// hangs, the heartbeats stop. The loop ticks at least once a second.
const maxTickAge = 1500 * cluster.Millisecond

// ownHeartbeat is the heartbeat that this process sends.
type ownHeartbeat struct {
	beat *core.Heartbeat
	// confirmedAt is when the loop last confirmed the heartbeat. sentAt is when it was last sent.
	confirmedAt cluster.Instant
	sentAt      cluster.Instant
	// repeating says that the sending goroutine repeats the heartbeat.
	repeating bool
}

// SetHeartbeat sets the heartbeat that is sent to the others repeatedly; nil sends none. The loop
// must call it again within maxTickAge, or the heartbeats stop. A new heartbeat is sent
// immediately.
func (p *Peers) SetHeartbeat(beat *core.Heartbeat) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := &p.ownHeartbeat
	news := beat != nil && (!s.repeating || s.beat == nil || !sameContent(*s.beat, *beat))
	s.beat, s.confirmedAt = beat, p.Clock()
	if news {
		sendSignal(p.sendNow)
	}
}

// sameContent reports whether two heartbeats say the same. It ignores the time of sending.
func sameContent(a, b core.Heartbeat) bool {
	a.SentAt, b.SentAt = 0, 0
	return a == b
}

// sendHeartbeats repeats the heartbeat until ctx ends.
func (p *Peers) sendHeartbeats(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case d := <-p.outgoing:
			p.sendDatagram(d)
			continue
		case <-p.sendNow:
		case <-timer.C:
		}
		if p.sendToAll() {
			timer.Reset(time.Duration(p.Interval))
		}
	}
}

// sendToAll sends the heartbeat to all members. It returns false if there is none to send.
func (p *Peers) sendToAll() bool {
	p.mu.Lock()
	beat, ok := p.currentHeartbeat()
	p.ownHeartbeat.repeating = ok
	if ok && p.memberFellSilent(beat.SentAt) {
		p.wakeLoop()
	}
	var to []netip.AddrPort
	for _, c := range p.book.contacts {
		if c.apiAddress.IsValid() {
			to = append(to, c.apiAddress)
		}
	}
	p.mu.Unlock()
	if !ok {
		return false
	}
	data := p.datagramOf(message{kind: kindBeat, beat: beat})
	for _, a := range to {
		p.sendDatagram(datagram{data, a})
	}
	return true
}

// memberFellSilent reports whether a member has not answered the last heartbeat, which is the first
// that it missed. The caller holds mu.
func (p *Peers) memberFellSilent(now cluster.Instant) bool {
	return slices.ContainsFunc(p.senders, func(s *sender) bool {
		return s.answered != 0 && now.Sub(s.answered)/p.Interval == 2
	})
}

// currentHeartbeat returns the heartbeat with the present time. It returns false if there is none
// to send. The caller holds mu.
func (p *Peers) currentHeartbeat() (core.Heartbeat, bool) {
	s, now := &p.ownHeartbeat, p.Clock()
	if s.beat == nil || now.Sub(s.confirmedAt) > maxTickAge {
		return core.Heartbeat{}, false
	}
	beat := *s.beat
	s.sentAt = max(now, s.sentAt+1) // receivers identify a heartbeat by this instant
	beat.Name, beat.SentAt = p.Name, s.sentAt
	return beat, true
}

// SendPromise sends a promise to the member that asked for it, to the address that its heartbeat
// came from.
func (p *Peers) SendPromise(promise core.Promise) {
	p.mu.Lock()
	var to netip.AddrPort
	var session uint64
	for _, s := range p.senders {
		if s.name == promise.To {
			to, session = s.addr, s.session
		}
	}
	p.mu.Unlock()
	if session != 0 {
		p.queueMessage(message{kind: kindPromise, promise: promise, to: session}, to)
	}
}

// queueMessage passes a message to the sending goroutine. If too many wait, the message is dropped,
// as the network may drop it anyway.
func (p *Peers) queueMessage(m message, to netip.AddrPort) {
	data := p.datagramOf(m)
	select {
	case p.outgoing <- datagram{data, to}:
	default:
	}
}

// datagramOf returns the datagram of a message from this process. It returns nil and logs an error
// if the message is too long.
func (p *Peers) datagramOf(m message) []byte {
	m.cluster, m.from, m.session = p.cluster, p.Name, p.session
	data, err := encodeMessage(m, p.ownSecret())
	if err != nil {
		p.Log.Error("heartbeat cannot be sent", "error", err)
	}
	return data
}

func (p *Peers) sendDatagram(d datagram) {
	if d.data == nil {
		return
	}
	_, err := p.socket.WriteToUDPAddrPort(d.data, d.to)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.counts.Unsent++
		return
	}
	p.counts.Sent++
}

// ownSecret returns the secret that authenticates this member's messages; nil for none.
func (p *Peers) ownSecret() []byte {
	if len(p.Secrets) == 0 {
		return nil
	}
	return p.Secrets[0]
}
