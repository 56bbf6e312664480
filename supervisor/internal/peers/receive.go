// SPDX-License-Identifier: Apache-2.0

package peers

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

const (
	// maxExtraDelay is how much longer than the quickest heartbeat a heartbeat may take to arrive.
	maxExtraDelay = 500 * cluster.Millisecond
	// nonceLife is how long a challenge may be answered.
	nonceLife = cluster.Second
	// minAskInterval is the least time between two challenges to the same sender.
	minAskInterval = 100 * cluster.Millisecond
	// notableSilence is the time without a heartbeat after which the next heartbeat wakes the loop.
	notableSilence = cluster.Second
	// driftPercent is more than the clocks of two hosts may drift apart.
	driftPercent = 1
	// maxStrangers limits how many senders are remembered before the members are known.
	maxStrangers = 64
)

// sender is what is known about another supervisor.
type sender struct {
	name string
	// session identifies the sender's process. addr is the address that its datagrams come from.
	session uint64
	addr    netip.AddrPort
	// at is when beat arrived. leastClockLead is the least difference between this host's clock and
	// the sender's at that time. It shows which heartbeats were delayed for a long time.
	at             cluster.Instant
	beat           core.Heartbeat
	leastClockLead cluster.Span
	// promise is the promise to this process that lasts longest.
	promise core.Promise
	// answered is when this process sent the last heartbeat that the other supervisor has received.
	answered cluster.Instant
	// nonce is the random number of the last challenge. nonceMadeAt is when the number was created,
	// and askedAt is when the challenge was last sent.
	nonce                uint64
	nonceMadeAt, askedAt cluster.Instant
}

// receiveDatagrams receives datagrams until ctx ends.
func (p *Peers) receiveDatagrams(ctx context.Context) {
	buffer := make([]byte, maxMessage+1)
	for {
		n, from, err := p.socket.ReadFromUDPAddrPort(buffer)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			p.Log.Warn("heartbeats cannot be received", "error", err)
			if !sleep.WithContext(ctx, time.Second) {
				return
			}
		default:
			p.handleDatagram(buffer[:n], netip.AddrPortFrom(from.Addr().Unmap(), from.Port()))
		}
	}
}

// handleDatagram decodes a datagram and handles its message. It counts the datagram as received or
// dropped.
func (p *Peers) handleDatagram(data []byte, from netip.AddrPort) {
	m, err := decodeMessage(data, p.Secrets...)
	p.mu.Lock()
	p.counts.Received++
	f := faultOf(err)
	if err == nil {
		f = p.handleMessage(m, from)
	}
	worth := p.countDropped(f)
	p.mu.Unlock()
	if worth {
		p.Log.Warn("heartbeat dropped", "fault", f.String(), "from", from.String())
	}
}

// handleMessage processes a message. It returns the reason if it drops the message. The caller
// holds mu.
func (p *Peers) handleMessage(m message, from netip.AddrPort) Fault {
	switch {
	case m.cluster != p.cluster:
		return Foreign
	case m.from == p.Name || !p.acceptsFrom(m.from, from.Addr()):
		return Stranger
	case m.kind == kindPromise:
		return p.handlePromise(m)
	case m.kind == kindConfirmation:
		return p.handleConfirmation(m)
	case m.kind == kindProofRequest:
		return p.proveAlive(m.nonce, from)
	}
	return p.handleHeartbeat(m, from)
}

// acceptsFrom reports whether messages of a member are accepted from an address. The caller holds
// mu.
func (p *Peers) acceptsFrom(name string, from netip.Addr) bool {
	c, known := p.book.findContact(name)
	switch {
	case len(p.Secrets) == 0:
		return known && c.hasAddress(from)
	case p.book.met:
		return known
	}
	return len(p.senders) < maxStrangers
}

// hasAddress reports whether the contact has an address.
func (c contact) hasAddress(from netip.Addr) bool {
	return slices.Contains(c.knownAddresses, from)
}

