// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// story is a cluster that publishes a list of snapshots, one every 250 ms, after an operation was
// requested.
type story struct {
	*apitest.Source
	snapshots []*status.Snapshot

	mu   sync.Mutex
	took []operation.Request
}

func tell(snapshots ...*status.Snapshot) *story {
	return &story{Source: published(snapshots[0]), snapshots: snapshots}
}

func (s *story) submit(_ context.Context, r operation.Request) (cluster.Operation, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.took = append(s.took, r)
	for i, snap := range s.snapshots {
		time.AfterFunc(time.Duration(i)*250*time.Millisecond, func() { s.Publish(snap) })
	}
	return cluster.Operation{ID: "op1", Kind: cluster.OperationKind(r.Kind), From: r.From, To: r.To, State: cluster.Pending}, nil
}

func (s *story) requests() []operation.Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.took
}

func operationSnapshot(state cluster.OperationState, result string) cluster.Versioned[cluster.Operation] {
	return cluster.Versioned[cluster.Operation]{Rev: 9, Value: cluster.Operation{
		ID: "op1", Kind: cluster.Switchover, From: "mdw", To: "standby", State: state, Result: result,
	}}
}

// switchover returns the snapshots of a switchover from mdw to standby.
func switchover(end cluster.OperationState, result string) []*status.Snapshot {
	stopped := func(s *status.Snapshot) {
		s.View.Operation = operationSnapshot(cluster.Pending, "")
		s.View.Members[0].Value.Status = cluster.StatusStopped
		s.View.Leader.Value.Released, s.View.Leader.Value.Successor = true, "standby"
	}
	taken := func(s *status.Snapshot) {
		stopped(s)
		s.View.Operation = operationSnapshot(end, result)
		s.View.Epoch.Value.Epoch = 8
		s.View.Leader.Value = cluster.Leader{Holder: "standby", Epoch: 8}
		s.Handover = status.Handover{ID: "op1", From: "mdw", StageTimes: spans(180, 0, 97, 21)}
	}
	opened := func(s *status.Snapshot) {
		taken(s)
		s.Handover.StageTimes = spans(180, 0, 97, 21, 84, 0)
	}
	return []*status.Snapshot{apitest.Primary(), primaryWith(stopped), primaryWith(taken), primaryWith(opened)}
}

// spans converts milliseconds to time spans.
func spans(ms ...cluster.Span) []cluster.Span {
	for i := range ms {
		ms[i] *= cluster.Millisecond
	}
	return ms
}

var elapsed = regexp.MustCompile(`\d+\.\d\d ?s`)

func TestSwitchover(t *testing.T) {
	s := tell(switchover(cluster.Done, "standby leads")...)
	got := shell{}.run(t, "switchover", "--yes", "--candidate", "standby", "--endpoint", serve(t, s, s.submit))
	if got.code != cli.ExitOK {
		t.Fatalf("exit %d: %s", got.code, got.err)
	}
	golden.Compare(t, "testdata/switchover.txt", elapsed.ReplaceAllString(got.out, "#s"))
	golden.Compare(
		t,
		"testdata/switchover_phases.txt",
		regexp.MustCompile(`(?m)^ *`).ReplaceAllString(elapsed.ReplaceAllString(got.err, "#s"), ""),
	)
	if diff := cmp.Diff([]operation.Request{{Kind: "switchover", From: "mdw", To: "standby", By: "root@localhost"}}, s.requests()); diff != "" {
		t.Error(diff)
	}
}

