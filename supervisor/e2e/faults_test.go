// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// fault is a fault that a test injects into a cluster. Afterwards the same cluster can be used for
// the next fault.
type fault struct {
	name string
	// play injects the fault. It also repairs everything that does not recover by itself.
	play func(*story)
	// stays demands that the leader does not change and that clients wait for less than a second.
	stays bool
	// lossless demands that no acknowledged write is lost. With quorum durability this is always
	// demanded.
	lossless bool
	// registers runs the workload whose history must be linearizable.
	registers bool
	// within is the longest time that clients may have to wait. 0 means no limit.
	within time.Duration
}

// faults returns the faults of processes. The cluster recovers after each of them, so one cluster
// can be used for all.
func faults() []fault {
	all := []fault{
		{name: "postmaster killed", play: func(s *story) { s.do(s.primary.KillPostmaster()) }},
		{name: "backend killed", play: killBackend},
		{name: "postmaster killed while the standbys' REST interfaces are flooded", play: killWhileFlooded},
		{name: "PostgreSQL of the primary flooded", play: floodPostgres, stays: true, lossless: true},
		{name: "supervisor killed and restarted", play: restartSupervisor, stays: true, lossless: true},
		{name: "supervisor frozen for less than the ttl", play: freezeSupervisor, stays: true, lossless: true},
		{name: "supervisor frozen for longer than the ttl", play: freezeSupervisorForLong},
		{name: "supervisor and launcher frozen", play: freezeSupervisorAndLauncher},
		{name: "supervisor killed and not restarted", play: killSupervisorForGood},
		{name: "switchover", play: switchover, lossless: true},
		{name: "PostgreSQL restarted by hand while the cluster is paused", play: restartByHand, lossless: true},
	}
	for _, plugin := range []string{"etcd", "postgres"} {
		all = append(all,
			fault{name: plugin + " plugin killed", play: killPlugin(plugin), stays: true, lossless: true},
			fault{name: plugin + " plugin frozen", play: freezePlugin(plugin), stays: true, lossless: true})
	}
	return append(all, fault{name: "leader and cohort deleted from the DCS", play: deleteRecords,
		stays: true, lossless: true})
}

func TestProcessFaults(t *testing.T) {
	everyVersion(t, func(t *testing.T, pgBin string) {
		c := start(t, lab.Options{PGBin: pgBin})
		for _, f := range part(t, pgBin, faults()) {
			if !t.Run(f.name, func(t *testing.T) { live(t, c, f) }) {
				t.Fatal("the cluster is not fit for the next fault")
			}
		}
	})
}

func live(t *testing.T, c *lab.Cluster, f fault) {
	s := begin(t, c)
	if f.registers {
		s.useRegisters()
	}
	f.play(s)
	report := s.end()
	t.Logf("pgvigil explain:\n%s", s.explanation(s.leader()))
	if s.late != "" {
		t.Log("judged by safety only: " + s.late)
		return
	}
	if f.stays {
		s.unnoticed()
	}
	if f.within > 0 {
		s.waited(f.within, s.mark)
	}
	if f.lossless && report.LostWrites() > 0 {
		t.Errorf("%d acknowledged writes lost", report.LostWrites())
	}
}

// unnoticed fails the test if the leader has changed or if a client had to wait.
func (s *story) unnoticed() {
	s.Helper()
	if now := s.leader(); now != s.primary {
		s.Errorf("the leadership moved from %s to %s", s.primary.Name, now.Name)
	}
	s.waited(time.Second, s.mark)
}

// complete records that the fault has now been injected completely.
func (s *story) complete() { s.struckAt = boottime.Now() }

// fenced fails the test if the old primary was still writable after its deadline. The last renewal
// was sent before the fault was complete, so the deadline is at most one TTL later.
func (s *story) fenced(n *lab.Node) {
	s.Helper()
	if late := s.watch.LastWritable(n.Name).Sub(max(s.mark, s.struckAt).Add(ttl)); late > 0 {
		s.Errorf("%s was writable %s past its deadline", n.Name, late)
	}
}

// deleteRecords deletes the records that say who leads, one after the other. The primary must write
// them again.
func deleteRecords(s *story) {
	for _, key := range []string{"leader", "cohort"} {
		s.do(s.DeleteRecord(s.Context(), key))
		s.eventually("the record is back: "+key, func() bool {
			var record map[string]any
			return s.ReadRecord(s.Context(), key, &record) == nil
		})
	}
}

