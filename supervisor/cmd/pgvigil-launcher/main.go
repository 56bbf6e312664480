// SPDX-License-Identifier: Apache-2.0

// Command pgvigil-launcher is the parent process of PostgreSQL and contains its deadman.
//
//	pgvigil-launcher --run-dir DIR --data-dir PGDATA [--log FILE] -- /path/to/postgres -D PGDATA …
//	pgvigil-launcher --request FILE
//
// The postgres plugin starts the launcher, or systemd does. For systemd, the plugin writes the
// command line to a file. The launcher receives commands through a socket in the run directory: see
// package deadman.
//
// The exit code is that of the postmaster, or 128 plus the signal that ended the postmaster. It is
// 1 if PostgreSQL could not be started, and 2 for a wrong command line. With --log, the launcher
// writes the reason for a failed start to standard error, and closes standard error when PostgreSQL
// runs.
package main

import (
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman/launcher"
)

const (
	exitFailure = 1
	exitUsage   = 2

	// The heap needs only a few hundred kilobytes. With the default, it would grow to four
	// megabytes before the first garbage collection.
	gcPercent = 20
)

func main() { os.Exit(runLauncher(os.Args[1:])) }

func runLauncher(args []string) int {
	debug.SetGCPercent(gcPercent)
	runtime.GOMAXPROCS(1) // the launcher does little work, so a second processor would mostly wake up without work
	manager := launcher.TakeManager()
	cfg, err := parseConfig(args)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if errors.Is(err, errNothingToStart) {
		manager.Started()
		return 0
	}
	if err != nil {
		return reportFailure(manager, err, exitUsage)
	}
	cfg.Started = manager.Started
	exit, err := launcher.New(cfg).Run()
	if err != nil {
		return reportFailure(manager, err, exitFailure)
	}
	return exitCode(exit)
}

func reportFailure(manager launcher.Manager, err error, code int) int {
	fmt.Fprintf(os.Stderr, "pgvigil-launcher: %v\n", err)
	manager.Failed(err)
	return code
}

func parseConfig(args []string) (launcher.Config, error) {
	cfg := launcher.Config{Output: os.Stderr}
	fs := flag.NewFlagSet("pgvigil-launcher", flag.ContinueOnError)
	fs.StringVar(&cfg.RunDir, "run-dir", "", "directory of the control socket and the state files")
	fs.StringVar(&cfg.DataDir, "data-dir", "", "PostgreSQL's data directory")
	request := fs.String("request", "", "read the command line from this file")
	logFile := fs.String("log", "", "append the output of PostgreSQL and of the launcher to this "+
		"file, instead of standard error")
	score := fs.String(
		"oom-score-adj",
		"",
		"value for /proc/self/oom_score_adj, which protects PostgreSQL when memory runs out",
	)
	if err := fs.Parse(args); err != nil {
		return cfg, err
	}
	if *score != "" {
		_ = os.WriteFile("/proc/self/oom_score_adj", []byte(*score), 0) // PostgreSQL runs without it, too
	}
	if *request != "" {
		return parseRequest(*request)
	}
	cfg.Command = fs.Args()
	if *logFile != "" {
		f, err := os.OpenFile(*logFile, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
		if err != nil {
			return cfg, fmt.Errorf("log file: %w", err)
		}
		cfg.Output = f
	}
	cfg.Log = slog.New(slog.NewTextHandler(launcher.NewDropWriter(cfg.Output), nil))
	return cfg, nil
}

var errNothingToStart = errors.New("nothing is to be started")

func parseRequest(path string) (launcher.Config, error) {
	r, err := launcher.TakeRequest(path)
	if err != nil {
		return launcher.Config{}, err
	}
	if len(r.Args) == 0 {
		return launcher.Config{}, errNothingToStart
	}
	for _, e := range r.Env {
		name, value, _ := strings.Cut(e, "=")
		if err := os.Setenv(name, value); err != nil {
			return launcher.Config{}, fmt.Errorf("request %s: %w", path, err)
		}
	}
	return parseConfig(r.Args)
}

func exitCode(exit deadman.Exit) int {
	if exit.Signal != 0 {
		return 128 + exit.Signal
	}
	return exit.ExitCode
}
