// SPDX-License-Identifier: Apache-2.0

package core

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// A restart replaces the PostgreSQL servers of one or more members, one after the other. The
// standbys come first. Then the leader hands over, and its PostgreSQL restarts as a standby. So a
// setting such as max_connections is raised on the standbys before it is raised on the primary.
//
// No member coordinates the restart. Each member learns from the records whether it is next. A
// server counts as replaced when its member reports another postmaster. So the restart continues
// although supervisors restart or the leader changes, and no server is replaced twice.

// postmaster identifies the running server: see Member.Postmaster.
func (pg *Postgres) postmaster() string {
	if pg.PostmasterPID == 0 {
		return ""
	}
	return strconv.Itoa(pg.PostmasterPID) + "/" + strconv.FormatInt(pg.StartedUnix, 10)
}

// isReplaced reports whether a member runs another server than the one that is to be replaced. A
// member looks at its own server, because its record may be old.
func (f *facts) isReplaced(t cluster.RestartTarget) bool {
	now := f.view.Member(t.Name).Value.Postmaster
	if t.Name == f.p.Self.Name {
		now = f.pg.postmaster()
	}
	return now != "" && now != t.Postmaster
}

// isBack reports whether a member does its work again after a restart: it is the open leader, or a
// standby that streams and on which commits count.
func (f *facts) isBack(name string) bool {
	m := f.view.Member(name).Value
	if name == f.leader.Holder {
		return m.Status == cluster.StatusRunning && m.Role == cluster.RolePrimary
	}
	if !f.isSettledStandby(m) {
		return false
	}
	return !f.belongsInCohort(m) || slices.Contains(f.view.Cohort.Value.Members, name)
}

// memberToRestart returns the member that the pending restart waits for: a member that is not back
// after its restart, or else the next one. It is empty when all servers are replaced.
func (f *facts) memberToRestart() string {
	var standby, leader string
	for _, t := range f.view.Restart.Value.Targets {
		replaced := f.isReplaced(t)
		switch {
		case replaced && !f.isBack(t.Name):
			return t.Name
		case replaced:
		case t.Name == f.leader.Holder:
			leader = t.Name
		case standby == "":
			standby = t.Name
		}
	}
	return cmp.Or(standby, leader)
}

// isRestarting reports whether the pending restart waits for this member.
func (f *facts) isRestarting() bool {
	return f.view.Restart.Value.State == cluster.Pending && f.memberToRestart() == f.p.Self.Name
}

// restartDue reports whether this member should replace its server now. The restart waits for the
// end of every handover. It also waits while no other standby could take over.
func (f *facts) restartDue() bool {
	r := f.view.Restart.Value
	if f.op.ID != "" || !f.isRestarting() {
		return false
	}
	i := slices.Index(r.Members(), f.p.Self.Name)
	if f.isReplaced(r.Targets[i]) {
		return false
	}
	if f.leader.Holder == f.p.Self.Name {
		return f.view.Operation.Value.ID != f.restartHandover()
	}
	return r.Force || f.missingSubstitute(f.p.Self.Name) == ""
}

// missingSubstitute returns a standby that should be able to take over while another one restarts,
// but cannot. It is empty if there is a substitute, if the cluster has no other standby, and if the
// standby that restarts could not take over either.
func (f *facts) missingSubstitute(restarting string) string {
	if !f.isBack(restarting) {
		return ""
	}
	missing := ""
	for _, x := range f.view.Members {
		m := x.Value
		if m.Name == restarting || m.Name == f.leader.Holder || m.NoFailover {
			continue
		}
		if f.isBack(m.Name) {
			return ""
		}
		missing = cmp.Or(missing, m.Name)
	}
	return missing
}

// restartHandover is the ID of the handover by which this leader restarts its server. A leader
// requests one such handover at most.
func (f *facts) restartHandover() string { return f.view.Restart.Value.ID + "-" + f.p.Self.Name }

// handOverToRestart requests the handover that replaces the server of this leader. In place, the
// leader hands over to itself.
func (f *facts) handOverToRestart() Plan {
	r := f.view.Restart.Value
	op := cluster.Operation{
		ID: f.restartHandover(), Kind: cluster.Switchover, From: f.p.Self.Name, To: f.handoverCandidate(), Force: r.Force,
		By: r.By, At: f.o.Wall, State: cluster.Pending,
	}
	if r.InPlace {
		op.To = f.p.Self.Name
	}
	return Plan{f.rewriteOperation(op)}
}

// leaderRestartsInPlace reports whether the leader is stopping or has stopped PostgreSQL only to
// start it again and to lead again.
func (f *facts) leaderRestartsInPlace() bool {
	return f.op.IsInPlace() && f.op.Begun && f.op.To == f.leader.Holder
}

