// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// TestRestart changes max_connections and max_prepared_transactions for the whole
// cluster, and lets pgvigil restart PostgreSQL where this is necessary. A higher value must reach
// the standbys before the primary, and a lower value after the primary. The supervisor that takes
// the first request is killed. At the end, the leader restarts its PostgreSQL in place. The other
// members wait for one TTL, so the TTL is long enough for a busy machine.
func TestRestart(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum", TTL: 30 * time.Second})
	live(t, c, fault{play: restartPostgres, lossless: true})
}

func restartPostgres(s *story) {
	asked := s.standbys[0]
	s.setForCluster(asked)
	s.raiseConnections(asked)
	accepted := strings.Fields(s.pgvigil(asked, "restart", "--pending", "--yes", "--wait=false"))
	s.do(asked.KillSupervisor())
	s.do(asked.StartSupervisor())
	s.pgvigil(s.standbys[1], "operations", "wait", accepted[len(accepted)-1])
	s.settingEverywhere("max_connections", "70")
	s.settingEverywhere("max_prepared_transactions", "20")
	s.moved()
	s.healthy()

	s.pgvigil(asked, "settings", "rollback", "1", "--yes")
	s.connectionsPending()
	s.pgvigil(asked, "restart", "--pending", "--yes")
	s.pgvigil(asked, "operations")
	s.settingEverywhere("max_connections", "50")
	s.settingEverywhere("max_prepared_transactions", "10")
	s.healthy()

	s.restartInPlace()
}

// setForCluster changes settings for the whole cluster. No host may accept a program from there.
func (s *story) setForCluster(asked *lab.Node) {
	s.Helper()
	const name = "postgres.parameters.max_prepared_transactions"
	s.pgvigil(asked, "set", name+"=10", "postgres.parameters.work_mem=7MB")
	s.settingEverywhere("work_mem", "7MB")
	_, err := asked.RunPgvigil("set", "postgres.parameters.archive_cleanup_command=reboot")
	told := s.pgvigil(asked, "settings", "history")
	if err == nil || !strings.Contains(told, "archive_cleanup_command is not among the parameters") {
		s.Errorf("the change ended with %v", err)
	}
	s.pgvigil(asked, "set", name+"=20")
}

// restartInPlace restarts PostgreSQL of the leader. No other member may take over meanwhile.
func (s *story) restartInPlace() {
	s.Helper()
	leader := s.leader()
	s.inStep()
	s.pgvigil(leader, "restart", leader.Name, "--in-place", "--yes")
	if now := s.leader(); now != leader {
		s.Errorf("%s leads after %s restarted PostgreSQL in place", now.Name, leader.Name)
	}
}

// TestRestartFails restarts PostgreSQL while the data of a standby are damaged, so that nobody can
// log in there after the restart. The restart must end with the reason, and must not touch the
// others.
func TestRestartFails(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum"})
	live(t, c, fault{play: restartInVain, lossless: true, stays: true})
}

func restartInVain(s *story) {
	damaged := filepath.Join(s.standbys[0].DataDir(), "global/pg_filenode.map")
	s.do(os.Rename(damaged, damaged+".away"))
	_, err := s.primary.RunPgvigil("restart", "--all", "--yes")
	told := s.pgvigil(s.primary, "operations")
	if err == nil || !strings.Contains(told, s.standbys[0].Name+" is not back: could not open file") {
		s.Errorf("the restart ended with %v", err)
	}
	s.healthy(s.standbys[0])
	s.do(os.Rename(damaged+".away", damaged))
}

// raiseConnections sets max_connections for the whole cluster. The command must be refused until the
// hosts have moved their own value to default_parameters.
func (s *story) raiseConnections(asked *lab.Node) {
	s.Helper()
	const setting = "postgres.parameters.max_connections=70"
	told, err := asked.RunPgvigil("set", setting)
	if err == nil || !strings.Contains(told+err.Error(), "max_connections in postgres.parameters") {
		s.Fatalf("a change without effect ended with %v: %s", err, told)
	}
	const own, parameters = "    max_connections = \"50\"\n", "  parameters = {\n"
	move := strings.NewReplacer(own, "", parameters, "  default_parameters = {\n"+own+"  }\n"+parameters)
	for _, n := range s.Nodes {
		s.do(n.WriteConfig(move.Replace(n.DefaultConfig())))
		s.do(n.ReloadSupervisor())
	}
	s.eventually("the change is accepted", func() bool {
		_, err := asked.RunPgvigil("set", setting)
		return err == nil
	})
	s.connectionsPending()
}

// connectionsPending waits until every member says that max_connections needs a restart.
func (s *story) connectionsPending() {
	s.Helper()
	s.eventually("the new value waits for a restart", func() bool {
		told, err := s.Nodes[0].RunPgvigil("list")
		return err == nil && strings.Count(told, "restart pending for max_connections") == len(s.Nodes)
	})
}

func (s *story) settingEverywhere(name, want string) {
	s.Helper()
	s.eventually(name+" is "+want+" on every member", func() bool {
		for _, n := range s.Nodes {
			if value, err := showSetting(s.Context(), n, name); err != nil || value != want {
				return false
			}
		}
		return true
	})
}

// pgvigil runs a command and returns its output.
func (s *story) pgvigil(n *lab.Node, args ...string) string {
	s.Helper()
	told, err := n.RunPgvigil(args...)
	s.do(err)
	s.Log(told)
	return told
}
