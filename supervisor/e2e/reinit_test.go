// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"encoding/json"
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// TestReinits copies two of three standbys at the same time, and moves the leadership to the third
// one meanwhile.
func TestReinits(t *testing.T) {
	t.Parallel()
	s := begin(t, start(t, lab.Options{PGBin: newest(t), Nodes: 4}))
	cancelled, copied, left := s.standbys[0], s.standbys[1], s.standbys[2]
	for _, n := range []*lab.Node{cancelled, copied} {
		slow := strings.Replace(n.DefaultConfig(), "postgres {\n",
			"postgres {\n  basebackup {\n    max_rate = \"1M\"\n  }\n", 1)
		before := size(s, n.SupervisorLog())
		s.do(errors.Join(n.WriteConfig(slow), n.ReloadSupervisor()))
		s.eventually("copies to "+n.Name+" are slow", func() bool {
			return strings.Contains(since(s, n.SupervisorLog(), before), "configuration reloaded")
		})
		s.command("reinit", n.Name, "--yes", "--wait=false")
	}
	s.eventually("two copies of the primary are under way", func() bool { return s.baseBackups(s.primary) == 2 })
	s.refused("the cluster needs "+left.Name, "reinit", left.Name, "--yes")
	s.refused(copied.Name+" is being reinitialised", "switchover", "--yes", "--candidate", copied.Name)
	s.command("cancel", cancelled.Name)
	s.command("switchover", "--yes", "--candidate", left.Name)
	if now := s.moved(); now != left {
		t.Errorf("%s leads, want %s", now.Name, left.Name)
	}
	s.eventually("both reinits end", func() bool {
		states := s.reinits()
		return states[cancelled.Name] == "failed" && states[copied.Name] == "done"
	})
	s.end()
}

func (s *story) command(args ...string) {
	s.Helper()
	if _, err := s.primary.RunPgvigil(args...); err != nil {
		var exit *exec.ExitError
		errors.As(err, &exit)
		s.Fatalf("%v: %s", err, exit.Stderr)
	}
}

// refused checks that a pgvigil command is refused for a reason.
func (s *story) refused(why string, args ...string) {
	s.Helper()
	_, err := s.primary.RunPgvigil(args...)
	var exit *exec.ExitError
	if !errors.As(err, &exit) || !strings.Contains(string(exit.Stderr), why) {
		s.Errorf("pgvigil %v: %v, want a refusal with %q", args, err, why)
	}
}

// baseBackups returns how many base backups a node sends.
func (s *story) baseBackups(from *lab.Node) (n int) {
	s.Helper()
	conn, err := from.ConnectSuperuser(s.Context())
	s.do(err)
	err = conn.QueryRow(s.Context(), "select count(*) from pg_stat_replication where state = 'backup'").Scan(&n)
	s.do(errors.Join(err, conn.Close(s.Context())))
	return n
}

// reinits returns the state of each member's last reinit.
func (s *story) reinits() map[string]string {
	s.Helper()
	_, body, err := s.leader().Get(s.Context(), "/v1/operation")
	s.do(err)
	var answer struct{ Reinits []struct{ To, State string } }
	s.do(json.Unmarshal(body, &answer))
	states := map[string]string{}
	for _, r := range answer.Reinits {
		states[r.To] = r.State
	}
	return states
}
