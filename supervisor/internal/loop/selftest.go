// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

const (
	// selfTestEvery is the time from the beginning of one self-test to the next one. Each test
	// starts processes of PostgreSQL, and a primary with a defect must hand over within 10 s.
	selfTestEvery = 3 * time.Second
	// selfTestSoon is that time while another member cannot be reached, so that a switchover is
	// possible soon after the repair.
	selfTestSoon = time.Second
	// selfTestTimeout limits one self-test. Nothing is known after a test that has not ended.
	selfTestTimeout = 20 * time.Second
)

// repeatSelfTest runs one self-test after the other until ctx ends.
func (l *Loop) repeatSelfTest(ctx context.Context) {
	if l.SelfTest == nil {
		return
	}
	timer := time.NewTimer(selfTestEvery)
	defer timer.Stop()
	var last core.SelfTest
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-l.selfTestAwaited:
			if s, _, _ := l.lastDecisionInput(); last.At >= s.LeaderDefectSince {
				continue // the test that was under way is new enough
			}
		}
		began := time.Now()
		last = l.runSelfTest(ctx, last)
		l.inbox.receiveSelfTest(last)
		pause := selfTestEvery
		if slices.ContainsFunc(last.Failed, func(c core.FailedSince) bool { return c.Blocked }) {
			pause = selfTestSoon
		}
		timer.Reset(pause - time.Since(began))
	}
}

// runSelfTest returns the result of a new self-test. Without an answer of the plugin, the result
// has only its time.
func (l *Loop) runSelfTest(ctx context.Context, last core.SelfTest) core.SelfTest {
	s, o, p := l.lastDecisionInput()
	request, due := core.NextSelfTest(s, o, p)
	if !due {
		return core.SelfTest{At: o.Now}
	}
	ctx, cancel := context.WithTimeout(ctx, selfTestTimeout)
	defer cancel()
	test, err := l.SelfTest(ctx, request)
	if err != nil {
		l.Log.Debug("self-test without a result", "error", err)
		return core.SelfTest{At: o.Now}
	}
	test.At = o.Now
	if o.View == nil {
		test.Failed = nil // no peer was named
	}
	for i := range test.Failed {
		c := &test.Failed[i]
		c.Postmaster, c.Since = o.View.Member(c.Name).Value.Postmaster, l.Clock()
		for _, before := range last.Failed {
			if before.Name == c.Name && before.Postmaster == c.Postmaster {
				c.Since = before.Since
			}
		}
	}
	return test
}

// receiveSelfTest records a self-test. It wakes the loop unless the test has changed nothing.
func (in *inbox) receiveSelfTest(test core.SelfTest) {
	in.mu.Lock()
	last := in.o.SelfTest
	quiet := !in.selfTestAwaited && last.Defect == test.Defect && last.Overloaded == test.Overloaded &&
		slices.Equal(last.Failed, test.Failed) && slices.Equal(last.Warnings, test.Warnings)
	in.o.SelfTest = test
	in.mu.Unlock()
	if !quiet {
		in.wakeLoop()
	}
}

// hurrySelfTest starts the next self-test at once if the leader waits for it.
func (l *Loop) hurrySelfTest(o core.Observation) {
	awaited := core.SelfTestIsAwaited(l.state, o)
	l.inbox.mu.Lock()
	l.inbox.selfTestAwaited = awaited
	l.inbox.mu.Unlock()
	if awaited {
		select {
		case l.selfTestAwaited <- struct{}{}:
		default:
		}
	}
}

// logDefect logs when this member cannot serve, and when the defect is gone.
func (l *Loop) logDefect(o core.Observation) {
	was, now := l.logged.defect, core.DefectOf(l.state, o, l.policy)
	l.logged.defect = now.Cause
	switch {
	case was == now.Cause:
	case now.Exists():
		l.Log.Error("member cannot serve", "cause", now.Cause, "why", now.Detail)
	case o.Postgres != nil && o.Postgres.Status == cluster.StatusRunning:
		l.Log.Info("defect not found any more", "cause", was)
	}
}
