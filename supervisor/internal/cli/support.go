// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/support"
)

func (a *App) supportCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "support",
		Short: "Collect what a helper needs, without secrets, in one archive",
		Long: `Collects what a helper needs to find out what is wrong with this cluster, and
writes one archive. The archive contains:

- the state, the decisions and the history of all members that answer
- the configuration and the logs of this host, and the findings of the doctor
- the configuration files of PostgreSQL, and the state of its data
- facts about this host, such as its disks, its memory and its packages

The command removes passwords, keys and tokens. It lists what is in the archive.
It also works while the supervisor is down, or with a configuration that has
errors. Root and the user of PostgreSQL can read everything. Other accounts get
what they may read, and the list names what is missing.

Logs can contain queries of your applications. Look through them before you pass
the archive on, or use --no-logs.`,
	}
	file := c.Flags().StringP("output", "o", "", "new file for the archive (default: pgvigil-support-HOST-TIME.tar.gz)")
	since := c.Flags().Duration("since", 24*time.Hour, "how far the logs go back")
	noLogs := c.Flags().Bool("no-logs", false, "leave the logs out")
	c.RunE = func(c *cobra.Command, _ []string) error {
		now := time.Now()
		host, err := os.Hostname()
		if err != nil {
			host = "unknown"
		}
		name := "pgvigil-support-" + host + "-" + now.UTC().Format("20060102-150405")
		fmt.Fprintln(a.Err, "Collecting. This takes some seconds.")
		configPath, _ := a.configPath()
		version, _ := a.capture("version")
		s := support.NewCollector(configPath, a.Getenv("PGVIGIL_PASSWORD"), version)
		quiet := *a
		quiet.Err = io.Discard
		s.AddCluster(c.Context(), quiet.watchingClient, a.connection.tls)
		found, err := a.captureDoctor(c.Context(), configPath)
		s.Add("doctor.json", "findings of pgvigil doctor on this host", found, err)
		s.AddLocal(c.Context(), !*noLogs, now.Add(-*since))
		if c.Context().Err() != nil {
			return errors.New("interrupted")
		}
		path := cmp.Or(*file, name+".tar.gz")
		if err := s.WriteFile(path, name, now); err != nil {
			return err
		}
		return printf(a.Out, "%s\n%s\n%s", path, makeLinesPrintable(s.Contents()), support.Advice)
	}
	return c
}

// captureDoctor returns the findings of the doctor. The doctor of root becomes the user of the supervisor,
// so it needs a process of its own.
func (a *App) captureDoctor(ctx context.Context, path string) (string, error) {
	args := []string{"doctor", "--output", "json", "--config", path}
	program, err := os.Executable()
	if err != nil || os.Geteuid() != 0 || a.DropPrivileges == nil {
		found, complaints := a.capture(args...)
		return found, errors.New(complaints)
	}
	var out, complaints bytes.Buffer
	c := exec.CommandContext(ctx, program, args...)
	c.Stdout, c.Stderr = &out, &complaints
	err = c.Run()
	return out.String(), errors.Join(errors.New(complaints.String()), err)
}

// capture runs a command line of this program, and returns what it writes.
func (a *App) capture(args ...string) (out, complaints string) {
	var toOut, toErr bytes.Buffer
	apart := *a
	apart.Out, apart.Err, apart.OutTerminal, apart.connection = &toOut, &toErr, false, connection{}
	apart.Run(context.Background(), args)
	return toOut.String(), toErr.String()
}
