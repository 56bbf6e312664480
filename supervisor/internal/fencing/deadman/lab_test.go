// SPDX-License-Identifier: Apache-2.0

package deadman_test

import (
	"context"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
	"golang.org/x/sys/unix"
)

// patience limits every wait in these tests. No test measures time with it.
const patience = time.Minute

func major(binDir string) int {
	n, _ := strconv.Atoi(filepath.Base(filepath.Dir(binDir)))
	return n
}

// lab is one PostgreSQL installation with a data directory that the tests use one after the other.
type lab struct {
	binDir   string
	root     string
	launcher string
	self     string // this test program, at a path where every user can run it
	dataDir  string
	cred     *syscall.Credential // nil when the tests do not run as root
	runs     int
}

func newLab(t *testing.T, binDir string) *lab {
	t.Helper()
	root, err := os.MkdirTemp("/tmp", "dm")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(root) })
	must(t, os.Chmod(root, 0o755))
	l := &lab{
		binDir:   binDir,
		root:     root,
		dataDir:  filepath.Join(root, "data"),
		launcher: filepath.Join(root, "pgvigil-launcher"),
	}
	l.dropTo(t, "postgres")
	l.self = l.copySelf(t)
	build := exec.Command("go", "build", "-o", l.launcher, "github.com/pgvigil/pgvigil/supervisor/cmd/pgvigil-launcher")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	output(t, build)
	output(t, l.command(filepath.Join(binDir, "initdb"), "-D", l.dataDir, "-A", "trust", "-U", "postgres", "-N"))
	return l
}

// dropTo gives the lab to a user that PostgreSQL accepts.
func (l *lab) dropTo(t *testing.T, name string) {
	t.Helper()
	if os.Geteuid() != 0 {
		return
	}
	l.cred = credentialOf(t, name)
	must(t, os.Chown(l.root, int(l.cred.Uid), int(l.cred.Gid)))
}

func credentialOf(t *testing.T, name string) *syscall.Credential {
	t.Helper()
	u, err := user.Lookup(name)
	must(t, err)
	uid, err := strconv.Atoi(u.Uid)
	must(t, err)
	gid, err := strconv.Atoi(u.Gid)
	must(t, err)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
}

func (l *lab) copySelf(t *testing.T) string {
	t.Helper()
	exe, err := os.Executable()
	must(t, err)
	b, err := os.ReadFile(exe)
	must(t, err)
	path := filepath.Join(l.root, "self")
	must(t, plugintest.WriteProgram(path, b))
	return path
}

// command returns a command that runs as the lab's user in a new session.
func (l *lab) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = l.root
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: l.cred}
	return cmd
}

// server is a launcher with PostgreSQL below it.
type server struct {
	*lab
	runDir     string
	client     *deadman.Client
	launcher   procfs.Process
	postmaster procfs.Process
	exitCode   chan int // the exit code of the launcher
}

// newRunDir creates a run directory that no other test uses.
func (l *lab) newRunDir(t *testing.T) string {
	t.Helper()
	l.runs++
	dir := filepath.Join(l.root, "run"+strconv.Itoa(l.runs))
	must(t, os.Mkdir(dir, 0o755))
	if l.cred != nil {
		must(t, os.Chown(dir, int(l.cred.Uid), int(l.cred.Gid)))
	}
	return dir
}

// launch returns the launcher's command for a PostgreSQL in runDir.
func (l *lab) launch(runDir string, extra ...string) *exec.Cmd {
	args := []string{"--run-dir", runDir, "--data-dir", l.dataDir, "--log", filepath.Join(runDir, "log"), "--",
		filepath.Join(l.binDir, "postgres"), "-D", l.dataDir, "-k", runDir, "-c", "listen_addresses=",
		"-c", "restart_after_crash=off", "-c", "fsync=off"}
	return l.command(l.launcher, append(args, extra...)...)
}

