// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// Bounds limit a search. They count what may happen after the start, for all nodes together.
type Bounds struct {
	// Nodes is the number of nodes. K is the number of synchronous standbys that the configuration
	// asks for. MinSync is the minimum of that number.
	Nodes, K, MinSync int
	// Epochs is the last epoch that may begin.
	Epochs cluster.Epoch
	// Commits is the number of commits of clients.
	Commits int
	// Crashes is how often a supervisor, a PostgreSQL or a host may crash.
	Crashes int
	// Lost is the number of answers that never arrive, from the store or from jobs.
	Lost int
	// Renewals is how often a renewal of the leader record may become due. Deadlines is how often
	// the deadline of a leader may pass.
	Renewals, Deadlines int
	// Absences is how often a leader may lose sight of a standby.
	Absences int
	// Votes is how many ballots may be written or withdrawn.
	Votes int
	// Repairs is the number of rewinds and copies.
	Repairs int
	// Suspicions is how often a member may hear nothing for a long time. Returns is how often such
	// a member may hear the others again.
	Suspicions, Returns int
	// Stalled says that a suspicion has another reason: the member still hears the leader and
	// receives WAL, and the leader says that its disk hangs.
	Stalled bool
	// Gone says that a suspicion has yet another reason: the member still hears the leader, and the
	// leader says that its PostgreSQL is gone.
	Gone bool
	// Defective are the nodes whose self-tests find a defect.
	Defective nodeSet
	// Disks is 1 if a disk may be replaced by an older copy.
	Disks int
	// LostTail says that the search begins with files that have lost WAL. Unclean says that no
	// shutdown is clean.
	LostTail, Unclean bool
	// Closed is how often a PostgreSQL may stop accepting sessions. Refusals is 1 if PostgreSQL may
	// refuse requests; the number of refusals then has no limit.
	Closed, Refusals int
	// Intents is how often the intent of a node may change.
	Intents int
	// Zones puts the first two nodes into another zone than the others. Leaders then prefer
	// standbys in the other zone.
	Zones bool
	// States is the number of worlds after which the search stops. 0 means no limit.
	States int
}

// model contains everything that stays the same during a search, and the pools and caches that make
// the search fast.
type model struct {
	bounds   Bounds
	mutant   Mutant
	policies [maxNodes]core.Policy

	nodes   *pool[node]
	stores  *pool[store]
	commits *pool[core.Commit]
	members *pool[cluster.Member]
	history *pool[[]cluster.History]
	strays  *pool[[]id]

	ledgers   []ledger
	ledgerIDs map[ledger]id

	steps  map[stepKey]stepResult
	locals map[localKey]id
}

func newModel(b Bounds, mu Mutant) *model {
	m := &model{
		bounds: b, mutant: mu,
		nodes: newPool[node](), stores: newPool[store](), commits: newPool[core.Commit](),
		members: newPool[cluster.Member](),
		history: newPool[[]cluster.History](), strays: newPool[[]id](), ledgerIDs: map[ledger]id{},
		steps: map[stepKey]stepResult{}, locals: map[localKey]id{},
	}
	for i := range b.Nodes {
		m.policies[i] = core.Policy{
			Self: core.Self{Name: names[i], Instance: "i-" + names[i], Host: names[i], Port: 5432, Priority: 1},
			TTL:  ttl, DriftPPM: 10_000, SuspectAfter: 800 * cluster.Millisecond,
			Quorum: true, SyncStandbys: b.K, MinSync: b.MinSync,
			MaximumLag: 1 << 20, StopPatience: 2 * cluster.Second, StartTimeout: 60 * cluster.Second, Reclone: true,
			PreferOtherZone: b.Zones,
		}
		if b.Zones {
			m.policies[i].Self.Tags = map[string]string{"zone": fmt.Sprint(i / 2)}
		}
	}
	return m
}

// policyOf returns the policy of a node in its present boot.
func (m *model) policyOf(n *node) core.Policy {
	p := m.policies[n.self]
	p.Self.Token = "t-" + names[n.self] + string(rune('0'+n.boots))
	p.Self.CannotFence = n.cannotFence
	return p
}
