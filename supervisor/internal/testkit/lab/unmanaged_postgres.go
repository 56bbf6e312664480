// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// UnmanagedPostgres is a PostgreSQL that existed on a node before any supervisor. An administrator
// created it manually and started it with pg_ctl.
type UnmanagedPostgres struct {
	// Conf contains lines of postgresql.conf.
	Conf string
	// HBA is the text of pg_hba.conf.
	HBA string
	// SQL is executed before the server is started. Each line is one statement.
	SQL string
	// SeparateConfig puts the configuration files outside the data directory, as Debian does.
	SeparateConfig bool
}

// Password returns the password of all roles in the lab's configurations.
func (c *Cluster) Password() string { return c.password }

// CreateUnmanaged creates the data directory and starts the server.
func (n *Node) CreateUnmanaged(ctx context.Context, f UnmanagedPostgres) error {
	err := n.runPG(
		ctx,
		"",
		"initdb",
		"-D",
		n.DataDir(),
		"-U",
		"postgres",
		"-N",
		"-E",
		"UTF8",
		"--locale=C",
		"--auth=reject",
	)
	if err != nil {
		return err
	}
	if err := n.runPG(ctx, f.SQL, "postgres", "--single", "-D", n.DataDir(), "postgres"); err != nil {
		return err
	}
	return n.startUnmanaged(ctx, f)
}

// CloneUnmanaged creates a streaming standby of another node's server with pg_basebackup and starts
// it.
func (n *Node) CloneUnmanaged(ctx context.Context, f UnmanagedPostgres, from *Node, role string) error {
	source := fmt.Sprintf("host=%s port=%d user=%s password=%s application_name=byhand",
		from.Address, from.ports.postgres, role, n.cluster.password)
	if err := n.runPG(ctx, "", "pg_basebackup", "-D", n.DataDir(), "-d", source, "-X", "stream", "-c", "fast", "-R"); err != nil {
		return err
	}
	return n.startUnmanaged(ctx, f)
}

func (n *Node) startUnmanaged(ctx context.Context, f UnmanagedPostgres) error {
	dir, options := n.DataDir(), ""
	if f.SeparateConfig {
		dir = n.path("etc")
		options = "-c config_file=" + filepath.Join(dir, "postgresql.conf")
		f.Conf += fmt.Sprintf("data_directory = '%s'\nhba_file = '%s/pg_hba.conf'\nident_file = '%s/pg_ident.conf'\n",
			n.DataDir(), dir, dir)
		if err := n.createConfigDir(dir); err != nil {
			return err
		}
	}
	f.Conf += fmt.Sprintf(
		"port = %d\nunix_socket_directories = '%s'\ndynamic_shared_memory_type = mmap\nshared_buffers = 16MB\n",
		n.ports.postgres,
		n.SocketDir(),
	)
	err := errors.Join(
		n.WriteFile(filepath.Join(dir, "postgresql.conf"), f.Conf),
		n.WriteFile(filepath.Join(dir, "pg_hba.conf"), f.HBA),
	)
	if err != nil {
		return err
	}
	return n.PgCtl(ctx, "start", "-w", "-l", n.path("log", "found.log"), "-o", options)
}

// createConfigDir creates the directory for the configuration files and removes these files from
// the data directory.
func (n *Node) createConfigDir(dir string) error {
	err := n.cluster.processUser.Mkdir(dir, 0o755)
	for _, name := range []string{"postgresql.conf", "pg_hba.conf", "pg_ident.conf"} {
		err = errors.Join(err, os.RemoveAll(filepath.Join(n.DataDir(), name)))
	}
	return errors.Join(err, n.WriteFile(filepath.Join(dir, "pg_ident.conf"), ""))
}

// PgCtl runs pg_ctl on the node's data directory, as the unit of a distribution does.
func (n *Node) PgCtl(ctx context.Context, args ...string) error {
	return n.runPG(ctx, "", "pg_ctl", append([]string{"-D", n.DataDir()}, args...)...)
}

// runPG runs one of PostgreSQL's programs on the node and waits until it ends. The program reads
// the input from its standard input.
func (n *Node) runPG(ctx context.Context, input, name string, args ...string) error {
	in := n.path("log", "stdin")
	if err := n.WriteFile(in, input); err != nil {
		return err
	}
	return n.runShell(ctx, `exec "$0" "$@" <`+in, append([]string{filepath.Join(n.cluster.pgBin, name)}, args...)...)
}

// Run runs a shell command on the node, as the user of the node's processes, and waits until it
// ends.
func (n *Node) Run(ctx context.Context, command string) error { return n.runShell(ctx, command) }

func (n *Node) runShell(ctx context.Context, command string, args ...string) error {
	p, err := n.startProcess("commands.out", "/bin/sh", append([]string{"-c", command}, args...)...)
	if err != nil {
		return err
	}
	select {
	case <-p.done:
	case <-ctx.Done():
		return errors.Join(context.Cause(ctx), p.kill())
	}
	if p.err != nil {
		said, _ := os.ReadFile(n.path("log", "commands.out"))
		return fmt.Errorf(
			"%s %s on %s: %w: %s",
			command,
			strings.Join(args, " "),
			n.Name,
			p.err,
			strings.TrimSpace(string(said)),
		)
	}
	return nil
}