// Ensure a dry run prints what the leader expects and requests nothing. Ensure the command fails if
// the switchover would be refused.
func TestDryRun(t *testing.T) {
	s := tell(apitest.Primary())
	endpoint := serve(t, s, s.submit)
	dryRun := func(h status.Handover, args ...string) result {
		s.Publish(primaryWith(func(s *status.Snapshot) {
			s.View.Members[0].Value.API, s.Handover = strings.TrimPrefix(endpoint, "http://"), h
		}))
		return shell{}.run(t, append([]string{"switchover", "--dry-run", "--endpoint", endpoint}, args...)...)
	}
	before := status.Handover{ID: "op0", From: "standby", StageTimes: spans(180, 10, 97, 21, 84, 5)}
	golden.Compare(t, "testdata/dry_run.txt", dryRun(status.Handover{}).out)
	golden.Compare(t, "testdata/dry_run_again.txt", dryRun(before).out)
	golden.Compare(t, "testdata/dry_run_json.txt", dryRun(before, "-o", "json").out)
	if got := dryRun(before, "--candidate", "standby1"); got.code != cli.ExitRefused ||
		!strings.Contains(got.err, "a switchover from mdw is not possible: standby1 is tagged nofailover") {
		t.Errorf("got %d %q", got.code, got.err)
	}
	if len(s.requests()) != 0 {
		t.Errorf("%d requests", len(s.requests()))
	}
}

func TestSwitchoverFails(t *testing.T) {
	s := tell(switchover(cluster.Failed, "standby died")...)
	got := shell{}.run(t, "switchover", "--yes", "--endpoint", serve(t, s, s.submit))
	if got.code != cli.ExitError || !strings.Contains(got.err, "switchover failed: standby died") || got.out != "" {
		t.Errorf("got %d %q %q", got.code, got.out, got.err)
	}
}

func TestSwitchoverTimesOut(t *testing.T) {
	s := tell(switchover(cluster.Done, "")[:2]...)
	got := shell{}.run(t, "switchover", "--yes", "--timeout", "600ms", "--endpoint", serve(t, s, s.submit))
	if got.code != cli.ExitTimeout || !strings.Contains(got.err, "op1 has not ended yet. It goes on") {
		t.Errorf("got %d %q", got.code, got.err)
	}
}

func TestNotWaiting(t *testing.T) {
	s := tell(switchover(cluster.Done, "")...)
	got := shell{}.run(t, "switchover", "--yes", "--wait=false", "--endpoint", serve(t, s, s.submit))
	if got.code != cli.ExitOK || got.out != "switchover accepted, operation op1\n" {
		t.Errorf("got %d %q %q", got.code, got.out, got.err)
	}
}

func TestAskingBack(t *testing.T) {
	for _, c := range []struct {
		shell shell
		args  string
		code  int
		says  string
		asked int
	}{
		{shell{}, "switchover", cli.ExitUsage, "add --yes", 0},
		{shell{}, "reinit standby", cli.ExitUsage, "add --yes", 0},
		{shell{}, "failover --candidate standby", cli.ExitUsage, "add --yes", 0},
		{shell{inTerminal: true, in: "n\n"}, "switchover", cli.ExitError,
			"Switch over from mdw to the best candidate? [y/N]", 0},
		{shell{inTerminal: true, in: ""}, "switchover", cli.ExitError, "nothing was changed", 0},
		{shell{inTerminal: true, in: "yes\n"}, "switchover --wait=false", cli.ExitOK, "Cluster: demo", 1},
		{shell{inTerminal: true, in: "y\n"}, "failover --candidate standby --accept-data-loss --wait=false", cli.ExitOK, "ALL LATER COMMITS WILL BE LOST PERMANENTLY, EVEN IF THEY WERE ACKNOWLEDGED TO CLIENTS. mdw is still the leader.", 1},
		{shell{inTerminal: true, in: "Y\n"}, "failover --candidate standby --wait=false",
			cli.ExitOK, "mdw is the leader, so this is a switchover", 1},
		{shell{inTerminal: true, in: "y"}, "reinit standby1 --wait=false", cli.ExitOK,
			"Replace all data of standby1?", 1},
		{shell{}, "dismantle", cli.ExitUsage, "add --yes", 1}, // the first request is a dry run
		{shell{inTerminal: true, in: "yes\n"}, "dismantle", cli.ExitError, "not the name of the cluster", 1},
		{shell{inTerminal: true, in: "y"}, "reinit standby1 --from standby --wait=false", cli.ExitOK,
			"Replace all data of standby1 with a copy of standby?", 1},
	} {
		s := tell(apitest.Primary())
		got := c.shell.run(t, append(strings.Fields(c.args), "--endpoint", serve(t, s, s.submit))...)
		if got.code != c.code || !strings.Contains(got.err, c.says) || len(s.requests()) != c.asked {
			t.Errorf("%s: got %d %q, %d requests", c.args, got.code, got.err, len(s.requests()))
		}
	}
}

