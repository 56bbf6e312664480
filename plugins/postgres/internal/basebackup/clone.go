// SPDX-License-Identifier: Apache-2.0

package basebackup

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
)

// Report receives the progress of a copy: the phase, the bytes done, and all bytes. A number is 0
// if it is not known.
type Report func(phase string, done, total uint64)

// Run copies the data of source. It writes the copy beside the data directory and moves it into
// place when the copy is complete. With replace, it first moves the old data directory aside. In
// the end it removes the old data, or keeps them if the configuration says so.
func Run(ctx context.Context, c *config.Config, source pgconf.Peer, replace bool, report Report) error {
	if err := datadir.RemoveUnlinked(c); err != nil {
		return err
	}
	l, err := planAndMakeRoom(ctx, c, source, report)
	if err != nil {
		return err
	}
	dir, err := datadir.CreateNewDir(c, ".clone")
	if err != nil {
		return err
	}
	if err := datadir.ScheduleRemoval(c, l.places); err != nil {
		return err
	}
	report("copying", 0, 0)
	line := process.ProgressLines(func(done, total uint64) { report("copying", done, total) })
	if err := copyLimit(c, source, dir).Run(ctx, copyCommand(c, source, dir, l.options), line); err != nil {
		return fmt.Errorf("copy of %s: %w", source.Name, err)
	}
	if err := prepareStandby(c, dir); err != nil {
		return err
	}
	report("placing", 0, 0)
	return installCopy(c, dir, replace, report)
}

// CheckSource returns nil if source can be copied now: it accepts the replication password, its
// tablespaces are known, and there is enough disk space. Too little space is no error if the old
// data may be removed first. CheckSource changes nothing.
func CheckSource(ctx context.Context, c *config.Config, source pgconf.Peer) error {
	l, err := planLayout(ctx, c, source, "check")
	if err != nil {
		return err
	}
	if err := datadir.CheckRoom(l.neededBytes); err != nil && !c.BaseBackup.RemoveDataFirst {
		return noRoomError(err)
	}
	return nil
}

// planAndMakeRoom plans a copy. If the copy does not fit beside the old data, it removes the old
// data first, but only if the configuration allows this. The source has answered by then, so the
// data are not removed for a source that is down.
func planAndMakeRoom(ctx context.Context, c *config.Config, source pgconf.Peer, report Report) (layout, error) {
	l, err := planLayout(ctx, c, source, c.Member+"-"+time.Now().UTC().Format("20060102T150405.000"))
	if err != nil {
		return l, err
	}
	short := datadir.CheckRoom(l.neededBytes)
	if short == nil {
		return l, nil
	}
	if !c.BaseBackup.RemoveDataFirst {
		return l, noRoomError(short)
	}
	report("removing the old data first: no room for both", 0, 0)
	if err := removeOld(c); err != nil {
		return l, err
	}
	if err := datadir.CheckRoom(l.neededBytes); err != nil {
		return l, fmt.Errorf("no room for a copy: %w", err)
	}
	return l, nil
}

func noRoomError(why error) error {
	return fmt.Errorf(
		"no room for a copy beside the old data: %w: make room, or set remove_data_first in the basebackup block",
		why,
	)
}

// removeOld removes the data directory and its external directories.
func removeOld(c *config.Config) error {
	old, err := datadir.ExternalDirs(c.DataDir)
	if err != nil {
		return err
	}
	if err := datadir.ScheduleRemoval(c, old); err != nil {
		return err
	}
	if err := datadir.RemoveData(c); err != nil {
		return fmt.Errorf("old data directory: %w", err)
	}
	return datadir.RemoveUnlinked(c)
}

func copyCommand(c *config.Config, source pgconf.Peer, dir string, options []string) *exec.Cmd {
	args := []string{
		"-D", dir, "-d", pgconf.ConnectionString(c, c.Replication, source, applicationName(c), ""),
		"-X", "stream", "--no-password", "--progress", "--label=pgvigil", "--checkpoint=" + c.BaseBackup.Checkpoint,
	}
	if c.BaseBackup.MaxRate != "" {
		args = append(args, "--max-rate="+c.BaseBackup.MaxRate)
	}
	cmd := c.OS.Command(c.ProgramPath("pg_basebackup"), append(args, options...)...)
	cmd.Env = append(cmd.Env, "LC_ALL=C", "PGREQUIREAUTH="+c.RequireAuth(c.Replication))
	return cmd
}

// prepareStandby turns the copy into the data directory of a standby on this member.
func prepareStandby(c *config.Config, dir string) error {
	for _, leftover := range []string{"postmaster.opts", "current_logfiles"} {
		if err := pgconf.RemoveIfExists(filepath.Join(dir, leftover)); err != nil {
			return fmt.Errorf("copy: %w", err)
		}
	}
	if err := settings.PrepareStandby(c, dir); err != nil {
		return err
	}
	return datadir.Labelled.Set(c, dir)
}

func installCopy(c *config.Config, dir string, replace bool, report Report) error {
	if !replace || !c.RemoveDataOnRewindFailure {
		aside := ""
		if replace {
			aside = c.DataDir + ".replaced-" + time.Now().UTC().Format("20060102T150405.000")
		}
		if err := datadir.InstallDir(c, dir, aside); err != nil {
			return err
		}
		return datadir.RemoveUnlinked(c)
	}
	old, err := datadir.ExternalDirs(c.DataDir)
	if err != nil {
		return err
	}
	if err := datadir.ScheduleRemoval(c, old); err != nil {
		return err
	}
	aside := c.DataDir + ".replaced"
	if err := os.RemoveAll(aside); err != nil {
		return fmt.Errorf("remains of an earlier clone: %w", err)
	}
	if err := datadir.InstallDir(c, dir, aside); err != nil {
		return err
	}
	report("removing the old data", 0, 0)
	if err := os.RemoveAll(aside); err != nil {
		return fmt.Errorf("old data directory: %w", err)
	}
	return datadir.RemoveUnlinked(c)
}
