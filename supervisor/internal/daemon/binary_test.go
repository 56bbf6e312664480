// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/launcherfiles"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
)

// outcome runs pgvigild with a configuration until it exits. It returns the exit status and the
// output.
func outcome(t *testing.T, configuration string) (status int, said string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, built("pgvigild"), "--config", configuration).CombinedOutput()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	} else if err != nil {
		status = exit.ExitCode()
	}
	return status, string(out)
}

// Ensure a supervisor that cannot run prints the reason in one line.
func TestWhyItDoesNotStart(t *testing.T) {
	cases := map[string]struct {
		spoil  func(t *testing.T, dir string) (configuration string)
		status int
		want   string
	}{
		"configuration": {func(t *testing.T, dir string) string {
			return write(t, dir, "c.hcl", "cluster {}\n")
		}, ExitConfig, "c.hcl:1:"},
		"address of another host": {func(t *testing.T, dir string) string {
			return write(t, dir, "c.hcl", document(dir, "192.0.2.1:8008", ""))
		}, ExitError, "pgvigild: heartbeats: listen udp 192.0.2.1:8008: bind: cannot assign requested address"},
		"state directory locked": {func(t *testing.T, dir string) string {
			hold(t, filepath.Join(dir, "state"))
			return write(t, dir, "c.hcl", document(dir, plugintest.FreeAddress(t), ""))
		}, ExitError, "pgvigild: state directory in use by another supervisor: %s/state\n"},
		"run directory not writable": {func(t *testing.T, dir string) string {
			if err := os.Mkdir(filepath.Join(dir, "run"), 0o500); err != nil {
				t.Fatal(err)
			}
			return write(t, dir, "c.hcl", document(dir, plugintest.FreeAddress(t), ""))
		}, ExitError, "pgvigild: run_dir %s/run cannot be written by user id "},
		"cluster dismantled": {func(t *testing.T, dir string) string {
			state := filepath.Join(dir, "state")
			makeOwned(t, state)
			write(t, state, "dismantled", "")
			return write(t, dir, "c.hcl", document(dir, plugintest.FreeAddress(t), ""))
		}, ExitDismantled, "pgvigild: the cluster was dismantled, and pgvigil does not manage PostgreSQL here"},
		"plugin missing": {func(t *testing.T, dir string) string {
			return write(t, dir, "c.hcl", document(dir, plugintest.FreeAddress(t), ""))
		}, ExitError, "plugin etcd is not installed: there is no %s/plugins/pgvigil-plugin-etcd"},
		"plugin refused": {func(t *testing.T, dir string) string {
			plugins := filepath.Join(dir, "plugins")
			for _, name := range []string{"etcd", "postgres"} {
				install(t, plugins, "pgvigil-plugin-"+name)
			}
			if err := os.Chmod(filepath.Join(plugins, "pgvigil-plugin-etcd"), 0o777); err != nil {
				t.Fatal(err)
			}
			return write(t, dir, "c.hcl", document(dir, plugintest.FreeAddress(t), ""))
		}, ExitError, "pgvigil-plugin-etcd may be written by others (mode 0777): remove that with chmod go-w"},
		"plugin of another kind": {func(t *testing.T, dir string) string {
			plugins := filepath.Join(dir, "plugins")
			for _, name := range []string{"etcd", "postgres"} {
				install(t, plugins, "pgvigil-plugin-"+name)
			}
			return write(t, dir, "c.hcl", document(dir, plugintest.FreeAddress(t), ""))
		}, ExitError, "pgvigil-plugin-etcd is a router plugin, not a dcs plugin"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			dir := place(t)
			status, said := outcome(t, c.spoil(t, dir))
			before, after, _ := strings.Cut(strings.ReplaceAll(c.want, "%s", dir), "%d")
			if status != c.status || !strings.Contains(said, before) || !strings.Contains(said, after) {
				t.Errorf("exit status %d, want %d; said:\n%s\nwant %q", status, c.status, said, c.want)
			}
		})
	}
}

// Ensure a supervisor that is restarted with a mistake in its configuration continues with the last
// accepted configuration, but only while PostgreSQL runs.
func TestMistakeWhilePostgresRuns(t *testing.T) {
	dir := place(t)
	t.Setenv("RUNTIME_DIRECTORY", dir)
	file := write(t, dir, "c.hcl", document(dir, plugintest.FreeAddress(t), ""))
	if err := load(t, file).SaveFiles(AcceptedFile([]string{file})); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(AcceptedFile([]string{file}), 0o644); err != nil { // the supervisor runs as another user
		t.Fatal(err)
	}
	write(t, dir, "c.hcl", "cluster {}\n")
	if status, said := outcome(t, file); status != ExitConfig {
		t.Errorf("without PostgreSQL: exit status %d, said:\n%s", status, said)
	}

	self, err := procfs.FindProcess(os.Getpid()) // this process stands for PostgreSQL
	if err != nil {
		t.Fatal(err)
	}
	boot, err := launcherfiles.BootID()
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(launcherfiles.Record{PostmasterPID: self.PID, PostmasterStartTicks: self.StartTicks, BootID: boot})
	if err != nil {
		t.Fatal(err)
	}
	makeOwned(t, filepath.Join(dir, "run"))
	write(t, filepath.Join(dir, "run"), launcherfiles.RecordFile, string(text))
	status, said := outcome(t, file)
	if status != ExitError || !strings.Contains(said, "c.hcl:1:") || !strings.Contains(said, "plugin etcd is not installed") {
		t.Errorf("exit status %d, said:\n%s", status, said)
	}
}

// makeOwned creates a directory that belongs to the user of the supervisor. The supervisor accepts
// no other directories.
func makeOwned(t *testing.T, dir string) {
	t.Helper()
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if os.Geteuid() != 0 {
		return
	}
	postgres, err := account.Find("postgres")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(dir, postgres.UID, postgres.GID); err != nil {
		t.Fatal(err)
	}
}

// hold locks a state directory like another supervisor.
func hold(t *testing.T, dir string) {
	t.Helper()
	makeOwned(t, dir)
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if err := errors.Join(f.Chmod(0o666), syscall.Flock(int(f.Fd()), syscall.LOCK_EX)); err != nil {
		t.Fatal(err)
	}
}

// install copies the example plugin under a name.
func install(t *testing.T, dir, name string) {
	t.Helper()
	binary, err := os.ReadFile(built("example"))
	if err != nil {
		t.Fatal(err)
	}
	tmp := filepath.Join(dir, name+".new")
	err = errors.Join(
		os.MkdirAll(dir, 0o755),
		plugintest.WriteProgram(tmp, binary),
		os.Rename(tmp, filepath.Join(dir, name)),
	)
	if err != nil {
		t.Fatal(err)
	}
}