func TestRefusedOperation(t *testing.T) {
	leaderless := primaryWith(func(s *status.Snapshot) { s.LeaderLive = false })
	busy := primaryWith(func(s *status.Snapshot) { s.View.Operation = operationSnapshot(cluster.Pending, "") })
	for _, c := range []struct {
		args string
		snap *status.Snapshot
		err  error
		code int
		says string
	}{
		{"switchover -y --candidate nobody", apitest.Primary(), nil, cli.ExitRefused,
			`cluster demo has no member "nobody" (it has [mdw standby standby1])`},
		{"switchover -y", leaderless, nil, cli.ExitNoLeader, "use pgvigil failover"},
		{"switchover -y", busy, nil, cli.ExitRefused,
			"switchover from mdw to standby is under way: wait for the end, or run pgvigil cancel"},
		{"switchover -y --leader standby", apitest.Primary(),
			&cluster.Refusal{Reason: "the leader is mdw, not standby"}, cli.ExitRefused,
			"the leader is mdw, not standby"},
		{"switchover -y --leader mdw --candidate mdw", apitest.Primary(), nil, cli.ExitUsage, "is the leader"},
		{"failover -y --candidate standby", leaderless, errors.New("the DCS did not answer"),
			cli.ExitDCS, "the DCS did not answer"},
		{"reinit -y standby --from nobody", apitest.Primary(), nil, cli.ExitRefused,
			`cluster demo has no member "nobody"`},
		{"reinit -y mdw", apitest.Primary(),
			&cluster.Refusal{Reason: "mdw leads; it cannot be copied from itself"}, cli.ExitRefused,
			"mdw leads"},
		{"pause", apitest.Primary(), errors.New("the DCS did not answer"), cli.ExitDCS, "the DCS did not answer"},
	} {
		operator := func(context.Context, operation.Request) (cluster.Operation, error) { return cluster.Operation{}, c.err }
		got := shell{}.run(t, append(strings.Fields(c.args), "--endpoint", serve(t, published(c.snap), operator))...)
		if got.code != c.code || !strings.Contains(got.err, c.says) {
			t.Errorf("%s: got %d %q", c.args, got.code, got.err)
		}
	}
}

func TestPauseAndResume(t *testing.T) {
	paused := primaryWith(func(s *status.Snapshot) { s.View.Config.Value.Paused = true })
	for _, c := range []struct {
		command string
		snap    *status.Snapshot
		out     string
		want    []operation.Request
	}{
		{"pause", apitest.Primary(), "cluster demo is now paused\n",
			[]operation.Request{{Kind: "pause", By: "root@localhost"}}},
		{"pause", paused, "cluster demo is already paused\n", nil},
		{"resume", paused, "cluster demo is not paused any more\n",
			[]operation.Request{{Kind: "resume", By: "root@localhost"}}},
		{"resume", apitest.Primary(), "cluster demo is not paused\n", nil},
	} {
		s := tell(c.snap)
		got := shell{}.run(t, c.command, "--endpoint", serve(t, s, s.submit))
		if got.code != cli.ExitOK || got.out != c.out {
			t.Errorf("%s: got %d %q %q", c.command, got.code, got.out, got.err)
		}
		if diff := cmp.Diff(c.want, s.requests()); diff != "" {
			t.Error(diff)
		}
	}
}

