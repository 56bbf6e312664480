// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
)

// Launched is a launcher that this process started, directly or through systemd.
type Launched struct {
	// Done is closed when the launcher has ended.
	Done <-chan struct{}
	// LogStart is the size of the server's log before the start.
	LogStart int64
}

// Start starts the launcher, which starts PostgreSQL. The launcher gets a session of its own, so
// both survive the end of this process. The parameters in least overrule the configuration files.
// With closed, PostgreSQL accepts no sessions before it is promoted.
func Start(ctx context.Context, c *config.Config, least map[string]int, closed bool) (*Launched, error) {
	if err := makeDirectories(c); err != nil {
		return nil, err
	}
	size := rotateLog(c.LogFile)
	log, err := openLog(c)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	var l *Launched
	if args := launcherArguments(c, least, closed); c.UseSystemd {
		l, err = startUnit(ctx, c, args)
	} else {
		l, err = startChild(c, log, args)
	}
	if err == nil {
		l.LogStart = size
	}
	return l, err
}

// startChild starts the launcher as a child of this process.
func startChild(c *config.Config, log *os.File, args []string) (*Launched, error) {
	cmd := c.OS.Command(c.Launcher, append(oomArguments(), args...)...)
	cmd.Env = append(cmd.Env, postgresEnvironment(c)...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr.Setsid = true
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start of the launcher: %w", err)
	}
	done := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(done)
	}()
	return &Launched{Done: done}, nil
}

// oomArguments returns the arguments that protect the launcher and the postmaster when the host
// runs out of memory. They get the same protection as the supervisor. The plugin itself has given
// up this protection, so its children do not inherit it.
func oomArguments() []string {
	score, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", os.Getppid()))
	if err != nil {
		return nil
	}
	return []string{"--oom-score-adj", strings.TrimSpace(string(score))}
}

// launcherArguments returns the arguments of the launcher, including the parameters that no
// configuration file may overrule. They contain no secret.
func launcherArguments(c *config.Config, least map[string]int, closed bool) []string {
	hot := "on"
	if closed {
		hot = "off"
	}
	args := []string{
		"--run-dir", c.DaemonRunDir, "--data-dir", c.DataDir, "--log", c.LogFile, "--",
		c.ProgramPath("postgres"), "-D", c.DataDir,
		"-c", "restart_after_crash=off", "-c", "hot_standby=" + hot, "-c", "wal_log_hints=on",
	}
	if c.DataVersion() < 14 {
		// In these versions, a process does not say what it waits for without this setting. pgvigil
		// must know this about the startup process to end a recovery.
		args = append(args, "-c", "track_activities=on")
	}
	args = append(args, sharedMemoryArguments()...)
	for _, name := range slices.Sorted(maps.Keys(least)) {
		args = append(args, "-c", name+"="+strconv.Itoa(least[name]))
	}
	return args
}

// postgresEnvironment returns the environment variables for PostgreSQL, in addition to those that
// every program gets.
func postgresEnvironment(c *config.Config) []string {
	// With this variable, backends give up the postmaster's protection against the kernel's OOM
	// killer.
	return []string{"PGDATA=" + c.DataDir, "PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj"}
}

// makeDirectories makes the directories that the server and the launcher need, and gives them to
// PostgreSQL's account.
func makeDirectories(c *config.Config) error {
	if c.Launcher == "" {
		return errors.New("path of the launcher is not known")
	}
	for _, dir := range append([]string{filepath.Dir(c.LogFile), c.SocketDir}, c.MoreSocketDirs...) {
		if err := makeOwned(c, dir); err != nil {
			return err
		}
	}
	return nil
}

// makeOwned makes a directory and gives it to PostgreSQL's account. It does nothing if the
// directory exists.
func makeOwned(c *config.Config, dir string) error {
	if info, err := os.Stat(dir); err == nil && info.IsDir() {
		return nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("directory for PostgreSQL: %w", err)
	}
	if err := c.OS.TakeOwnership(dir); err != nil {
		return fmt.Errorf("owner of %s: %w", dir, err)
	}
	return nil
}

func openLog(c *config.Config) (*os.File, error) {
	f, err := os.OpenFile(c.LogFile, os.O_APPEND|os.O_CREATE|os.O_WRONLY|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, fmt.Errorf("server log: %w", err)
	}
	if err := c.OS.TakeFile(f); err != nil {
		f.Close()
		return nil, fmt.Errorf("owner of the server log: %w", err)
	}
	return f, nil
}