// ownRestartFailed reports whether this member gave up its leadership for a restart in place, and
// PostgreSQL did not start. Another member can take over at once then.
func (f *facts) ownRestartFailed() bool {
	restarts := f.op.IsInPlace() && f.op.To == f.p.Self.Name
	return restarts && f.postgresDown() && !f.mayTry(ActStart)
}

// observedRestart records when this member first saw the pending restart, or last saw its progress.
func (s State) observedRestart(o Observation, p Policy) State {
	if o.View.Restart.Value.State != cluster.Pending {
		s.Restart = OperationSeen{}
		return s
	}
	f := gatherFacts(s, o, p)
	next := f.memberToRestart()
	step := f.view.Restart.Value.ID + " " + next
	working := f.view.Member(next).Value.Job != "" && f.memberAlive(next)
	if s.Restart.ID != step || working || f.op.ID != "" {
		s.Restart = OperationSeen{ID: step, At: o.Now}
	}
	return s
}

// closeRestart ends the pending restart when it is done or cannot go on.
func (f *facts) closeRestart() Plan {
	r := f.view.Restart.Value
	if r.State != cluster.Pending {
		return nil
	}
	state, result := f.restartResult()
	switch {
	case state == cluster.Pending:
		return nil
	case state == cluster.Done && f.needsSecondRound():
		return Plan{f.changeOperation(RestartChange(&f.view, f.secondRound()))}
	}
	return Plan{f.endOperation(r.Operation, state, result)}
}

// restartResult returns how the restart has ended, or Pending.
func (f *facts) restartResult() (cluster.OperationState, string) {
	leads := f.holdsLeadership() && pgPrimary.holds(f)
	overdue := f.isOverdue(f.s.Restart, leads) // a leader of an earlier version does not end the restart
	next, handover := f.memberToRestart(), f.view.Operation.Value
	own := next == f.p.Self.Name
	failedStart := f.s.retryOf(ActStart)
	switch {
	case next == "" && (leads || overdue):
		return cluster.Done, "PostgreSQL restarted on " + strings.Join(f.view.Restart.Value.Members(), ", ")
	case own && f.postgresDown() && failedStart.Failures >= startAttempts:
		return cluster.Failed, f.afterPartOfRestart("PostgreSQL of " + next + " does not start: " + failedStart.Message)
	case own && leads && handover.ID == f.restartHandover() && handover.State == cluster.Failed:
		return cluster.Failed, f.afterPartOfRestart("PostgreSQL of " + next + " was not restarted: " + handover.Result)
	case next == "" || !overdue:
		return cluster.Pending, ""
	}
	return cluster.Failed, f.afterPartOfRestart(f.restartObstacle(next))
}

// startAttempts is how often a server may fail to start before the restart is given up.
const startAttempts = 3

// restartObstacle returns why the restart makes no progress.
func (f *facts) restartObstacle(next string) string {
	m := f.view.Member(next)
	missing := f.missingSubstitute(next)
	switch {
	case !m.Exists():
		return "there is no member " + next
	case !f.memberAlive(next):
		return "the supervisor of " + next + " is silent"
	case missing != "" && next != f.leader.Holder:
		return missing + " could not take over while PostgreSQL of " + next + " restarts"
	case m.Value.Message != "":
		return next + " is not back: " + m.Value.Message
	}
	return next + " is not back"
}

// afterPartOfRestart adds to a reason which servers were replaced before.
func (f *facts) afterPartOfRestart(why string) string {
	var done []string
	for _, t := range f.view.Restart.Value.Targets {
		if f.isReplaced(t) {
			done = append(done, t.Name)
		}
	}
	if len(done) == 0 {
		return why
	}
	return why + "; PostgreSQL restarted only on " + strings.Join(done, ", ")
}

// A standby must not have a lower max_connections than its primary. So a lower value is in force on
// the standbys only if they start after the primary. In this case, the standbys restart once more
// after the leader.

// needsSecondRound reports whether settings of standbys still wait for a restart after the leader
// has restarted.
func (f *facts) needsSecondRound() bool {
	r := f.view.Restart.Value
	return r.From != "" && !r.Repeated && slices.ContainsFunc(r.Targets, f.waitsForRestart)
}

func (f *facts) waitsForRestart(t cluster.RestartTarget) bool {
	return t.Name != f.leader.Holder && len(f.view.Member(t.Name).Value.PendingRestart) > 0
}

// secondRound returns the restart with the servers that have to be replaced once more.
func (f *facts) secondRound() cluster.RollingRestart {
	r := f.view.Restart.Value
	r.Repeated, r.Targets = true, slices.Clone(r.Targets)
	for i, t := range r.Targets {
		if f.waitsForRestart(t) {
			r.Targets[i].Postmaster = f.view.Member(t.Name).Value.Postmaster
		}
	}
	return r
}

