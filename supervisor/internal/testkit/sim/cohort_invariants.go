// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// checkCohortCovered checks that synchronous_standby_names and the cohort record in the DCS change
// in the right order. The primary may acknowledge a commit only after at least K standbys of the
// cohort have received it. During a change, some processes of the primary still use the old value
// of synchronous_standby_names, and the old value may list standbys outside of the cohort. So the
// function assumes the worst case: the process that waits for the fewest standbys counts all
// standbys outside of the cohort first.
func (j *judge) checkCohortCovered(w *world) {
	key := w.store.view.Cohort.Value
	if key.K == 0 || key.Epoch != w.store.view.Epoch.Value.Epoch {
		return
	}
	h := w.host(w.store.view.Leader.Value.Holder)
	if h == nil || !h.pg.IsWritable() || h.pg.epoch != key.Epoch {
		return
	}
	k, outside := h.pg.weakestWait(key.Members)
	if k-outside < key.K {
		j.fail(
			w,
			"%s may acknowledge with %d standbys, %d of them outside of the cohort %v that promises %d",
			h.name,
			k,
			outside,
			key.Members,
			key.K,
		)
	}
}

// weakestWait returns the smallest number of standbys that any process waits for. outside is how
// many of the standbys that may be counted are not in the cohort.
func (p *server) weakestWait(cohort []string) (k, outside int) {
	if !p.conf.backendsWait {
		return 0, 0
	}
	k = 1 << 20
	may := map[string]bool{}
	for _, name := range p.conf.postmaster.Names { // for walsenders that start later
		may[name] = true
	}
	if p.conf.postmaster.K > 0 {
		k = p.conf.postmaster.K
	}
	for _, s := range p.senders {
		if s.conf.Lists(s.to.name) && !s.cascading {
			may[s.to.name] = true
			k = min(k, s.conf.K)
		}
	}
	for name := range may {
		if !slices.Contains(cohort, name) {
			outside++
		}
	}
	return k, outside
}

// checkElection checks that a takeover had enough ballots. With quorum durability, a takeover does
// not wait until the old leader's PostgreSQL has ended.
func (j *judge) checkElection(w *world, e cluster.Epoch, was *cluster.View) {
	old := was.Cohort.Value
	if op := was.Operation.Value; op.Kind == cluster.Failover && op.Force && op.State == cluster.Pending {
		w.say("an operator forces epoch %d", e)
		j.ledger.forgiven = e
		return
	}
	if !was.Identity.Exists() {
		return // no PostgreSQL was ever open, so no commit was acknowledged
	}
	var recruits []string
	byHolder := false // the leader of an epoch has all commits that were acknowledged in it
	for _, name := range old.Members {
		b := was.Ballot(name).Value
		released := was.Leader.Value.Released && was.Leader.Value.Holder == name
		if b.Epoch == e-1 && b.Name == name && !b.Withdrawn || released {
			recruits = append(recruits, name)
			byHolder = byHolder || name == was.Leader.Value.Holder
		}
	}
	if len(recruits) < len(old.Members)-old.K && !byHolder && !was.Leader.Value.Released {
		j.fail(w, "epoch %d begins with %v, of cohort %v with %d", e, recruits, old.Members, old.K)
	}
}

// checkReceivedWAL checks that a member receives no WAL while its ballot counts. Otherwise the
// ballot would say less than the member has.
func (j *judge) checkReceivedWAL(w *world, h *host, x pgmodel.WAL) {
	b := w.store.view.Ballot(h.name)
	if b.Exists() && !b.Value.Withdrawn && b.Value.Epoch == w.store.view.Epoch.Value.Epoch {
		j.fail(
			w,
			"%s receives WAL up to %s while its ballot of epoch %d stands with %s",
			h.name,
			x.End,
			b.Value.Epoch,
			b.Value.LSN,
		)
	}
}

// notePromise records until when a leader counts on a promise.
func (j *judge) notePromise(w *world, p core.Promise) {
	to := w.host(p.To)
	until := w.trueTime(to, p.SentAt.Add(p.For-p.For/1_000_000*cluster.Span(to.policy.DriftPPM)))
	if old := j.promised[p.From]; old.Epoch < p.Epoch || until > j.promisedUntil[p.From] {
		j.promised[p.From], j.promisedUntil[p.From] = p, until
	}
}

// checkBallot checks a ballot that a member writes. The member must not claim more WAL than it has,
// and must not break a promise.
func (j *judge) checkBallot(w *world, b cluster.Ballot) {
	h := w.host(b.Name)
	if b.Withdrawn {
		w.say("%s: withdraws its ballot of epoch %d", b.Name, b.Epoch)
	}
	if h == nil || b.Withdrawn || b.Epoch != w.store.view.Epoch.Value.Epoch {
		return
	}
	if p := j.promised[b.Name]; p.Epoch == b.Epoch && w.now < j.promisedUntil[b.Name] {
		j.fail(w, "%s votes in epoch %d although %s counts on its promise", b.Name, b.Epoch, p.To)
	}
	w.say("%s: votes in epoch %d with %s on timeline %d", b.Name, b.Epoch, b.LSN, b.Timeline)
	if !w.rolledBack && h.pg.WAL.End < b.LSN && h.pg.WAL.Timeline() <= b.Timeline {
		j.fail(w, "%s votes with %s and has %s", b.Name, b.LSN, h.pg.WAL.End)
	}
}