func killBackend(s *story) {
	conn, err := s.primary.Connect(s.Context())
	s.do(err)
	defer conn.Close(s.Context())
	s.do(syscall.Kill(int(conn.PgConn().PID()), syscall.SIGKILL))
}

func restartSupervisor(s *story) { s.restart(s.primary) }

// restart kills the supervisor of a node and starts it again. It returns when the new supervisor
// answers.
func (s *story) restart(n *lab.Node) {
	s.Helper()
	began := boottime.Now()
	s.do(n.KillSupervisor())
	s.do(n.StartSupervisor())
	s.eventually("the new supervisor of "+n.Name+" answers", func() bool {
		_, err := n.Status(s.Context())
		return err == nil
	})
	if n == s.primary {
		s.absent("the supervisor of "+n.Name, began)
	}
}

func freezeSupervisor(s *story) {
	began := boottime.Now()
	s.do(s.primary.FreezeSupervisor())
	s.pass(2 * time.Second)
	s.do(s.primary.ThawSupervisor())
	s.absent("the supervisor of "+s.primary.Name, began)
}

// absent records that something that the leader needs was missing until now. A leader renews its
// leadership after each quarter of the TTL. If it cannot do this for more than half a TTL, another
// node may rightly replace it on a busy machine.
func (s *story) absent(what string, since boottime.Instant) {
	took := boottime.Now().Sub(since)
	s.Logf("%s was missing for %s", what, took.Round(time.Millisecond))
	if took > ttl/2 {
		s.late = fmt.Sprintf("%s was missing for %s", what, took)
	}
}

func freezeSupervisorForLong(s *story) {
	s.do(s.primary.FreezeSupervisor())
	s.complete()
	s.moved()
	s.fenced(s.primary)
	s.do(s.primary.ThawSupervisor())
}

func freezeSupervisorAndLauncher(s *story) {
	s.do(s.primary.SignalLauncher(syscall.SIGSTOP))
	s.do(s.primary.FreezeSupervisor())
	s.complete()
	s.moved()
	s.fenced(s.primary)
	s.do(s.primary.ThawSupervisor())
}

func killSupervisorForGood(s *story) {
	s.do(s.primary.KillSupervisor())
	s.complete()
	s.moved()
	s.fenced(s.primary)
	s.do(s.primary.StartSupervisor())
}

func switchover(s *story) {
	s.do(s.primary.RequestSwitchover(s.Context(), s.standbys[0]))
	if now := s.moved(); now != s.standbys[0] {
		s.Errorf("%s leads after a switchover to %s", now.Name, s.standbys[0].Name)
	}
}

// restartByHand restarts PostgreSQL of the primary with pg_ctl. Then it restarts pgvigil, which
// stops PostgreSQL, and starts PostgreSQL with pg_ctl. The same node must lead each time, and
// clients must be able to write before the pause ends.
func restartByHand(s *story) {
	_, err := s.primary.RunPgvigil("pause")
	s.do(err)
	leads := func() {
		s.Helper()
		s.moreAcks(50)
		if now := s.leader(); now != s.primary {
			s.Errorf("%s leads after a restart of PostgreSQL of %s", now.Name, s.primary.Name)
		}
	}
	s.do(s.primary.PgCtl(s.Context(), "restart", "-w", "-m", "fast", "-l", s.primary.PostgresLog()))
	leads()
	s.do(s.primary.TerminateSupervisor(patience))
	s.do(s.primary.StartSupervisor())
	s.do(s.primary.PgCtl(s.Context(), "start", "--no-wait", "-l", s.primary.PostgresLog()))
	leads()
	_, err = s.primary.RunPgvigil("resume")
	s.do(err)
	s.healthy()
}

func killPlugin(name string) func(*story) {
	return func(s *story) {
		old := s.primary.PluginPID(name)
		s.do(s.primary.KillPlugin(name))
		s.answers(name, old)
	}
}

func freezePlugin(name string) func(*story) {
	return func(s *story) {
		old := s.primary.PluginPID(name)
		s.do(s.primary.SignalPlugin(name, syscall.SIGSTOP))
		s.answers(name, old)
	}
}

// answers waits until a new process of the plugin runs.
func (s *story) answers(plugin string, old int) {
	s.Helper()
	s.eventually("a new process of plugin "+plugin, func() bool {
		pid := s.primary.PluginPID(plugin)
		return pid != 0 && pid != old
	})
}
