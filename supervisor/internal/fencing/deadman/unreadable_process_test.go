// SPDX-License-Identifier: Apache-2.0

package deadman_test

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"golang.org/x/sys/unix"
)

// pretendHidden runs as a process whose working directory its own user may not read, like the
// process of a login session.
func pretendHidden() {
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		panic(err)
	}
	_, _ = fmt.Fprintln(os.Stdout, "hidden")
	_, _ = bufio.NewReader(os.Stdin).ReadString('\n') // until the test closes the pipe
	os.Exit(0)
}

// pretendJudge prints the result of hasNoPostgres.
func pretendJudge(dir string) {
	empty, err := hasNoPostgres(dir)
	_, _ = fmt.Fprintf(os.Stdout, "empty %v unknown %v", empty, errors.Is(err, procfs.ErrUnknown))
	os.Exit(0)
}

// hidden runs a process whose working directory is not readable. The result must be unknown only if
// this process could be a PostgreSQL server.
func hidden(t *testing.T, l *lab) {
	for name, want := range map[string]string{
		"sshd-session": "empty true unknown false",
		"postgres":     "empty false unknown true",
	} {
		program := filepath.Join(l.root, name)
		must(t, os.Link(l.self, program))
		stop := l.startHidden(t, program)
		judge := l.command(l.self)
		judge.Env = append(os.Environ(), "DEADMAN_TEST_JUDGE="+l.dataDir)
		if got := output(t, judge); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
		stop()
	}
}

func (l *lab) startHidden(t *testing.T, program string) (stop func()) {
	t.Helper()
	return l.hide(t, l.command(program))
}

func (l *lab) hide(t *testing.T, cmd *exec.Cmd) (stop func()) {
	t.Helper()
	cmd.Env = append(os.Environ(), "DEADMAN_TEST_HIDDEN=1")
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	if !strings.HasPrefix(line, "hidden") {
		t.Fatalf("hidden process said %q", line)
	}
	return func() { in.Close(); ignoreExit(cmd) }
}

func ignoreExit(cmd *exec.Cmd) { _ = cmd.Wait() }

// foreign ensures that a process of another user with the name of the server does not prevent a
// start.
func foreign(t *testing.T, l *lab) {
	if os.Geteuid() != 0 {
		t.Fatal("this needs root")
	}
	program := filepath.Join(l.root, "foreign", "postgres")
	must(t, os.Mkdir(filepath.Dir(program), 0o755))
	must(t, os.Link(l.self, program))
	impostor := l.command(program)
	impostor.SysProcAttr.Credential = credentialOf(t, "nobody")
	stop := l.hide(t, impostor)
	defer stop()
	must(t, os.WriteFile(filepath.Join(l.dataDir, "postmaster.pid"), fmt.Appendln(nil, impostor.Process.Pid), 0o644))
	defer os.Remove(filepath.Join(l.dataDir, "postmaster.pid"))
	for _, dir := range []string{l.dataDir, filepath.Join(l.root, "missing")} {
		judge := l.command(l.self)
		judge.Env = append(os.Environ(), "DEADMAN_TEST_JUDGE="+dir)
		if got := output(t, judge); got != "empty true unknown false" {
			t.Errorf("%s: %q", dir, got)
		}
	}
}

// wrongUser ensures that another ordinary user gets the result unknown, because this user may not
// see all processes.
func wrongUser(t *testing.T, l *lab) {
	if os.Geteuid() != 0 {
		if _, err := hasNoPostgres("/"); !errors.Is(err, procfs.ErrUnknown) {
			t.Errorf("directory of root: %v, want ErrUnknown", err)
		}
		return
	}
	judge := l.command(l.self)
	judge.SysProcAttr.Credential = credentialOf(t, "nobody")
	judge.Env = append(os.Environ(), "DEADMAN_TEST_JUDGE="+l.dataDir)
	if got := output(t, judge); got != "empty false unknown true" {
		t.Errorf("another user was told %q", got)
	}
}
