// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// server is a PostgreSQL whose processes act each at their own time.
type server struct {
	pgmodel.Server
	// armed is the time on the host's clock at which the deadman kills PostgreSQL.
	armed cluster.Instant
	// epoch is the epoch under which the server was promoted. promoting is a promotion that has
	// begun and has not taken effect yet.
	epoch     cluster.Epoch
	promoting *promotion

	// The following fields contain the configuration of the processes, the streams and the commits
	// that wait. released is the position up to which commits need not wait. replayed is how far a
	// standby has replayed its WAL. consistentAt is how far it must replay before it accepts
	// connections. target is the history of the leader to which the server was rewound.
	conf         settings
	recovery     recovery
	receiver     *stream
	senders      []*stream
	waiting      []clientCommit
	released     cluster.LSN
	replayed     cluster.LSN
	consistentAt cluster.LSN
	recovering   bool
	target       []pgmodel.Branch

	// The following fields make PostgreSQL difficult to work with. See stubborn.go and lower.go.
	// closedUntilPromoted says that a server that was started to lead accepts no session before it
	// is promoted.
	batch, overruled, replayPaused, closedUntilPromoted bool

	// endedByOthers says that somebody else than pgvigil has ended the server.
	endedByOthers bool
	// meetsDamageAt is when the replay reaches unreadable WAL.
	meetsDamageAt cluster.Instant
}

// promotion is a promotion that PostgreSQL was asked for. It takes effect even if the plugin that
// asked for it dies.
type promotion struct{ epoch cluster.Epoch }

// killServer ends all processes of a server at once.
func (w *world) killServer(p *server) {
	w.endProcesses(p)
	p.Kill()
	p.WasOpen = p.WasOpen || p.promoting != nil
	p.armed, p.promoting, p.overruled, p.replayPaused = 0, nil, false, false
	p.EndKnown = w.judge.strict || w.chance(0.8)
}

// killPostmaster kills the postmaster. If leave is true, its backends may live on until the
// launcher or a fence ends them.
func (w *world) killPostmaster(h *host, leave bool) {
	if !h.pg.Running {
		return
	}
	w.say("%s: the postmaster is killed", h.name)
	h.pg.endedByOthers = !h.isEndingPostgres()
	if !leave || !h.pg.Ready {
		w.killServer(&h.pg)
		return
	}
	h.pg.Running, h.pg.Ready, h.pg.Orphans, h.pg.promoting = false, false, true, nil
	pid := h.pg.PID
	w.afterOnHost(h, w.randomSpan(50*cluster.Millisecond, cluster.Second), func() {
		if h.pg.Orphans && h.pg.PID == pid {
			w.killServer(&h.pg)
		}
	})
}

const flowEvery = 20 * cluster.Millisecond

// advancePostgres lets primaries write, standbys receive and replay WAL, and plugins report
// changes. It schedules its own next call.
func (w *world) advancePostgres() {
	for _, h := range w.hosts {
		if h.paused > 0 {
			continue
		}
		w.updateDisk(h)
		if h.pg.IsWritable() && !h.pg.DiskHangs && !h.pg.FellShort {
			w.writeCommits(h)
		}
		for _, s := range h.pg.senders {
			w.sendWAL(s)
		}
		w.endSilentStreams(h)
		w.watchLeader(h)
		w.lookForWAL(h)
		w.replayWAL(h)
		w.keepSnapshot(h)
		if w.chance(0.02) {
			w.archiveWAL(h)
		}
		w.reportChanges(h)
	}
	w.judge.checkPrimaries(w)
	w.after(flowEvery, w.advancePostgres)
}

// replayWAL lets a standby replay the WAL that it has. The standby accepts connections once its
// data is consistent.
func (w *world) replayWAL(h *host) {
	p := &h.pg
	switch {
	case !p.Running || p.Primary:
		p.replayed = p.WAL.End
	case p.replayPaused:
	case h.has(faultReplayLag):
		p.replayed = min(p.WAL.End, p.replayed+cluster.LSN(w.rng.Intn(500)))
	default:
		p.replayed = p.WAL.End
	}
	w.stopAtDamage(h)
	p.batch = p.batch && (!p.recovering || p.receiver == nil)
	p.LoginsLocked = p.LoginsLocked && (p.receiver == nil || p.replayPaused || w.chance(0.98))
	if p.recovering && p.WAL.End >= p.consistentAt && !p.batch && !p.closedUntilPromoted {
		p.recovering = false
		p.BecomeReady()
	}
}

// endProcesses ends the processes of a server that is about to be killed or replaced.
func (w *world) endProcesses(p *server) {
	w.endStreams(p)
	p.senders, p.waiting, p.released, p.recovering = nil, nil, 0, false
	p.recovery.connecting, p.recovery.restoring = false, false
	p.conf.postmaster, p.conf.backendsWait, p.SyncProven, p.SyncBarrier = pgmodel.SyncNames{}, false, false, 0
}

// initProcesses begins the life of a new postmaster. All its processes have the current
// configuration.
func (p *server) initProcesses() {
	p.recovery = recovery{
		upstream:       p.Upstream,
		archive:        p.Restores,
		version:        p.recovery.version,
		appliedVersion: p.recovery.version,
	}
	value := pgmodel.ParseSyncNames(p.SyncNames)
	p.conf = settings{
		file:                p.SyncNames,
		postmaster:          value,
		backendsWait:        value.K > 0,
		version:             p.conf.version,
		postmasterVersion:   p.conf.version,
		checkpointerVersion: p.conf.version,
	}
	p.senders, p.receiver, p.waiting, p.released = nil, nil, nil, 0
	p.replayed = p.WAL.End
}