// start starts PostgreSQL, and ends all its processes at the end of the test.
func (l *lab) start(t *testing.T, extra ...string) *server {
	t.Helper()
	s := &server{lab: l, runDir: l.newRunDir(t), exitCode: make(chan int, 1)}
	s.client = &deadman.Client{RunDir: s.runDir, DataDir: l.dataDir}
	cmd := l.launch(s.runDir, extra...)
	cmd.Stderr = os.Stderr // the launcher writes there why it cannot start PostgreSQL
	must(t, cmd.Start())
	go func() {
		_ = cmd.Wait()
		s.exitCode <- cmd.ProcessState.ExitCode()
	}()
	t.Cleanup(func() { must(t, s.client.Fence(limited(t))); showLog(t, s.runDir) })
	s.connect(t).Close(context.Background())
	st, err := s.client.Status(limited(t))
	must(t, err)
	s.launcher, s.postmaster = st.Launcher(), st.Postmaster()
	return s
}

func showLog(t *testing.T, runDir string) {
	if b, err := os.ReadFile(filepath.Join(runDir, "log")); t.Failed() && err == nil {
		t.Logf("log:\n%s", b)
	}
}

// connect returns a session as soon as PostgreSQL accepts one.
func (s *server) connect(t *testing.T) *pgconn.PgConn {
	t.Helper()
	var conn *pgconn.PgConn
	eventually(t, "PostgreSQL accepts connections", func() bool {
		var err error
		conn, err = pgconn.Connect(limited(t), "host="+s.runDir+" user=postgres dbname=postgres sslmode=disable")
		return err == nil
	})
	return conn
}

// occupied reports whether a process of PostgreSQL uses the data directory.
func (s *server) occupied(t *testing.T) bool {
	t.Helper()
	ps, err := procfs.FindPostgres(s.dataDir)
	must(t, err)
	return len(ps) > 0
}

// goneAt waits until the last process has ended, and returns when that was.
func (s *server) goneAt(t *testing.T) int64 {
	t.Helper()
	eventually(t, "no process is left", func() bool { return !s.occupied(t) })
	return deadman.BootNow()
}

// exit waits for the record of the end and returns it.
func (s *server) exit(t *testing.T) deadman.Exit {
	t.Helper()
	var e deadman.Exit
	eventually(t, "the exit is recorded", func() bool {
		var err error
		e, err = deadman.ReadExit(s.runDir)
		return err == nil
	})
	return e
}

func (s *server) signal(t *testing.T, sig unix.Signal, ps ...procfs.Process) {
	t.Helper()
	for _, p := range ps {
		must(t, deadman.Signal(p, sig))
	}
}

// stop sends SIGSTOP and waits until the processes have stopped or ended.
func (s *server) stop(t *testing.T, ps ...procfs.Process) {
	t.Helper()
	s.signal(t, unix.SIGSTOP, ps...)
	for _, p := range ps {
		eventually(t, "process is stopped", func() bool { return !p.Alive() || stateOf(p) == "T" })
	}
}

// stateOf returns the state of a process in the kernel, such as "T". It is empty if the process has
// ended.
func stateOf(p procfs.Process) string {
	b, err := os.ReadFile("/proc/" + strconv.Itoa(p.PID) + "/stat")
	if err != nil {
		return ""
	}
	_, after, _ := strings.Cut(string(b), ") ")
	return after[:1]
}

// in returns the instant d from now.
func in(d time.Duration) int64 { return deadman.BootNow() + int64(d) }

// eventually polls until cond holds.
func eventually(t *testing.T, what string, cond func() bool) {
	t.Helper()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	deadline := time.After(patience)
	for !cond() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("not seen in %s: %s", patience, what)
		}
	}
}

// reach waits for an instant.
func reach(at int64) {
	timer := time.NewTimer(time.Duration(at - deadman.BootNow()))
	defer timer.Stop()
	<-timer.C
}

func limited(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	return ctx
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	b, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, b)
	}
	return string(b)
}

// hasNoPostgres reports whether no process of PostgreSQL works in a directory.
func hasNoPostgres(dir string) (bool, error) {
	left, err := procfs.RemainingPostgres(dir)
	if len(left) > 0 {
		return false, nil
	}
	return err == nil, err
}
