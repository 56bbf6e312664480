// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/seccomp"
)

const cannotKill = "test process not killed: operation not permitted (allow the system call kill"

// TestCannotFence runs supervisors under a system call filter that refuses all signals. Such a
// member must not create the cluster or take over, and must say why. A standby must go on
// streaming, and a leader must go on leading.
func TestCannotFence(t *testing.T) {
	t.Parallel()
	options := lab.Options{PGBin: newest(t), Durability: "quorum", TTL: 3 * ttl}
	s := begin(t, start(t, options, func(c *lab.Cluster) { (&story{T: t, Cluster: c}).anotherCreatesCluster() }))
	epoch, standby := s.epoch(), s.standbys[0]

	s.restartWithoutSignals(standby)
	s.warnsOf(standby.Name + ": the supervisor cannot fence")
	s.eventually("the leader knows of the standby", func() bool { return s.says(s.primary, cannotKill, "list") })
	s.refused("cannot fence", "switchover", "--candidate", standby.Name, "--yes")
	s.healthy()
	s.reconfigure(standby, standby.DefaultConfig())
	s.eventually("the warning is gone", func() bool { _, err := s.primary.RunPgvigil("list", "--check"); return err == nil })

	s.restartWithoutSignals(s.primary)
	s.warnsOf(s.primary.Name + ": the supervisor cannot fence")
	s.eventually("the leader goes on", func() bool { return s.says(s.primary, ": P-100 ", "why") })
	s.moreAcks(50)
	s.reconfigure(s.primary, s.primary.DefaultConfig())
	s.end()
	s.noElection(epoch)
}

// anotherCreatesCluster starts a supervisor that cannot fence before all others.
func (s *story) anotherCreatesCluster() {
	first := s.Nodes[0]
	for _, n := range s.Nodes {
		s.do(n.StartEtcd())
	}
	s.restartWithoutSignals(first)
	s.eventually("the member is no candidate", func() bool { return s.says(first, ": V-130 ", "why") })
	for _, command := range [][]string{{"why"}, {"list"}, {"list", "--check"}, {"doctor"}} {
		s.eventually(strings.Join(command, " ")+" names the cause", func() bool { return s.says(first, cannotKill, command...) })
	}
	if log, err := os.ReadFile(first.SupervisorLog()); strings.Count(string(log), cannotKill) != 1 {
		s.Errorf("the log does not name the cause once: %v\n%s", err, log)
	}
	if _, err := os.Stat(first.DataDir()); !errors.Is(err, fs.ErrNotExist) {
		s.Errorf("the member has a data directory: %v", err)
	}
	s.do(s.Nodes[1].StartSupervisor())
	s.eventually("the second member leads", func() bool { return s.says(s.Nodes[1], ": P-100 ", "why") })
	s.do(errors.Join(first.KillHost(), first.StartHost())) // a PostgreSQL that inherits the filter does not work
}

func (s *story) restartWithoutSignals(n *lab.Node) {
	s.Helper()
	n.Confine = func() error { return seccomp.Refuse(unix.SYS_KILL, unix.SYS_PIDFD_OPEN, unix.SYS_PIDFD_SEND_SIGNAL) }
	s.reconfigure(n, n.DefaultConfig())
	n.Confine = nil
}

// says reports whether a command of pgvigil prints a text, whatever its exit status is.
func (s *story) says(n *lab.Node, text string, args ...string) bool {
	var out []byte
	s.do(s.AsClient(func() error {
		out, _ = exec.Command(s.ProgramPath("pgvigil"), append(args, "--config", n.ConfigFile())...).CombinedOutput()
		return nil
	}))
	return strings.Contains(string(out), text)
}
