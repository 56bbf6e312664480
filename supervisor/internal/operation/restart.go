// SPDX-License-Identifier: Apache-2.0

package operation

import (
	"cmp"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// restart replaces the PostgreSQL servers of one or more members, one after the other. The standbys
// come first. Then the leader hands over, and its PostgreSQL restarts as a standby. So a setting
// such as max_connections is raised on the standbys before it is raised on the primary.
//
// A server counts as replaced when its member reports another postmaster, so none is replaced twice.
type restart struct{ cluster.RollingRestart }

func (r restart) rewrite(v *cluster.View, op cluster.Operation) cluster.Transaction {
	r.Operation = op
	return cluster.Replace(cluster.KeyRestart, v.Restart.Rev, r.RollingRestart)
}

func planRestart(x core.Situation, req Request) (Change, *cluster.Refusal) {
	want := req.Restart
	r := restart{cluster.RollingRestart{Operation: req.Operation(), InPlace: want.InPlace || len(x.View.Members) == 1}}
	r.Force = want.Force
	if !x.HasLeader() {
		return refuse("there is no leader")
	}
	if name := firstUnknown(x.View, want.Members); name != "" {
		return refuse("there is no member %s", name)
	}
	for _, record := range x.View.Members {
		m := record.Value
		named := len(want.Members) == 0 || slices.Contains(want.Members, m.Name)
		if !named || want.Pending && len(m.PendingRestart) == 0 {
			continue
		}
		if why := r.whyNotRestartable(x, m); why != "" {
			return refuse("%s", why)
		}
		if m.Name == x.Leader() {
			r.From = m.Name
		}
		r.Targets = append(r.Targets, cluster.RestartTarget{Name: m.Name, Postmaster: m.Postmaster})
	}
	if len(r.Targets) == 0 {
		return refuse("no setting waits for a restart")
	}
	return Change{Operation: r.Operation, Transaction: r.rewrite(x.View, r.Operation), Restart: r.RollingRestart}, nil
}

// firstUnknown returns the first name that no member has, or nothing. An empty name is in quotes.
func firstUnknown(v *cluster.View, names []string) string {
	for _, name := range names {
		if !v.Member(name).Exists() {
			return cmp.Or(name, `""`)
		}
	}
	return ""
}

func (r restart) whyNotRestartable(x core.Situation, m cluster.Member) string {
	switch {
	case !x.IsAlive(m.Name):
		return isSilent(m.Name)
	case m.Postmaster == "" && m.Status == cluster.StatusRunning:
		return "the supervisor of " + m.Name + " has an earlier version, which restarts PostgreSQL only by systemctl"
	case m.Postmaster == "":
		return "PostgreSQL of " + m.Name + " does not run"
	case m.Name == x.Leader() && !r.InPlace && !hasSuccessor(x):
		return "no member can take over from " + m.Name + " while its PostgreSQL restarts"
	case r.Force:
		return ""
	}
	return whyNoSubstitute(x, m.Name)
}

// whyNoSubstitute names a standby that should be able to take over while another one restarts, but
// cannot. It returns nothing if there is a substitute, if the cluster has no other standby, and if
// the member that restarts leads or could not take over either.
func whyNoSubstitute(x core.Situation, restarting string) (why string) {
	if restarting == x.Leader() || !isBack(x, restarting) {
		return ""
	}
	for _, record := range x.View.Members {
		m := record.Value
		if m.Name == restarting || m.Name == x.Leader() || m.NoFailover {
			continue
		}
		if isBack(x, m.Name) {
			return ""
		}
		why = cmp.Or(why, m.Name+" could not take over while PostgreSQL of "+restarting+" restarts")
	}
	return why
}

// isBack reports whether a member does its work again after a restart: it is the open leader, or a
// standby that streams and on which commits count.
func isBack(x core.Situation, name string) bool {
	m := x.View.Member(name).Value
	if name == x.Leader() {
		return m.Status == cluster.StatusRunning && m.Role == cluster.RolePrimary
	}
	return x.IsSettledStandby(m) && (!x.BelongsInCohort(m) || slices.Contains(x.View.Cohort.Value.Members, name))
}

// RestartStep is the restart of one member. Leads says that the member leads now, and Done that its
// server was replaced.
type RestartStep struct {
	Member      string
	Leads, Done bool
}

// RestartSteps returns the steps of a restart in their order, as the records show them.
func RestartSteps(v *cluster.View, r cluster.RollingRestart) []RestartStep {
	return restart{r}.steps(v, "", "")
}

// steps returns the steps in their order. A member looks at its own server, because its record may
// be old.
func (r restart) steps(v *cluster.View, self, ownPostmaster string) []RestartStep {
	var standbys, leader []RestartStep
	for _, t := range r.Targets {
		now := v.Member(t.Name).Value.Postmaster
		if t.Name == self {
			now = ownPostmaster
		}
		step := RestartStep{t.Name, t.Name == v.Leader.Value.Holder, now != "" && now != t.Postmaster}
		if step.Leads {
			leader = append(leader, step)
		} else {
			standbys = append(standbys, step)
		}
	}
	return append(standbys, leader...)
}

// current returns the step that the restart waits for: a member that is not back after its restart,
// or else the next one. It is zero when all servers are replaced.
func (r restart) current(x core.Situation) (next RestartStep) {
	var away RestartStep
	for _, s := range r.steps(x.View, x.Self(), x.Postmaster()) {
		switch {
		case !s.Done:
			next = cmp.Or(next, s)
		case !isBack(x, s.Member) && (away.Member == "" || s.Leads): // without the leader, no standby is back
			away = s
		}
	}
	return cmp.Or(away, next)
}

// handoverID is the ID of the handover by which a leader restarts its server.
func (r restart) handoverID(leader string) string { return r.ID + "-" + leader }

func (r restart) want(x core.Situation, in *core.Intent) {
	step := r.current(x)
	if step.Member != x.Self() {
		return
	}
	in.KeepRunning = true
	if !step.Done && (r.Force || whyNoSubstitute(x, step.Member) == "") {
		in.Restart = core.Restart{ID: r.handoverID(step.Member), By: r.By, InPlace: r.InPlace, Force: r.Force}
	}
}

func (r restart) progress(x core.Situation) (step string, working bool) {
	next := r.current(x).Member
	return next, x.HandsOver() || x.View.Member(next).Value.Job != "" && x.IsAlive(next)
}

func (r restart) advance(t tick) cluster.Transaction {
	state, result := r.result(t)
	if again, needed := r.secondRound(t.View); needed && state == cluster.Done {
		return again.rewrite(t.View, r.Operation)
	}
	if state == cluster.Failed {
		result += restartedOnly(r.steps(t.View, t.Self(), t.Postmaster()))
	}
	return ended(t.View, r, r.Operation, state, result)
}

// startAttempts is how often a server may fail to start before the restart is given up.
const startAttempts = 3

// result returns how the restart has ended, or Pending.
func (r restart) result(t tick) (cluster.OperationState, string) {
	overdue := t.IsOverdue(t.since, t.Leads()) // a leader of an earlier release does not end the restart
	next, handover, start := r.current(t.Situation).Member, t.View.Operation.Value, t.Failures(core.ActStart)
	own := next == t.Self()
	switch {
	case next == "" && (t.Leads() || overdue):
		return cluster.Done, "PostgreSQL restarted on " + strings.Join(r.Members(), ", ")
	case own && t.PostgresDown() && start.Failures >= startAttempts:
		return cluster.Failed, "PostgreSQL of " + next + " does not start: " + start.Message
	case own && t.Leads() && handover.ID == r.handoverID(next) && handover.State == cluster.Failed:
		return cluster.Failed, "PostgreSQL of " + next + " was not restarted: " + handover.Result
	case !overdue:
		return cluster.Pending, ""
	}
	return cluster.Failed, restartObstacle(t.Situation, next)
}

// restartObstacle returns why the restart of a member makes no progress.
func restartObstacle(x core.Situation, name string) string {
	m, why := x.View.Member(name), whyNoSubstitute(x, name)
	switch {
	case !m.Exists():
		return "there is no member " + name
	case !x.IsAlive(name):
		return isSilent(name)
	case why != "":
		return why
	case m.Value.Message != "":
		return name + " is not back: " + m.Value.Message
	}
	return name + " is not back"
}

func (r restart) whenCancelled(v *cluster.View) string { return restartedOnly(r.steps(v, "", "")) }

// restartedOnly returns the end of a result that says which servers were replaced.
func restartedOnly(steps []RestartStep) string {
	var names []string
	for _, s := range steps {
		if s.Done {
			names = append(names, s.Member)
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return "; PostgreSQL restarted only on " + strings.Join(names, ", ")
}

// secondRound returns the restart with the standbys that must restart once more after the leader,
// and whether there are any. A standby must not have a lower max_connections than its primary, so a
// lower value is in force there only if it starts after the primary.
func (r restart) secondRound(v *cluster.View) (again restart, needed bool) {
	again = r
	again.Repeated, again.Targets = true, slices.Clone(r.Targets)
	for i, t := range r.Targets {
		if m := v.Member(t.Name).Value; t.Name != v.Leader.Value.Holder && len(m.PendingRestart) > 0 {
			again.Targets[i].Postmaster, needed = m.Postmaster, true
		}
	}
	return again, needed && r.From != "" && !r.Repeated
}
