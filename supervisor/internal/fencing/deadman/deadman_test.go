// SPDX-License-Identifier: Apache-2.0

package deadman_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/bare/baretest"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/strain"
)

// slack is how long after the deadline a test may still see a process. The package promises 150 ms
// on a machine with a free CPU, but the tests share their CPUs. The limit is still far below the
// five seconds after which PostgreSQL would kill its backends itself.
const slack = 600 * time.Millisecond

// machine measures how slow this machine is while the tests run.
var machine *strain.Gauge

// slackAfter returns the slack after a deadline. It is longer if the machine is slow at that time.
func slackAfter(at int64) time.Duration {
	return machine.StretchLimit(slack, boottime.Instant(at).Add(-2*time.Second))
}

func TestMain(m *testing.M) {
	// The tests start this program again in the role of other processes.
	for name, become := range map[string]func(string){
		"DEADMAN_TEST_DAEMON":   pretendDaemon,
		"DEADMAN_TEST_STRANGER": pretendStranger,
		"DEADMAN_TEST_JUDGE":    pretendJudge,
		"DEADMAN_TEST_HIDDEN":   func(string) { pretendHidden() },
	} {
		if arg := os.Getenv(name); arg != "" {
			become(arg)
		}
	}
	machine = strain.Start(context.Background())
	os.Exit(m.Run())
}

// TestDeadman runs each test with a real PostgreSQL, for each installed version.
func TestDeadman(t *testing.T) {
	for _, binDir := range baretest.BinDirs(t) {
		t.Run(strconv.Itoa(major(binDir)), func(t *testing.T) {
			l := newLab(t, binDir)
			for _, story := range stories() {
				t.Run(story.name, func(t *testing.T) { story.run(t, l) })
			}
		})
	}
}

type story struct {
	name string
	run  func(t *testing.T, l *lab)
}

func stories() []story {
	return []story{
		{"armed, nobody moves it", deadlineWithLauncherAlive},
		{"armed, launcher stopped", deadlineWithLauncherStopped},
		{"armed, launcher and postmaster stopped", deadlineWithBothStopped},
		{"armed, launcher stopped, backend stopped", deadlineWithBackendStopped},
		{"armed in the past", deadlineInThePast},
		{"armed by a daemon that is killed", daemonKilled},
		{"re-armed", rearmed},
		{"a launcher after another", nextLauncher},
		{"timer slack", timerSlack},
		{"disarmed", disarmed},
		{"commands out of order", outOfOrder},
		{"commands that waited for a stopped launcher", waitedCommands},
		{"malformed commands", malformed},
		{"another user", stranger},
		{"postmaster killed under load", postmasterKilled},
		{"kill", killCommand},
		{"kill, postmaster and backend stopped", killStopped},
		{"orphans of commands", orphans},
		{"fast shutdown by signal", fastShutdown},
		{"postmaster that cannot start", cannotStart},
		{"standard error is given back", detached},
		{"second launcher", secondLauncher},
		{"stale lock file", staleLock},
		{"start over survivors", survivors},
		{"fence", fence},
		{"fence, postmaster stopped", fencePostmasterStopped},
		{"fence, launcher killed", fenceLauncherKilled},
		{"fence, launcher and postmaster killed", fenceOrphanedBackends},
		{"fence, everything stopped", fenceAllStopped},
		{"fence, record lost", fenceRecordLost},
		{"fence, nothing running", fenceNothing},
		{"bystander in the data directory", bystander},
		{"data directory under another name", otherName},
		{"process that may not be looked into", hidden},
		{"server's name on a foreign process", foreign},
		{"proof for another user", wrongUser},
	}
}

// deadlineWithLauncherAlive ensures that a healthy launcher ends PostgreSQL before the kernel does.
// The launcher has only 100 ms for that, which may not always be enough on a busy machine. So the
// test tries several times, and PostgreSQL is idle.
func deadlineWithLauncherAlive(t *testing.T, l *lab) {
	for range 10 {
		if actsAhead(t, l.start(t)) {
			return
		}
	}
	t.Error("the kernel was ahead of the launcher every time")
}

