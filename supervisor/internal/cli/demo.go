// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli/demo"
)

func (a *App) demoCommand() *cobra.Command {
	d := &demo.Demo{In: a.In, Out: a.Out, Terminal: a.InTerminal && a.OutTerminal, Environ: a.Environ}
	c := &cobra.Command{
		Use:         "demo",
		Annotations: map[string]string{stopsServers: "yes"},
		Short:       "Run a cluster of three nodes on this machine, to try out failures",
		Long: `Runs a cluster of three nodes on loopback addresses of this machine. Each node
has a supervisor, a real PostgreSQL and an embedded etcd. A client writes rows
all the time.

The screen shows the state of the cluster. With the keys you stop, kill and
start nodes and processes. With --script, the demo plays a fixed sequence of
failures instead, and checks the results.`,
		RunE: func(c *cobra.Command, _ []string) error {
			err := d.Run(c.Context())
			if errors.Is(err, demo.ErrUsage) || errors.Is(err, demo.ErrNoTerminal) {
				return usageErrorf("%w", err)
			}
			return err
		},
	}
	c.Flags().
		BoolVar(&d.Script, "script", false,
			"play a fixed sequence of failures; the exit code is 0 if the cluster passed all checks")
	c.Flags().
		StringVar(&d.Dir, "dir", "",
			"empty or new directory for all files of the demo (default: a new directory in /tmp)")
	c.Flags().
		StringVar(&d.PGBin, "pg-bin", "",
			"directory of PostgreSQL's programs (default: the newest version on this machine)")
	c.Flags().StringVar(&d.Bin, "bin", "", "directory of pgvigil's programs (default: the directory of this program)")
	c.Flags().StringVar(&d.Durability, "durability", "quorum", "durability of commits: quorum or async")
	c.Flags().DurationVar(&d.TTL, "ttl", 3*time.Second, "length of the leader's lease")
	c.Flags().BoolVar(&d.Keep, "keep", false, "keep the directory when the demo ends")
	return c
}
