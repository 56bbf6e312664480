// SPDX-License-Identifier: Apache-2.0

// Command pgvigild is the supervisor of one PostgreSQL host.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/daemon"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/logging"
)

// version is set when packages are built.
var version = "0.1.0-dev"

func main() {
	debug.SetGCPercent(50)
	// The supervisor works in short bursts, so a second processor would mostly wake up without
	// work.
	runtime.GOMAXPROCS(1)
	err := newCommand().Execute()
	if err != nil {
		reportFailure(err)
	}
	os.Exit(daemon.ExitStatus(err))
}

// reportFailure tells systemd, the journal or the terminal why the daemon ends. The mistakes in a
// configuration have already been printed.
func reportFailure(err error) {
	daemon.NotifyEnded(err)
	refused := errors.Is(err, daemon.ErrConfig)
	log, flush := logging.New(os.Stderr, "", slog.LevelInfo, "", "")
	defer flush()
	switch {
	case logging.ToJournal() && refused:
		log.Error("configuration refused", "error", err)
	case logging.ToJournal():
		log.Error("supervisor ends", "error", err)
	case !refused:
		fmt.Fprintln(os.Stderr, "pgvigild:", err)
	}
}

func newCommand() *cobra.Command {
	var paths []string
	c := &cobra.Command{
		Use:   "pgvigild",
		Short: "Supervise the PostgreSQL server of this host",
		Long: `pgvigild is the supervisor of the PostgreSQL server on this host. The supervisors
of all members elect a leader and replace a failed primary.

Signals:
  SIGTERM, SIGINT  Hand the leadership over, stop PostgreSQL, and end.
                   During "systemctl restart", SIGTERM acts as SIGUSR1.
  SIGUSR1          End, but leave PostgreSQL and the leadership to a new
                   supervisor. It must start before the lease ends.
  SIGHUP           Read the configuration again. If it has an error, the old
                   configuration stays in force. The log names the settings that
                   need a restart.

Exit status:
  0   A signal ended the supervisor.
  1   Any other failure.
  6   Another supervisor has the name of this member.
  7   Somebody has dismantled the cluster.
  78  The configuration has an error.`,
		Version:       version,
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE:          func(*cobra.Command, []string) error { return runDaemon(paths) },
	}
	c.Flags().StringSliceVarP(&paths, "config", "c", []string{"/etc/pgvigil"}, "configuration `file` or directory")
	return c
}

// runDaemon runs the supervisor. If the configuration has a mistake while PostgreSQL runs, the
// supervisor continues with the last configuration that was accepted. It then reads the
// configuration again, as for a reload, and reports the mistake.
func runDaemon(paths []string) error {
	// A reload that is requested while the supervisor starts must not end the supervisor.
	reload := make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP)
	defer signal.Stop(reload)
	cfg, diags := config.Load(paths...)
	if len(diags.List) > 0 {
		if err := diags.WriteText(os.Stderr, false); err != nil {
			return err
		}
	}
	var err error
	if diags.HasErrors() {
		err = daemon.ConfigRefused(diags)
	} else {
		err = runWith(cfg, paths, reload)
	}
	if !errors.Is(err, daemon.ErrConfig) {
		return err
	}
	accepted := daemon.AcceptedConfig(daemon.AcceptedFile(paths))
	if accepted == nil {
		return err
	}
	select {
	case reload <- syscall.SIGHUP:
	default: // a reload is requested already
	}
	return runWith(accepted, paths, reload)
}

func runWith(cfg *config.Config, paths []string, reload <-chan os.Signal) error {
	if err := account.DropPrivileges(cfg.Server.User, cfg.RunDir, cfg.StateDir); err != nil {
		return err
	}
	ctx, detach := signal.NotifyContext(context.Background(), syscall.SIGUSR1)
	defer detach()
	ctx, restart := context.WithCancel(ctx)
	defer restart()
	ending := make(chan os.Signal, 1)
	signal.Notify(ending, syscall.SIGTERM, syscall.SIGINT)
	defer signal.Stop(ending)
	level := new(slog.LevelVar)
	level.Set(cfg.Log.Level)
	log, flush := logging.New(os.Stderr, cfg.Log.Format, level, cfg.Cluster.Name, cfg.Cluster.Member)
	defer flush()
	stop := make(chan struct{})
	go func() {
		select {
		case <-ctx.Done():
		case s := <-ending:
			if s == syscall.SIGTERM && daemon.SystemdRestarts(ctx, log) {
				restart()
			} else {
				close(stop)
			}
		}
	}()
	d := &daemon.Daemon{
		Config: cfg, Version: version, Log: log, Level: level, Stop: stop,
		Reload: reload, Load: func() (*config.Config, *config.Diagnostics) { return config.Load(paths...) },
		Accepted: daemon.AcceptedFile(paths),
	}
	return d.Run(ctx)
}
