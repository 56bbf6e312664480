// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// stream is a replication connection between a walsender on one host and a walreceiver on another.
// One end may be gone without the other end knowing it.
type stream struct {
	from, to *host
	// conf is the walsender's own copy of synchronous_standby_names. confVersion says which version
	// of the configuration file this is.
	conf        pgmodel.SyncNames
	confVersion int
	// cascading says that the walsender belongs to a standby. Such a walsender releases no commits.
	cascading                bool
	senderGone, receiverGone bool
	// sent is the WAL that was last sent. flush and replay are the positions that the standby last
	// reported. They are 0 before its first report.
	sent          pgmodel.WAL
	sentAt        cluster.Instant
	flush, replay cluster.LSN
	// written is the WAL that the standby has received and perhaps not flushed. flushAt is when the
	// last flush under way ends.
	written pgmodel.WAL
	flushAt cluster.Instant
	// end is where the sender's WAL ended according to its last message.
	end cluster.LSN
	// heardAt is when the walreceiver last heard from the walsender. repliedAt is when the
	// walsender last got a reply.
	heardAt, repliedAt cluster.Instant
	down, up           pipe
}

// streamTimeout is both wal_sender_timeout and wal_receiver_timeout.
const streamTimeout = 5 * cluster.Second

// keepalive is how long a walsender that has nothing to send stays silent.
const keepalive = 500 * cluster.Millisecond

// pipe is one direction of a connection. Packets arrive in order. While the network is cut, no
// packet arrives.
type pipe struct {
	queue []packet
	last  cluster.Instant
}

type packet struct {
	at cluster.Instant
	do func()
}

// sendPacket sends a packet from one host to another.
func (w *world) sendPacket(p *pipe, from, to *host, do func()) {
	p.last = max(p.last, w.now.Add(w.networkDelay(from, to)))
	p.queue = append(p.queue, packet{p.last, do})
	w.at(p.last, func() { w.deliverPackets(p, from, to) })
}

// deliverPackets delivers the packets that are due. While the network is cut, the packets are sent
// again and again.
func (w *world) deliverPackets(p *pipe, from, to *host) {
	for len(p.queue) > 0 && p.queue[0].at <= w.now {
		if !w.packetsPass(from, to) || to.paused > 0 {
			p.queue[0].at = w.now.Add(w.randomSpan(20*cluster.Millisecond, 200*cluster.Millisecond))
			w.at(p.queue[0].at, func() { w.deliverPackets(p, from, to) })
			return
		}
		do := p.queue[0].do
		p.queue = p.queue[1:]
		do()
	}
}

// sendWAL lets a walsender send new WAL, or a sign of life.
func (w *world) sendWAL(s *stream) {
	wal := s.from.pg.WAL
	idle := wal.End == s.sent.End && len(wal.Branches) == len(s.sent.Branches)
	if s.senderGone || s.from.paused > 0 || idle && w.now.Sub(s.sentAt) < keepalive || !wal.Contains(s.sent) {
		return
	}
	if s.cascading && s.from.pg.Primary { // the standby has to ask for the new timeline
		s.cascading = false
		s.conf, s.confVersion = s.from.pg.conf.postmaster, s.from.pg.conf.postmasterVersion
	}
	s.sent, s.sentAt = wal, w.now
	w.sendPacket(&s.down, s.from, s.to, func() { w.handleWAL(s, wal) })
}

// handleWAL handles WAL that reaches a walreceiver. The walreceiver flushes the WAL and then
// reports its position.
func (w *world) handleWAL(s *stream, x pgmodel.WAL) {
	if s.receiverGone {
		return
	}
	s.heardAt, s.end = w.now, x.End
	if x.Contains(s.written) {
		s.written = x
	}
	sync := w.randomSpan(200_000, 3*cluster.Millisecond)
	if s.to.has(faultLag) {
		sync = w.randomSpan(0, 800*cluster.Millisecond)
	}
	s.flushAt = max(s.flushAt, w.now.Add(sync))
	w.afterOnHost(s.to, s.flushAt.Sub(w.now), func() {
		if !s.receiverGone {
			w.flushWAL(s, x)
			w.replyToSender(s)
		}
	})
}

// flushWAL makes received WAL durable on the standby.
func (w *world) flushWAL(s *stream, x pgmodel.WAL) {
	p := &s.to.pg
	if p.DiskHangs {
		return // the walreceiver flushes this WAL together with the next WAL
	}
	if x.Contains(p.WAL) && (x.End > p.WAL.End || len(x.Branches) > len(p.WAL.Branches)) {
		w.judge.checkReceivedWAL(w, s.to, x)
		p.WAL = x
	}
}

// replyToSender tells the walsender how far the standby is.
func (w *world) replyToSender(s *stream) {
	flush, replay := s.to.pg.WAL.End, s.to.pg.replayed
	w.sendPacket(&s.up, s.to, s.from, func() {
		if s.senderGone {
			return
		}
		s.repliedAt, s.flush, s.replay = w.now, flush, replay
		w.countFlushed(s)
	})
}

// endReceiver ends a walreceiver in an orderly way: the walreceiver first flushes the WAL that it
// has received.
func (w *world) endReceiver(s *stream) {
	if s.receiverGone {
		return
	}
	w.flushWAL(s, s.written)
	w.dropReceiver(s)
}

// dropReceiver removes a walreceiver. The walsender learns this when the network allows it.
func (w *world) dropReceiver(s *stream) {
	s.receiverGone = true
	if s.to.pg.receiver == s {
		s.to.pg.receiver = nil
	}
	w.sendPacket(&s.up, s.to, s.from, func() { w.dropSender(s) })
}

// dropSender removes a walsender. The walreceiver learns this when the network allows it.
func (w *world) dropSender(s *stream) {
	if s.senderGone {
		return
	}
	s.senderGone = true
	p := &s.from.pg
	var rest []*stream
	for _, x := range p.senders {
		if x != s {
			rest = append(rest, x)
		}
	}
	p.senders = rest
	w.sendPacket(&s.down, s.from, s.to, func() { w.endReceiver(s) })
}

// endSilentStreams ends the streams whose other end has been silent for too long.
func (w *world) endSilentStreams(h *host) {
	if r := h.pg.receiver; r != nil && w.now.Sub(r.heardAt) > streamTimeout {
		w.endReceiver(r)
	}
	for _, s := range h.pg.senders {
		if w.now.Sub(s.repliedAt) > streamTimeout {
			w.dropSender(s)
		}
	}
}

// endStreams ends all streams of a server that is gone. The server may or may not have flushed the
// WAL that it received last.
func (w *world) endStreams(p *server) {
	for _, s := range p.senders {
		w.dropSender(s)
	}
	if r := p.receiver; r != nil {
		if w.chance(0.5) {
			w.flushWAL(r, r.written)
		}
		w.dropReceiver(r)
	}
}

// streamSource returns the host from which a standby streams now. It returns nil if the standby
// does not stream.
func (w *world) streamSource(h *host) *host {
	if r := h.pg.receiver; r != nil && h.pg.Running && !r.senderGone {
		return r.from
	}
	return nil
}
