// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

const maxNodes = 4

// names are the names of the nodes.
var names = [maxNodes]string{"A", "B", "C", "D"}

func indexOf(name string) int { return slices.Index(names[:], name) }

// node is a member: its supervisor, its PostgreSQL, and what is under way between them and the
// store.
type node struct {
	self  int
	boots int
	state core.State
	// hasView says that the node has read the store. view is the store as the node last read it.
	hasView bool
	view    id
	pg      postgres
	job     job
	// lanes contains the commits that are under way, one for each purpose.
	lanes [len(purposes)]lane
	// published is the member record without its position. publishedLSN is the position in the
	// record. Nothing in this model looks at the positions of other members.
	published    id
	publishedLSN cluster.LSN
	// leaderSilent says that the node has heard nothing from the leader for a long time, neither
	// from its supervisor nor from its PostgreSQL. With Bounds.Stalled, it says that the node has
	// heard that the leader's disk hangs, and with Bounds.Gone that the leader's PostgreSQL is gone.
	leaderSilent bool
	// cannotFence says that the supervisor has failed to prove fencing. The next supervisor succeeds.
	cannotFence bool
	// intent is the number of what operations want from the node: see intents.
	intent int
}

// purposes are the purposes of the commits that take time.
var purposes = [...]core.CommitPurpose{core.CommitLeader, core.CommitCohort, core.CommitBallot, core.CommitOperation}

// lane contains a commit that is under way.
type lane struct {
	busy   bool
	commit id
	// applied says that the store has applied the commit at revision rev. The answer is under way.
	applied bool
	rev     cluster.Revision
}

// job is a call of the PostgreSQL plugin that is under way. kind is empty if there is none.
type job struct {
	kind     core.ActionKind
	epoch    cluster.Epoch
	peer     int
	timeline cluster.Timeline
	claim    cluster.LSN
	names    string
	settles  bool
	leads    bool
	phase    int
}

func jobOf(a core.Action) job {
	j := job{
		kind:     a.Kind,
		epoch:    a.Epoch,
		peer:     nobody,
		timeline: a.Timeline,
		claim:    a.Elected.LSN,
		names:    a.Sync.String(),
		settles:  a.Settle,
		leads:    a.Leads,
	}
	if a.Peer != nil {
		j.peer = indexOf(a.Peer.Name)
	}
	return j
}

// crash ends the supervisor and starts it again. Everything that is not durable is lost.
func (n *node) crash() {
	n.state = core.State{Durable: n.state.Durable}
	n.hasView, n.view, n.job, n.leaderSilent = false, 0, job{}, false
	n.lanes, n.cannotFence = [len(purposes)]lane{}, false
}

// forgetStart makes the plugin forget that it started PostgreSQL without an upstream. The plugin
// has lost the file that says so.
func (n *node) forgetStart() {
	if n.pg.standalone && n.pg.closed {
		n.pg.standaloneForgotten, n.state.PositionUnknownSince = true, past
	}
	n.pg.standalone = false
}

// reboot restarts the whole host. What was stored in /run is lost, too.
func (n *node) reboot() {
	n.crash()
	n.pg.kill()
	n.boots++
	n.state.OfBoot = core.OfBoot{}
}

// isLeader reports whether the node holds a leadership.
func (n *node) isLeader() bool { return n.state.Hold.Epoch != 0 }