// actsAhead arms a healthy launcher. It reports whether the launcher ended PostgreSQL itself, in
// time, and wrote the record of the end.
func actsAhead(t *testing.T, s *server) bool {
	t.Helper()
	at := in(500 * time.Millisecond)
	must(t, s.client.Arm(limited(t), at))
	gone := s.goneAt(t)
	t.Logf("gone %v after the instant", time.Duration(gone-at))
	if late, most := time.Duration(gone-at), slackAfter(at); late > most {
		t.Errorf("gone %v after the instant, want %v at most", late, most)
	}
	first := at - int64(deadman.SoftLead)
	if gone < first {
		t.Errorf("gone %v before the instant: ended early", time.Duration(at-gone))
	}
	eventually(t, "the launcher is gone", func() bool { return !s.launcher.Alive() })
	e, err := deadman.ReadExit(s.runDir)
	if err != nil {
		return false
	}
	if e.Cause != deadman.CauseDeadline || !e.Empty || e.AtBoottimeNs < first {
		t.Errorf("exit %+v, want cause deadline, empty, and not before %d", e, first)
	}
	return true
}

// endsInTime arms the deadman, calls do, and checks that all processes end at the deadline.
func endsInTime(t *testing.T, s *server, do func(load *load)) {
	t.Helper()
	load := s.load(t, 2)
	at := in(1200 * time.Millisecond)
	must(t, s.client.Arm(limited(t), at))
	do(load)
	prepared := deadman.BootNow()
	reach(at - int64(50*time.Millisecond))
	// On a busy machine, the launcher may have acted before it was stopped, or this test may
	// continue only after the instant.
	inTime := prepared < at-int64(deadman.SoftLead)
	if alive := load.busy.Alive(); !alive && inTime && deadman.BootNow() < at {
		t.Error("ended before the instant")
	}
	gone := s.goneAt(t)
	t.Logf("gone %v after the instant, %d commits acknowledged", time.Duration(gone-at), load.acks.Load())
	if late, most := time.Duration(gone-at), slackAfter(at); late > most {
		t.Errorf("gone %v after the instant, want %v at most", late, most)
	}
	if asked := load.lastAsked(); asked > at+int64(slackAfter(at)) {
		t.Errorf("a commit asked for %v after the instant was acknowledged", time.Duration(asked-at))
	}
}

func deadlineWithLauncherStopped(t *testing.T, l *lab) {
	s := l.start(t)
	endsInTime(t, s, func(*load) { s.stop(t, s.launcher) })
}

// deadlineWithBothStopped covers the case in which PR_SET_PDEATHSIG alone is not enough: a stopped
// postmaster does not handle its signals.
func deadlineWithBothStopped(t *testing.T, l *lab) {
	s := l.start(t)
	endsInTime(t, s, func(*load) { s.stop(t, s.postmaster, s.launcher) })
}

// deadlineWithBackendStopped stops a backend. The postmaster waits five seconds for this backend.
// The backend does no work in the meantime, and dies of SIGQUIT as soon as it continues.
func deadlineWithBackendStopped(t *testing.T, l *lab) {
	s := l.start(t)
	load := s.load(t, 2)
	at := in(time.Second)
	must(t, s.client.Arm(limited(t), at))
	s.stop(t, load.busy, s.launcher)
	eventually(t, "only the stopped backend and its postmaster are left", func() bool {
		ps, err := procfs.FindPostgres(s.dataDir)
		return err == nil && len(ps) <= 3 && !s.launcher.Alive()
	})
	s.signal(t, unix.SIGCONT, load.busy)
	s.goneAt(t)
	if asked := load.lastAsked(); asked > at+int64(slackAfter(at)) {
		t.Errorf("a commit asked for %v after the instant was acknowledged", time.Duration(asked-at))
	}
}

func deadlineInThePast(t *testing.T, l *lab) {
	s := l.start(t)
	at := deadman.BootNow() - int64(time.Second)
	armed := deadman.BootNow()
	_ = s.client.Arm(limited(t), at) // the launcher is killed before it can answer
	late := time.Duration(s.goneAt(t) - armed)
	t.Logf("gone %v after arming", late)
	if most := slackAfter(armed); late > most {
		t.Errorf("gone %v after arming, want %v at most", late, most)
	}
}

// daemonLease is the time from an instant at which pretendDaemon postpones the deadline to the new
// deadline.
const daemonLease = 2 * time.Second

