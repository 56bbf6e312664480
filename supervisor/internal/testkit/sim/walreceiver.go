// SPDX-License-Identifier: Apache-2.0

package sim

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// recovery is how a standby gets WAL. Its startup process starts walreceivers and restore_command.
// For this, it uses its own copy of the configuration.
type recovery struct {
	// upstream and archive are the settings that the startup process uses now. server.upstream is
	// the setting in the configuration file.
	upstream       string
	archive        bool
	version        int
	appliedVersion int
	// connecting says that a walreceiver is about to connect. restoring says that restore_command
	// runs.
	connecting, restoring bool
	nextTry, nextRestore  cluster.Instant
}

// setUpstream sets primary_conninfo and restore_command, and reloads the configuration. An empty
// name detaches the standby.
func (w *world) setUpstream(h *host, upstream string, streamOnly bool) {
	p := &h.pg
	p.recovery.version++
	if l := h.supervisor; l != nil && upstream != "" {
		l.plugin.Standalone = nil
	}
	if w.ignoresSettings(h) {
		return
	}
	p.Follow(upstream)
	p.Restores = w.restoresFromArchive(upstream, streamOnly)
	n, pid := p.recovery.version, p.PID
	w.afterOnHost(h, w.rereadDelay(h), func() {
		if !p.Running || p.PID != pid || p.recovery.appliedVersion >= n {
			return
		}
		p.recovery.appliedVersion, p.recovery.upstream, p.recovery.archive = n, p.Upstream, p.Restores
		w.afterOnHost(h, w.randomSpan(0, 20*cluster.Millisecond), func() {
			if r := p.receiver; r != nil && p.PID == pid && r.from.name != p.recovery.upstream {
				w.endReceiver(r)
			}
		})
	})
}

// restoresFromArchive reports whether a standby of the given upstream also reads WAL from the
// archive.
func (w *world) restoresFromArchive(upstream string, streamOnly bool) bool {
	return w.hasArchive && upstream != "" && !streamOnly
}

// lookForWAL lets a standby look for WAL: it starts a walreceiver, or runs restore_command.
func (w *world) lookForWAL(h *host) {
	p := &h.pg
	if !p.Running || p.Primary || p.Stopping || p.promoting != nil {
		return
	}
	if r := p.receiver; r != nil && r.from.name != p.recovery.upstream && w.chance(0.3) {
		w.endReceiver(r) // the walreceiver was already connecting when the configuration changed
	}
	if p.receiver == nil && !p.recovery.connecting && p.recovery.upstream != "" && w.now >= p.recovery.nextTry {
		w.startReceiver(h, w.host(p.recovery.upstream))
	}
	if p.recovery.archive && p.receiver == nil && !p.recovery.restoring && w.now >= p.recovery.nextRestore {
		w.restoreWAL(h)
	}
}

// startReceiver starts a walreceiver. Once the walreceiver is connected it streams, even if the
// configuration has changed in the meantime.
func (w *world) startReceiver(h, up *host) {
	p, pid := &h.pg, h.pg.PID
	p.recovery.connecting = true
	p.recovery.nextTry = w.now.Add(w.randomSpan(100*cluster.Millisecond, 300*cluster.Millisecond))
	w.afterOnHost(h, w.networkDelay(h, up)+w.randomSpan(cluster.Millisecond, 30*cluster.Millisecond), func() {
		if p.PID != pid {
			return
		}
		p.recovery.connecting = false
		q := &up.pg
		reachable := up != h && w.areConnected(h, up)
		if !reachable || !p.canReceiveWAL() || !w.canSendWAL(up) || !q.WAL.Contains(p.WAL) {
			return
		}
		s := &stream{
			from:        up,
			to:          h,
			conf:        q.conf.postmaster,
			confVersion: q.conf.postmasterVersion,
			cascading:   !q.Primary,
			sent:        p.WAL,
			written:     p.WAL,
			heardAt:     w.now,
			repliedAt:   w.now,
		}
		for _, old := range q.senders { // the primary ends an earlier walsender of the same standby
			if old.to == h {
				w.dropSender(old)
			}
		}
		p.receiver, q.senders, p.Streamed = s, append(q.senders, s), true
		w.judge.checkCohortCovered(w)
		w.sendWAL(s)
	})
}

// canReceiveWAL reports whether PostgreSQL is a running standby without a walreceiver.
func (p *server) canReceiveWAL() bool {
	standby := p.Running && !p.Primary && p.promoting == nil
	return standby && !p.Stopping && p.receiver == nil
}

// canSendWAL reports whether the PostgreSQL of a host accepts a walreceiver.
func (w *world) canSendWAL(up *host) bool {
	return up.paused == 0 && w.acceptsSessions(up) && !up.pg.Stopping && !up.pg.ForkedShort
}

// restoreWAL runs restore_command once.
func (w *world) restoreWAL(h *host) {
	p, pid := &h.pg, h.pg.PID
	p.recovery.restoring = true
	p.recovery.nextRestore = w.now.Add(w.randomSpan(200*cluster.Millisecond, 600*cluster.Millisecond))
	w.afterOnHost(h, w.randomSpan(5*cluster.Millisecond, 100*cluster.Millisecond), func() {
		if p.PID != pid {
			return
		}
		p.recovery.restoring = false
		if !p.Running || p.Primary || p.promoting != nil {
			return
		}
		for i := len(w.archive) - 1; i >= 0; i-- {
			if x := w.archive[i]; x.Contains(p.WAL) && x.BeginsWith(p.target) &&
				(x.End > p.WAL.End || len(x.Branches) > len(p.WAL.Branches)) {
				w.judge.checkReceivedWAL(w, h, x)
				p.WAL = x
				return
			}
		}
	})
}

// archiveWAL copies the WAL of a primary into the archive. All members share one archive.
func (w *world) archiveWAL(h *host) {
	p := &h.pg
	if !w.hasArchive || !p.Running || !p.Primary || p.FellShort || h.has(faultCut) {
		return
	}
	for i, x := range w.archive {
		if p.WAL.Contains(x) && len(p.WAL.Branches) == len(x.Branches) {
			w.archive[i] = p.WAL
			return
		}
	}
	w.archive = append(w.archive, p.WAL)
}

// isDetached reports whether the standby receives no WAL, and will not begin to.
func (p *server) isDetached() bool {
	return p.Upstream == "" && p.recovery.upstream == "" && p.recovery.appliedVersion >= p.recovery.version &&
		p.receiver == nil &&
		!p.recovery.connecting &&
		!p.recovery.restoring
}