// handleHeartbeat processes a heartbeat. The caller holds mu.
func (p *Peers) handleHeartbeat(m message, from netip.AddrPort) Fault {
	s, now := p.senderNamed(m.from), p.Clock()
	ahead := now.Sub(m.beat.SentAt)
	known := s.session == m.session
	switch {
	case known && m.beat.SentAt <= s.beat.SentAt:
		return Repeated
	case known && s.isRecent(ahead, now):
		ahead = min(ahead, s.leastLeadAt(now))
	case s.answersChallenge(m, now):
		s.nonce = 0
	default:
		p.askForProof(s, from, now)
		return Unproven
	}
	news := !sameContent(m.beat, s.beat) || m.beat.Ask != 0 || now.Sub(s.at) > notableSilence ||
		p.watch.hasFired(s.name)
	s.session, s.addr, s.leastClockLead, s.at, s.beat = m.session, from, ahead, now, m.beat
	p.watch.restartAlarm(s.name)
	p.queueMessage(message{kind: kindConfirmation, nonce: uint64(m.beat.SentAt), to: m.session}, from)
	if news {
		p.wakeLoop()
	}
	return noFault
}

// isRecent reports whether a heartbeat was sent a moment ago. The argument ahead is the difference
// between this host's clock and the sender's, as the heartbeat shows it. An old heartbeat that
// somebody sends again shows a greater difference than the quickest heartbeat.
func (s *sender) isRecent(ahead cluster.Span, now cluster.Instant) bool {
	return ahead <= s.leastLeadAt(now)+maxExtraDelay
}

// answersChallenge reports whether a heartbeat contains the random number of the last challenge.
// This proves that its sender is alive.
func (s *sender) answersChallenge(m message, now cluster.Instant) bool {
	return m.nonce != 0 && m.nonce == s.nonce && now.Sub(s.nonceMadeAt) <= nonceLife
}

// handleConfirmation processes the confirmation that a member receives this process's heartbeats.
// The caller holds mu.
func (p *Peers) handleConfirmation(m message) Fault {
	sent := cluster.Instant(m.nonce)
	if m.to != p.session || sent > p.ownHeartbeat.sentAt {
		return Unproven
	}
	s := p.senderNamed(m.from)
	s.answered = max(s.answered, sent)
	again := p.watch.hasFired(p.Name)
	p.watch.restartAlarm(p.Name)
	if again {
		p.wakeLoop()
	}
	return noFault
}

// leastLeadAt returns the least difference between this host's clock and the sender's, as far as is
// known now.
func (s *sender) leastLeadAt(now cluster.Instant) cluster.Span {
	return s.leastClockLead + now.Sub(s.at)*driftPercent/100
}

// askForProof makes a sender prove that it is alive. The caller holds mu.
func (p *Peers) askForProof(s *sender, to netip.AddrPort, now cluster.Instant) {
	if s.askedAt != 0 && now.Sub(s.askedAt) < minAskInterval {
		return
	}
	if s.nonce == 0 || now.Sub(s.nonceMadeAt) > nonceLife {
		s.nonce, s.nonceMadeAt = randomNumber(), now
	}
	s.askedAt = now
	p.queueMessage(message{kind: kindProofRequest, nonce: s.nonce}, to)
}

// proveAlive proves that this process is alive, if it has a heartbeat to send. The caller holds mu.
func (p *Peers) proveAlive(nonce uint64, to netip.AddrPort) Fault {
	if beat, ok := p.currentHeartbeat(); ok {
		p.queueMessage(message{kind: kindBeat, beat: beat, nonce: nonce}, to)
	}
	return noFault
}

// handlePromise processes a promise to this process. The caller holds mu.
func (p *Peers) handlePromise(m message) Fault {
	if m.to != p.session || m.promise.To != p.Name || m.promise.SentAt > p.ownHeartbeat.sentAt {
		return Unproven
	}
	s := p.senderNamed(m.from)
	if isBetterPromise(m.promise, s.promise) {
		s.promise = m.promise
		p.wakeLoop()
	}
	return noFault
}

// isBetterPromise reports whether promise a is for a newer epoch than b, or lasts longer.
func isBetterPromise(a, b core.Promise) bool {
	if a.Epoch != b.Epoch {
		return a.Epoch > b.Epoch
	}
	return a.SentAt.Add(a.For) > b.SentAt.Add(b.For)
}