// RestartChange returns the transaction that writes a restart.
func RestartChange(v *cluster.View, r cluster.RollingRestart) ([]cluster.Compare, []cluster.Write) {
	compares, writes := []cluster.Compare{{Key: cluster.KeyRestart, Rev: v.Restart.Rev}}, []cluster.Write{{Key: cluster.KeyRestart, Record: r}}
	if r.ID != v.Restart.Value.ID {
		return keepPast(v, compares, writes)
	}
	return compares, writes
}

// PlanRestart returns the restart that an operator asks for, or the reason why it is refused. The
// argument op has the ID of the restart and says who asked for it.
func PlanRestart(s State, o Observation, p Policy, op cluster.Operation, want cluster.RestartRequest) (cluster.RollingRestart, *cluster.Refusal) {
	return gatherFacts(s, o, p).planRestart(op, want)
}

func (f *facts) planRestart(op cluster.Operation, want cluster.RestartRequest) (cluster.RollingRestart, *cluster.Refusal) {
	r := cluster.RollingRestart{Operation: op, InPlace: want.InPlace || len(f.view.Members) == 1}
	r.Kind, r.State, r.Force = cluster.Restart, cluster.Pending, want.Force
	switch {
	case !dcsReachable.holds(f):
		return r, newRefusal("the DCS cannot be reached")
	case f.view.Restart.Value.State == cluster.Pending:
		return r, newRefusal("%s is under way: wait for the end, or run pgvigil cancel", f.view.Restart.Value)
	case !f.inForce():
		return r, newRefusal("there is no leader")
	}
	for _, name := range want.Members {
		if !f.view.Member(name).Exists() {
			return r, newRefusal("there is no member %s", name)
		}
	}
	for _, m := range f.membersToRestart(want) {
		if why := f.whyNotRestartable(m, r); why != "" {
			return r, &cluster.Refusal{Reason: why}
		}
		if m.Name == f.leader.Holder {
			r.From = m.Name
		}
		r.Targets = append(r.Targets, cluster.RestartTarget{Name: m.Name, Postmaster: m.Postmaster})
	}
	if len(r.Targets) == 0 {
		return r, newRefusal("no setting waits for a restart")
	}
	return r, nil
}

// membersToRestart returns the members that a request is about.
func (f *facts) membersToRestart(want cluster.RestartRequest) []cluster.Member {
	var out []cluster.Member
	for _, x := range f.view.Members {
		m := x.Value
		named := len(want.Members) == 0 || slices.Contains(want.Members, m.Name)
		waits := !want.Pending || len(m.PendingRestart) > 0
		if named && waits {
			out = append(out, m)
		}
	}
	return out
}

// whyNotRestartable returns why the server of a member cannot be restarted. It is empty if the
// server can be restarted.
func (f *facts) whyNotRestartable(m cluster.Member, r cluster.RollingRestart) string {
	switch {
	case !f.memberAlive(m.Name):
		return fmt.Sprintf("the supervisor of %s is silent", m.Name)
	case m.Postmaster == "" && m.Status == cluster.StatusRunning:
		return fmt.Sprintf(
			"the supervisor of %s has an earlier version, which restarts PostgreSQL only by systemctl", m.Name,
		)
	case m.Postmaster == "":
		return fmt.Sprintf("PostgreSQL of %s does not run", m.Name)
	case m.Name == f.leader.Holder:
		return f.whyNoHandover(r)
	}
	if missing := f.missingSubstitute(m.Name); missing != "" && !r.Force {
		return fmt.Sprintf("%s could not take over while PostgreSQL of %s restarts", missing, m.Name)
	}
	return ""
}

// whyNoHandover returns why the leader cannot hand over to restart its server. It is empty if the
// leader can, or if it restarts its server in place.
func (f *facts) whyNoHandover(r cluster.RollingRestart) string {
	fit := func(m cluster.Versioned[cluster.Member]) bool { return f.whyNotPromotable(m.Value.Name) == "" }
	if r.InPlace || slices.ContainsFunc(f.view.Members, fit) {
		return ""
	}
	return fmt.Sprintf("no member can take over from %s while its PostgreSQL restarts", f.leader.Holder)
}

// RestartStep is one part of a restart, for people.
type RestartStep struct {
	Member string
	// Leads says that the member leads now.
	Leads bool
	// Done says that the server of the member was replaced.
	Done bool
}

// RestartSteps returns the parts of a restart in their order.
func RestartSteps(v *cluster.View, r cluster.RollingRestart) []RestartStep {
	f := &facts{view: *v, leader: v.Leader.Value}
	var standbys, leader []RestartStep
	for _, t := range r.Targets {
		step := RestartStep{t.Name, t.Name == f.leader.Holder, f.isReplaced(t)}
		if step.Leads {
			leader = append(leader, step)
		} else {
			standbys = append(standbys, step)
		}
	}
	return append(standbys, leader...)
}
