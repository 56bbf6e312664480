// SPDX-License-Identifier: Apache-2.0

// Command pgvigil operates a PostgreSQL cluster kept highly available by pgvigil's supervisors; see
// package cli.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"golang.org/x/term"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
)

// version is set by the linker in released builds.
var version string

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	app := &cli.App{
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv, Environ: os.Environ(),
		InTerminal:     term.IsTerminal(int(os.Stdin.Fd())),
		OutTerminal:    term.IsTerminal(int(os.Stdout.Fd())),
		Version:        buildVersion(),
		ServeDCS:       serveDCS,
		DropPrivileges: account.DropPrivileges,
	}
	code := app.Run(ctx, os.Args[1:])
	stop()
	os.Exit(code)
}

// buildVersion returns the version of this binary. If the linker did not set one, it is the version
// that the module system knows.
func buildVersion() string {
	if version != "" {
		return version
	}
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Main.Version == "" {
		return "(devel)"
	}
	return info.Main.Version
}
