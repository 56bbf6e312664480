// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

const systemID = 7001

// nobody stands for no node.
const nobody = -1

// postgres is a PostgreSQL with its data directory. All of its WAL is flushed.
type postgres struct {
	running, primary bool
	// wasOpen says that the data directory is that of a primary.
	wasOpen bool
	pid     int
	wal     wal
	// clean says that the last shutdown was clean.
	clean bool
	// readable is how many records of the WAL PostgreSQL can replay. It is 0 if the WAL is intact.
	// fellShort and forkedShort are described in pgmodel.Server.
	readable               int
	fellShort, forkedShort bool
	// upstream is the node that primary_conninfo names. streaming says that the walreceiver really
	// streams from that node.
	upstream  int
	streaming bool
	// upstreamEnd is where the upstream's WAL ended when the standby last connected to it.
	upstreamEnd cluster.LSN
	// names is synchronous_standby_names as new sessions see it. olderNames contains the values
	// that some processes still have.
	names      string
	olderNames []string
	settled    bool
	barrier    cluster.LSN
	// acks contains how far each standby has flushed, as it told a walsender of this server.
	acks [maxNodes]cluster.LSN
	// openedIn is the epoch in which the server was promoted. It is 0 if the server is not open.
	openedIn cluster.Epoch
	// closed says that the server accepts no session. standalone says that the plugin started the
	// server without an upstream, and that nothing has changed since.
	closed, standalone bool
	// standaloneForgotten says that the server was started without an upstream and accepts no
	// session, and that the plugin was restarted and no longer knows this.
	standaloneForgotten bool
	// hasHigherSettings says that the server has a higher setting than the configuration asks for.
	// The setting becomes lower when the server is started as the leader.
	hasHigherSettings bool
	// latePromotion is a promotion that the plugin asked for and gave up. It may still take effect.
	latePromotion job
}

// kill ends every process. The WAL stays.
func (p *postgres) kill() {
	p.wasOpen = p.primary || p.wasOpen
	p.running, p.primary, p.streaming, p.standalone, p.standaloneForgotten, p.openedIn, p.latePromotion = false, false, false, false, false, 0, job{}
	p.olderNames, p.settled, p.barrier, p.acks, p.upstreamEnd = nil, false, 0, [maxNodes]cluster.LSN{}, 0
}

// start starts the server as a standby. The data of a primary first recovers its own WAL. A server
// that accepts no session accepts sessions again when it is started with an upstream. A server that
// is started with lower settings to lead accepts no session before it is promoted.
func (p *postgres) start(j job) {
	p.kill()
	p.running, p.wasOpen, p.clean, p.names, p.settled = true, false, false, j.names, true
	p.follow(j.peer)
	p.closed = (p.closed || p.hasHigherSettings && j.leads) && j.peer == nobody
	p.hasHigherSettings = p.hasHigherSettings && !j.leads
	p.pid++
}

// startByHand starts the former primary of an epoch as an administrator does with pg_ctl. The
// server is a primary again, and uses the settings in its files.
func (p *postgres) startByHand(epoch cluster.Epoch) {
	p.running, p.primary, p.clean, p.upstream, p.openedIn = true, true, false, nobody, epoch
	p.pid++
}

// setSyncNames sets synchronous_standby_names for new sessions.
func (p *postgres) setSyncNames(text string) {
	if p.names == text {
		return
	}
	if p.primary && !slices.Contains(p.olderNames, p.names) {
		p.olderNames = append(slices.Clone(p.olderNames), p.names)
		slices.Sort(p.olderNames)
	}
	p.olderNames = slices.DeleteFunc(slices.Clone(p.olderNames), func(s string) bool { return s == text })
	p.names, p.settled, p.standalone = text, false, false
}

// dropOlderNames ends every process that still releases commits by an older value.
func (p *postgres) dropOlderNames() {
	if p.settled {
		return
	}
	p.olderNames, p.settled, p.barrier = nil, true, p.wal.end()
}

// follow sets the upstream of a standby.
func (p *postgres) follow(upstream int) {
	p.upstream, p.streaming = upstream, false
	if upstream != nobody {
		p.fellShort = p.forkedShort
	}
}

// promote opens a standby for writes, unless a session shows that it replays less than was claimed.
func (p *postgres) promote(self int, j job) {
	replayed := p.wal
	if p.readable != 0 {
		replayed = p.wal[:p.readable]
	}
	p.fellShort = replayed.end() < j.claim
	p.forkedShort = p.fellShort && p.closed
	if p.fellShort && !p.closed {
		p.latePromotion = job{}
		return
	}
	p.wal, p.readable = replayed, 0
	if !p.closed { // otherwise the server keeps the value that it was started with
		p.setSyncNames(j.names)
	}
	p.olderNames = nil
	p.dropOlderNames()
	p.primary, p.upstream, p.streaming, p.latePromotion, p.closed, p.standalone, p.standaloneForgotten = true, nobody, false, job{}, false, false, false
	p.wal += openingRecord(max(p.wal.timeline(), j.timeline)+1, self)
	p.openedIn = j.epoch
}

// weakestSyncSet returns the weakest condition under which a waiting commit may be released. While
// processes have different values, this is the smallest number of all values, together with the
// standbys of all values.
func (p *postgres) weakestSyncSet() syncSet {
	s := parseSync(p.names)
	for _, text := range p.olderNames {
		t := parseSync(text)
		s.k, s.nodes = min(s.k, t.k), s.nodes|t.nodes
	}
	return s
}

// pluginReport returns what the plugin reports. There is no launcher in this model.
func (p *postgres) pluginReport(quiet bool) *core.Postgres {
	s := pgmodel.Server{
		Exists: true, SystemID: systemID, WasOpen: p.wasOpen, EndKnown: true, PID: p.pid,
		Running: p.running, Primary: p.primary, Clean: p.clean, FellShort: p.fellShort, Streamed: true,
		WAL:       pgmodel.WAL{Branches: []pgmodel.Branch{{Timeline: p.wal.timeline()}}, End: p.wal.end()},
		Ready:     !p.closed || !p.standalone && !p.standaloneForgotten,
		SyncNames: p.names, SyncProven: p.settled, SyncBarrier: p.barrier, HasHigherSettings: p.hasHigherSettings,
	}
	if p.upstream != nobody {
		s.Upstream = names[p.upstream]
	}
	plugin := pgmodel.Plugin{AnsweredPID: p.pid}
	if p.standalone {
		plugin.Standalone = &pgmodel.StandaloneStart{PID: p.pid, SyncNames: p.names, NamesChanged: !p.settled}
	}
	r := plugin.Report(&s, p.running && !p.closed)
	r.At, r.Launched = now, false
	if !p.running || p.closed {
		return r
	}
	if p.streaming {
		r.Receiver = &core.Receiver{Status: "streaming", Host: r.Upstream, End: p.upstreamEnd}
		if quiet {
			r.Receiver.Silence = cluster.Span(now)
		}
	}
	for i, at := range p.acks {
		if p.primary && at != 0 {
			r.Senders = append(r.Senders, core.Sender{Member: names[i], State: "streaming", Flush: at})
		}
	}
	return r
}