// TestWhyOfAnotherMember ensures that the command learns the address of another member from the
// first supervisor.
func TestWhyOfAnotherMember(t *testing.T) {
	standby := serve(t, published(apitest.Standby()), nil)
	first := primaryWith(
		func(s *status.Snapshot) { s.View.Members[1].Value.API = strings.TrimPrefix(standby, "http://") },
	)
	endpoint := serve(t, published(first), nil)
	got := shell{}.run(t, "why", "--member", "standby", "--endpoint", endpoint)
	if got.code != cli.ExitOK || !strings.HasPrefix(got.out, "standby: S-090") {
		t.Errorf("got %d %q %q", got.code, got.out, got.err)
	}
	if got := (shell{}).run(t, "why", "--member", "nobody", "--endpoint", endpoint); got.code != cli.ExitRefused {
		t.Errorf("got %d %q", got.code, got.err)
	}
}

// Ensure a pending operation can be cancelled. Ensure the command says so if the handover can no
// longer be cancelled.
func TestCancelOperation(t *testing.T) {
	busy := primaryWith(func(s *status.Snapshot) { s.View.Operation = operationSnapshot(cluster.Pending, "") })
	var refusal error
	endpoint := serve(t, published(busy), func(_ context.Context, r operation.Request) (cluster.Operation, error) {
		return cluster.Operation{
			ID:     "op1",
			Kind:   cluster.Switchover,
			State:  cluster.Failed,
			Result: "cancelled by " + r.By,
		}, refusal
	})
	if got := (shell{}).run(t, "cancel", "--endpoint", endpoint); got.code != cli.ExitOK ||
		got.out != "switchover op1: cancelled by root@localhost\n" {
		t.Errorf("%d %q %q", got.code, got.out, got.err)
	}
	refusal = &cluster.Refusal{Reason: "mdw is being stopped for it"}
	if got := (shell{}).run(t, "cancel", "--endpoint", endpoint); got.code != cli.ExitRefused ||
		!strings.Contains(got.err, "being stopped") {
		t.Errorf("%d %q", got.code, got.err)
	}
}

// Ensure the command waits for the end of its own reinit while another member is copied. Ensure
// pgvigil list shows both, and pgvigil cancel names the member.
func TestReinit(t *testing.T) {
	with := func(state cluster.OperationState) *status.Snapshot {
		return primaryWith(func(s *status.Snapshot) {
			s.View.Reinits.Value.Operations = []cluster.Operation{
				{ID: "op0", Kind: cluster.Reinit, To: "standby", State: cluster.Pending},
				{ID: "op1", Kind: cluster.Reinit, To: "standby1", State: state, Result: "cloned from mdw"},
			}
		})
	}
	s := tell(apitest.Primary(), with(cluster.Pending), with(cluster.Done))
	endpoint := serve(t, s, s.submit)
	if got := (shell{}).run(t, "reinit", "standby1", "--yes", "--endpoint", endpoint); got.code != cli.ExitOK ||
		!strings.HasPrefix(got.out, "reinit done: cloned from mdw") {
		t.Errorf("%d %q %q", got.code, got.out, got.err)
	}
	s.Publish(with(cluster.Pending))
	got := shell{}.run(t, "list", "--endpoint", endpoint)
	for _, line := range []string{"Operation: reinit of standby, pending\n", "Operation: reinit of standby1, pending\n"} {
		if !strings.Contains(got.out, line) {
			t.Errorf("%q lacks %q", got.out, line)
		}
	}
	shell{}.run(t, "cancel", "standby", "--endpoint", endpoint)
	if took := s.requests(); len(took) != 2 || took[1].Kind != operation.Cancel || took[1].To != "standby" {
		t.Errorf("requests %+v", took)
	}
}

// Ensure a failover is reported as a switchover if there is a leader.
func TestFailoverOfALeader(t *testing.T) {
	s := tell(switchover(cluster.Done, "standby leads")...)
	got := shell{}.run(t, "failover", "--yes", "--candidate", "standby", "--endpoint", serve(t, s, s.submit))
	if got.code != cli.ExitOK || !strings.Contains(got.err, "mdw is the leader, so this is a switchover") {
		t.Errorf("%d %q", got.code, got.err)
	}
}
