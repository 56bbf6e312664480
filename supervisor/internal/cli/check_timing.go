// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/timing"
)

// dcsPatience limits how long to wait for a supervisor that is asked for its measurements.
const dcsPatience = 2 * time.Second

func (a *App) configTimingCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "check-timing [PATH…]", Args: cobra.ArbitraryArgs,
		Short: "Check whether the times in the configuration fit together",
		Long: `pgvigil is only safe and available if certain times are shorter than others.
This command shows each of these conditions with the numbers of this cluster,
and says whether the condition holds. The exit code is 1 if a condition does not
hold.

The command also estimates how long the cluster has no primary after the loss of
the primary's host. If the supervisor of this host answers, the command uses the
response times of the DCS that this supervisor has measured.`,
	}
	f := addOutputFlag(c, "text", "json", "jsonl", "yaml")
	c.RunE = func(c *cobra.Command, paths []string) error {
		cfg, paths, err := a.loadConfig(paths)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(c.Context(), dcsPatience)
		defer cancel()
		var measured *api.Latency
		if s, err := rest.HostStatus(ctx, cfg, paths[0], a.connection.tls); err == nil {
			measured = s.Self.DCSLatency
		}
		t := timing.Check(cfg, measured)
		if err := f.write(a.Out, t, describeTiming(t)); err != nil || t.Holds {
			return err
		}
		return silentExit(ExitError)
	}
	return c
}

func describeTiming(t timing.Report) string {
	var b strings.Builder
	for _, c := range t.Checks {
		fmt.Fprintf(&b, "%s  %s: %s\n", map[bool]string{true: "holds", false: "FAILS"}[c.Holds], c.Name, c.Why)
		fmt.Fprintf(
			&b,
			"       %s %s %s %s %s\n",
			c.Less,
			formatSeconds(c.LessSeconds),
			c.Relation,
			c.More,
			formatSeconds(c.MoreSeconds),
		)
	}
	if d := t.DCS; d != nil {
		fmt.Fprintf(
			&b,
			"\nThe DCS answered %d calls: median %s, 99%% within %s.\n",
			d.Count,
			formatSeconds(d.MedianSeconds),
			formatSeconds(d.P99Seconds),
		)
	} else {
		b.WriteString("\nThe response time of the DCS is not known: the supervisor of this host did not report it.\n")
	}
	fmt.Fprintf(
		&b,
		"\nAfter the loss of the primary's host, the cluster has no primary for about %s:\n",
		formatSeconds(t.FailoverSeconds),
	)
	for _, p := range t.FailoverParts {
		fmt.Fprintf(&b, "  %8s  %s\n", formatSeconds(p.Seconds), p.What)
	}
	return b.String()
}

func formatSeconds(s float64) string {
	d := time.Duration(s * 1e9)
	if d < time.Second {
		return fmt.Sprintf("%.4gms", s*1000)
	}
	return fmt.Sprintf("%.4gs", s)
}
