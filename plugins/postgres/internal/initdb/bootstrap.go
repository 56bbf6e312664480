// SPDX-License-Identifier: Apache-2.0

package initdb

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/roles"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
)

// Run creates the data directory of a new cluster. The directory gets its final name only when it
// is complete. If a run is interrupted, the next run removes what is left. Run calls phase at the
// beginning of each step.
func Run(ctx context.Context, c *config.Config, phase func(string)) error {
	dir, err := datadir.CreateNewDir(c, ".bootstrap")
	if err != nil {
		return err
	}
	phase("initdb")
	version, err := datadir.ProgramVersion(ctx, c)
	if err != nil {
		return err
	}
	if err := runProgram(ctx, initdbCommand(c, dir, version)); err != nil {
		return err
	}
	phase("creating roles")
	if err := createRoles(ctx, c, dir); err != nil {
		return err
	}
	// These files come from initdb and contain no settings of the operator, so they are not kept.
	for _, name := range []string{"pg_hba.conf", "pg_ident.conf"} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	if err := settings.PrepareStandby(c, dir); err != nil {
		return err
	}
	return datadir.InstallDir(c, dir, "")
}

// runProgram runs a program for as long as it advances.
func runProgram(ctx context.Context, cmd *exec.Cmd) error {
	return process.StallLimit{Patience: time.Minute}.Run(ctx, cmd, nil)
}

func initdbCommand(c *config.Config, dir string, version uint32) *exec.Cmd {
	args := []string{
		"-D", dir, "-U", c.Superuser.Username, "--auth-local=peer", "--auth-host=reject",
		"--encoding=" + c.InitDB.Encoding,
	}
	if c.InitDB.Locale != "" {
		args = append(args, "--locale="+c.InitDB.Locale)
	}
	const checksumsByDefault = 180000
	switch {
	case c.InitDB.DataChecksums:
		args = append(args, "--data-checksums")
	case version >= checksumsByDefault:
		args = append(args, "--no-data-checksums")
	}
	return c.OS.Command(c.ProgramPath("initdb"), append(args, c.InitDB.Options...)...)
}

// createRoles creates the roles in single-user mode. So nobody can connect before the roles exist,
// and no password appears on a command line.
func createRoles(ctx context.Context, c *config.Config, dir string) error {
	sql, err := roles.BootstrapStatements(c)
	if err != nil {
		return err
	}
	args := append([]string{"--single", "-D", dir, "-c", "log_statement=none", "-c", "log_min_duration_statement=-1",
		"-c", "log_min_error_statement=panic", "-c", "exit_on_error=on"}, capacityArguments(c)...)
	cmd := c.OS.Command(c.ProgramPath("postgres"), append(args, "postgres")...)
	cmd.Stdin = strings.NewReader(strings.Join(sql, "\n") + "\n")
	if err := runProgram(ctx, cmd); err != nil {
		return fmt.Errorf("roles: %w", err)
	}
	return nil
}

// capacityArguments returns arguments for settings such as max_connections. On a standby, these
// settings must be at least as high as on its primary. pg_control stores the values given here.
// Without these arguments it would store the values that initdb chose, and a first start with lower
// values would fail.
func capacityArguments(c *config.Config) []string {
	var out []string
	for _, name := range []string{"max_connections", "max_worker_processes", "max_wal_senders", "max_prepared_transactions", "max_locks_per_transaction"} {
		if n, err := strconv.Atoi(cmp.Or(c.Parameters[name], c.Defaults[name])); err == nil {
			out = append(out, "-c", name+"="+strconv.Itoa(n))
		}
	}
	return out
}
