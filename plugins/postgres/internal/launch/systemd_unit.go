// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/launcherfiles"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored"
)

// unitDir contains a directory for each cluster. The launcher in a cluster's unit looks there for
// what to start.
const unitDir = "/run/pgvigil"

// CheckUnitConfig returns an error if the configuration prevents a start of PostgreSQL in its
// systemd unit.
func CheckUnitConfig(c *config.Config) error {
	if want := filepath.Join(unitDir, c.Cluster); c.UseSystemd && c.DaemonRunDir != want {
		return fmt.Errorf(
			"%s looks for what to start in %s, and run_dir is %s: leave run_dir out",
			c.UnitName(),
			want,
			c.DaemonRunDir,
		)
	}
	return nil
}

// startPatience is how long systemd may take to start the launcher, including the start of
// PostgreSQL.
const startPatience = 10 * time.Second

// RehearseStart makes systemd start a launcher that starts nothing. So a problem with the unit
// shows before anything on disk is changed.
func RehearseStart(ctx context.Context, c *config.Config) error {
	patient, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	if err := requestStart(patient, c, launcherfiles.Request{}); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return awaitUnitEnd(patient, c.UnitName())
}

// startUnit makes systemd start the launcher, which starts PostgreSQL.
func startUnit(ctx context.Context, c *config.Config, args []string) (*Launched, error) {
	patient, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	env := append(slices.Clone(c.OS.Environment), postgresEnvironment(c)...)
	if err := requestStart(patient, c, launcherfiles.Request{Args: args, Env: env}); err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return findLauncher(c), nil
}

// requestStart writes a request and makes systemd start the launcher. The launcher removes the
// request before it does anything else. So if the request is still there afterwards, it can be
// withdrawn, and no launcher will act on it.
func requestStart(ctx context.Context, c *config.Config, r launcherfiles.Request) error {
	path := filepath.Join(c.DaemonRunDir, launcherfiles.RequestFile)
	if err := writeRequest(c, path, r); err != nil {
		return fmt.Errorf("request to the launcher: %w", err)
	}
	err := startJob(ctx, c.UnitName())
	switch withdrawn := os.Remove(path) == nil; {
	case errors.Is(err, ErrNoAnswer) && !withdrawn:
		return fmt.Errorf("%w, but its launcher has begun: %w", err, context.DeadlineExceeded)
	case err == nil && withdrawn:
		return fmt.Errorf("%s runs already, but not with the PostgreSQL of pgvigil: see systemctl status", c.UnitName())
	}
	return err
}

func writeRequest(c *config.Config, path string, r launcherfiles.Request) error {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		return err
	}
	r.UntilNs = now.Nano() + int64(startPatience)
	text, err := stored.Marshal(r)
	if err != nil {
		return err
	}
	return atomicfile.WriteWith(path, text, atomicfile.Options{Perm: 0o600, Volatile: true, Prepare: c.OS.TakeFile})
}

// findLauncher returns the launcher that has just written its file. The launcher may have ended
// since then.
func findLauncher(c *config.Config) *Launched {
	s, ok := RunningLauncher(c.DaemonRunDir)
	if !ok {
		ended := make(chan struct{})
		close(ended)
		return &Launched{Done: ended}
	}
	return &Launched{Done: process.WatchExit(s.PID).Done()}
}
