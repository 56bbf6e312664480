// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// inbox collects what other goroutines report between two ticks.
type inbox struct {
	mu   sync.Mutex
	o    core.Observation
	wake chan struct{}
	// calm says that the cluster was idle after the last tick. Unimportant changes then wait for
	// the next tick.
	calm bool
	// cancelJob ends the action in o.Job early.
	cancelJob func()
	// lives counts the starts of PostgreSQL. A launcher's answer is valid only if PostgreSQL was
	// not started again since the request.
	lives int
	// reserved contains the purposes of commits whose result the core has not seen yet. released
	// contains the purposes that become free with the next observation.
	reserved map[core.CommitPurpose]bool
	released []core.CommitPurpose
	// restartReports starts a new stream of reports about PostgreSQL.
	restartReports func()
	// selfTestAwaited says that the leader waits for the next self-test.
	selfTestAwaited bool
	// reapply says that PostgreSQL's settings must be applied again.
	reapply bool
	// policy is the configuration that SetPolicy last received, until the loop uses it.
	policy *core.Policy
}

// reserveCommit reserves a purpose for a commit. It returns false if a commit with this purpose is
// running.
func (in *inbox) reserveCommit(p core.CommitPurpose) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.reserved[p] {
		return false
	}
	in.reserved[p] = true
	return true
}

// releaseCommit releases a purpose when the core takes the next observation. Plans that were made
// earlier do not know the result of the commit. The caller holds mu.
func (in *inbox) releaseCommit(p core.CommitPurpose) { in.released = append(in.released, p) }

// viewEra returns the era of the current view of the DCS.
func (in *inbox) viewEra() uint64 {
	in.mu.Lock()
	defer in.mu.Unlock()
	return eraOf(in.o.View)
}

func eraOf(v *cluster.View) uint64 {
	if v == nil {
		return 0
	}
	return v.Era
}

// addCommitted adds the result of a commit. If the DCS went back to an older revision since the
// commit was sent, the result is unknown. The caller holds mu.
func (in *inbox) addCommitted(era uint64, c core.Committed) {
	if era != eraOf(in.o.View) {
		c.Outcome, c.Conflict, c.Revision = core.OutcomeUnknown, false, 0
	}
	in.o.Committed = append(in.o.Committed, c)
}

// receiveView records a view of the DCS and wakes the loop unless the change can wait. The argument
// self is the name of this member.
func (in *inbox) receiveView(v *cluster.View, self string) {
	in.mu.Lock()
	quiet := in.calm && cluster.QuietView(in.o.View, v, self)
	in.o.View = v
	in.mu.Unlock()
	if !quiet {
		in.wakeLoop()
	}
}

// receiveReport records a report about PostgreSQL and wakes the loop unless the change can wait. It
// returns true if PostgreSQL was restarted.
func (in *inbox) receiveReport(pg core.Postgres) (another bool) {
	in.mu.Lock()
	quiet := in.calm && core.QuietPostgres(in.o.Postgres, &pg)
	another = in.setPostgres(pg)
	in.mu.Unlock()
	if !quiet {
		in.wakeLoop()
	}
	return another
}

// setCalm sets whether unimportant changes may wait for the next tick.
func (in *inbox) setCalm(calm bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.calm = calm
}

// setPostgres records a report about PostgreSQL unless it is older than the last one. It returns
// true if PostgreSQL was restarted, because then nothing is known about its deadman. The caller
// holds mu.
func (in *inbox) setPostgres(pg core.Postgres) (another bool) {
	old := in.o.Postgres
	if old != nil && pg.At < old.At {
		return false
	}
	in.o.Postgres = &pg
	if old != nil && old.PostmasterPID == pg.PostmasterPID && old.Launched == pg.Launched {
		return false
	}
	in.o.Deadman = core.Deadman{}
	in.lives++
	return true
}

// currentLife returns how often PostgreSQL was started so far.
func (in *inbox) currentLife() int {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.lives
}

// startJob reserves the place for a long action. It returns false if another long action is
// running.
func (in *inbox) startJob(job core.Job, cancel func()) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.o.Job != nil {
		return false
	}
	in.o.Job, in.cancelJob = &job, cancel
	return true
}

// setRestartReports stores the function that ends the current stream of reports, so that a new
// stream begins.
func (in *inbox) setRestartReports(again func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.restartReports = again
}

// observeAgain starts a new stream of reports.
func (in *inbox) observeAgain() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.restartReports != nil {
		in.restartReports()
	}
}

// changeAndWake changes the pending observation and wakes the loop.
func (in *inbox) changeAndWake(change func(*inbox)) {
	in.mu.Lock()
	change(in)
	in.mu.Unlock()
	in.wakeLoop()
}

// wakeLoop makes the loop run a tick. It never blocks.
func (in *inbox) wakeLoop() {
	select {
	case in.wake <- struct{}{}:
	default:
	}
}

// takeObservation returns the observation of this tick. Events are returned once, states every
// time.
func (in *inbox) takeObservation(now cluster.Instant, w Watchdog, p Peers) core.Observation {
	in.mu.Lock()
	defer in.mu.Unlock()
	o := in.o
	in.o.Finished, in.o.Committed = nil, nil
	for _, p := range in.released {
		delete(in.reserved, p)
	}
	in.released = nil
	in.calm = false
	o.Now, o.Wall = now, time.Now().UnixNano()
	o.WatchdogReady, o.WatchdogPending = w.Ready(), w.Pending()
	o.Heard, o.Probe = p.LastHeard(), p.ProbeState()
	o.Unreached = p.Unreached()
	if o.Job != nil {
		job := *o.Job
		o.Job = &job
	}
	return o
}

// takeReapply reports once that Reapply was called.
func (in *inbox) takeReapply() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	defer func() { in.reapply = false }()
	return in.reapply
}

// takePolicy replaces the policy by the one that SetPolicy last received, if there is a new one.
func (in *inbox) takePolicy(p *core.Policy) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.policy != nil {
		in.policy.Self, in.policy.Routers = p.Self, p.Routers
		*p, in.policy = *in.policy, nil
	}
}