// pretendDaemon postpones the deadline regularly, like the supervisor. It runs until it is killed.
func pretendDaemon(runDir string) {
	c := &deadman.Client{RunDir: runDir}
	for tick := time.NewTicker(50 * time.Millisecond); ; <-tick.C {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		if err := c.Arm(ctx, in(daemonLease)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		cancel()
	}
}

func daemonKilled(t *testing.T, l *lab) {
	s := l.start(t)
	daemon := l.command(l.self)
	daemon.Env = append(os.Environ(), "DEADMAN_TEST_DAEMON="+s.runDir)
	must(t, daemon.Start())
	reach(in(daemonLease * 5 / 4)) // longer than one deadline, so the deadline must have been postponed
	must(t, daemon.Process.Kill())
	_ = daemon.Wait()
	st, err := s.client.Status(limited(t))
	must(t, err)
	if gone := s.goneAt(t); gone > st.ArmedUntilNs+int64(slackAfter(st.ArmedUntilNs)) {
		t.Errorf("gone %v after the last instant armed", time.Duration(gone-st.ArmedUntilNs))
	}
}

func rearmed(t *testing.T, l *lab) {
	s := l.start(t)
	must(t, s.client.Arm(limited(t), in(time.Second)))
	second := in(2 * time.Second)
	must(t, s.client.Arm(limited(t), second))
	gone := s.goneAt(t)
	if gone < second-int64(deadman.SoftLead) {
		t.Error("ended at the first instant although it had been moved")
	}
	if gone > second+int64(slackAfter(second)) {
		t.Errorf("gone %v after the second instant", time.Duration(gone-second))
	}
}

func disarmed(t *testing.T, l *lab) {
	s := l.start(t)
	at := in(time.Second)
	must(t, s.client.Arm(limited(t), at))
	must(t, s.client.Disarm(limited(t)))
	reach(at + int64(200*time.Millisecond))
	st, err := s.client.Status(limited(t))
	must(t, err)
	if !s.postmaster.Alive() || st.ArmedUntilNs != 0 || !st.Running || st.Children < 2 || st.UptimeNs <= 0 {
		t.Errorf("status %+v, postmaster alive %v; want disarmed and running", st, s.postmaster.Alive())
	}
}

func postmasterKilled(t *testing.T, l *lab) {
	s := l.start(t)
	load := s.load(t, 4)
	killed := deadman.BootNow()
	s.signal(t, unix.SIGKILL, s.postmaster)
	e := s.exit(t)
	if s.occupied(t) || load.busy.Alive() {
		t.Error("recorded as empty with processes left")
	}
	if asked := load.lastAsked(); asked >= e.AtBoottimeNs {
		t.Errorf("a commit asked for %v after the record was acknowledged", time.Duration(asked-e.AtBoottimeNs))
	}
	if e.Signal != int(unix.SIGKILL) || e.ExitCode != -1 || e.Cause != deadman.CausePostmaster || !e.Empty {
		t.Errorf("exit %+v, want signal 9 and empty", e)
	}
	if code := <-s.exitCode; code != 128+9 {
		t.Errorf("launcher's exit code %d, want 137", code)
	}
	_, err := s.client.Status(limited(t))
	if !errors.Is(err, deadman.ErrNoLauncher) {
		t.Errorf("status afterwards: %v, want ErrNoLauncher", err)
	}
	t.Logf("empty %v after kill -9", time.Duration(e.AtBoottimeNs-killed))
}

func killCommand(t *testing.T, l *lab) {
	s := l.start(t)
	load := s.load(t, 2)
	must(t, s.client.Kill(limited(t)))
	if s.occupied(t) || load.busy.Alive() {
		t.Error("kill answered with processes left")
	}
	if e, err := deadman.ReadExit(s.runDir); err != nil || e.Cause != deadman.CauseKill {
		t.Errorf("exit %+v, %v; want cause kill", e, err)
	}
}

func killStopped(t *testing.T, l *lab) {
	s := l.start(t)
	load := s.load(t, 2)
	s.stop(t, s.postmaster, load.busy)
	must(t, s.client.Kill(limited(t)))
	if s.occupied(t) || load.busy.Alive() {
		t.Error("kill answered with processes left")
	}
}

func fastShutdown(t *testing.T, l *lab) {
	s := l.start(t)
	waited := make(chan deadman.Exit, 1)
	go func() {
		e, err := s.client.Wait(limited(t))
		if err != nil {
			t.Error(err)
		}
		waited <- e
	}()
	s.signal(t, unix.SIGTERM, s.launcher)
	if e := <-waited; e.ExitCode != 0 || e.Signal != 0 || e.Cause != deadman.CausePostmaster {
		t.Errorf("exit %+v, want code 0", e)
	}
	if code := <-s.exitCode; code != 0 {
		t.Errorf("launcher's exit code %d, want 0", code)
	}
	state := output(t, l.command(l.binDir+"/pg_controldata", l.dataDir))
	if want := "shut down"; !contains(state, "Database cluster state:", want) {
		t.Errorf("not shut down cleanly:\n%s", state)
	}
}
