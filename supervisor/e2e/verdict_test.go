// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// TestVerdict breaks what the primary itself does not need, and asks every member for its verdict.
func TestVerdict(t *testing.T) {
	t.Parallel()
	tr, c := startTraffic(t)
	tr.well()
	s := begin(t, c)
	s.allJudge(health.OK, "")

	s.do(s.standbys[0].KillEtcd())
	s.allJudge(health.Warning, "the DCS would lose its majority with the host of "+s.primary.Name)
	s.do(s.standbys[0].StartEtcd())
	s.allJudge(health.OK, "")

	for router, end := range map[string]func(*lab.Node, string) error{"keepalived": tr.EndProgram, "haproxy": tr.KillProgram} {
		for _, n := range c.Nodes {
			s.do(end(n, router))
		}
		s.allJudge(health.Critical, router+" passes no clients")
		for _, n := range c.Nodes {
			s.do(tr.RestartProgram(n, router))
		}
		s.allJudge(health.OK, "")
	}

	s.pgvigil(s.primary, "switchover", "--yes")
	s.moved()
	s.allJudge(health.OK, "")
	if told := s.pgvigil(s.primary, "explain"); strings.Contains(told, "never had") || strings.Contains(told, s.primary.Name+" is the primary") {
		t.Errorf("after a clean switchover: %s", told)
	}

	s.do(s.SetPostgresConfig(map[string]string{"huge_pages": "on", "shared_buffers": "4TB"}))
	s.eventually("the settings wait for a restart", func() bool {
		told, err := s.primary.RunPgvigil("list")
		return err == nil && strings.Contains(told, s.primary.Name+": restart pending")
	})
	told, err := s.primary.RunPgvigil("restart", s.primary.Name, "--pending", "--yes")
	if exit := new(exec.ExitError); !errors.As(err, &exit) || !strings.Contains(string(exit.Stderr), "not all settings are in force") {
		t.Errorf("the restart ended with %q and %v: %s", told, err, s.pgvigil(s.primary, "list"))
	}
}

// allJudge waits until the verdict of every member has a severity, and a sentence with a text.
func (s *story) allJudge(want health.Severity, says string) {
	s.Helper()
	for _, n := range s.Nodes {
		last := ""
		s.eventually(fmt.Sprintf("the verdict of %s is %s: %s", n.Name, want, says), func() bool {
			var status api.Status
			told, err := n.RunPgvigil("list", "-o", "json")
			if err != nil || json.Unmarshal([]byte(told), &status) != nil {
				return false
			}
			v := status.Judge()
			if now := fmt.Sprintf("%s: %s", v.Severity, v.Problems()); now != last {
				s.Log(n.Name, now)
				last = now
			}
			return v.Severity == want && strings.Contains(last, says)
		})
	}
}
