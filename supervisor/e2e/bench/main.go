// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/bare"
)

// settings contains the values of the flags.
type settings struct {
	runs                    int
	bin, pgBin, only        string
	durability              string
	ttl, idle, load, quiet  time.Duration
	patroni, logs           string
	comparedStacks          string
	guideRuns, tightestRuns int
	clients, scale, rate    int
	targets                 string
	patience, throughput    time.Duration
	mixed, switchovers      int
	pauses                  int
	saturated               time.Duration
	footprint               bool
	seed                    uint64
	out                     io.Writer
}

func main() {
	s := settings{out: os.Stdout}
	flag.IntVar(&s.runs, "n", 0, "how often each fault is measured (default: 10, with quorum durability 20)")
	flag.StringVar(&s.bin, "bin", "build", "directory of pgvigil's programs")
	flag.StringVar(
		&s.pgBin,
		"pg",
		"",
		"directory of PostgreSQL's programs (default: first of PGVIGIL_TEST_PG, or the newest installed)",
	)
	flag.StringVar(
		&s.only,
		"only",
		"",
		"measure only what begins with this: footprint, start, rest, gap, quorum gap, quorum defaults, quorum "+
			"quiet, or such a table and the name of a fault",
	)
	flag.StringVar(&s.durability, "durability", "", "async or quorum: measure clusters with that only")
	flag.DurationVar(&s.ttl, "ttl", 0, "ttl of the leadership (default: 3s; for -peers 5s, as pgvigil setup writes it)")
	flag.DurationVar(&s.idle, "idle", time.Minute, "how long the idle cluster is watched")
	flag.DurationVar(&s.load, "load", 5*time.Second, "how long each load on the REST interface lasts")
	flag.DurationVar(
		&s.quiet,
		"quiet",
		10*time.Minute,
		"how long nobody may be elected under load, and with a slow DCS",
	)
	flag.StringVar(
		&s.patroni,
		"patroni",
		"",
		"launcher of Patroni, to measure its footprint beside, or for -peers (second line of "+
			"contrib/lab/postgres17.sh --patroni)",
	)
	flag.StringVar(
		&s.comparedStacks,
		"peers",
		"",
		"compare whole deployments instead, of these separated by commas: pgvigil, defaults (pgvigil with the "+
			"default ttl), guide, tightest (the latter of Patroni); -only is then a fault's name",
	)
	flag.IntVar(&s.clients, "clients", 9, "for -peers: clients of each target; 9 are all drivers with all habits")
	flag.StringVar(&s.targets, "targets", "5000,6432,hosts",
		"for -peers: any of 5000 and 6432 at the virtual address, hosts (a host list), timeouts (as in docs/clients.md)")
	flag.DurationVar(&s.patience, "patience", 20*time.Second,
		"for -peers: a client hangs, and a session is orphaned, this long after the first commit that follows a fault")
	flag.IntVar(&s.scale, "scale", apps.GigabyteScale, "for -peers: scale of pgbench, 1 GB by default; 0 means no pgbench")
	flag.IntVar(&s.rate, "rate", 100, "for -peers: transactions a second of pgbench during faults")
	flag.IntVar(&s.mixed, "mixed", 0,
		"play this many random faults on one deployment of the first of -peers; fail if a client of the address hangs "+
			"or a session is orphaned")
	flag.Uint64Var(&s.seed, "seed", 0, "seed of the order of -mixed (default: a random one)")
	flag.IntVar(&s.switchovers, "switchovers", 0, "like -mixed with switchovers; also fail on an error at port 6432")
	flag.DurationVar(&s.throughput, "throughput", 0,
		"measure pgbench for this long with each durability and router of the first of -peers, -n times (default: 3)")
	flag.IntVar(&s.pauses, "pauses", 0, "pause the primary's host this often for 250 ms; fail on an election or an error")
	flag.DurationVar(&s.saturated, "saturated", 0, "saturate all cores for this long; fail on an election or an error")
	flag.BoolVar(&s.footprint, "footprint", false, "measure the cost of an idle deployment of pgvigil for -idle")
	flag.IntVar(&s.guideRuns, "n-guide", 3, "how often each fault is measured on Patroni with a guide's settings")
	flag.IntVar(
		&s.tightestRuns,
		"n-tightest",
		3,
		"how often each fault is measured on Patroni with the tightest settings",
	)
	flag.StringVar(&s.logs, "logs", "", "directory to keep the clusters and their logs in")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, s); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, s settings) error {
	if old, err := os.ReadDir(s.logs); err == nil && len(old) > 0 {
		return fmt.Errorf("%s is not empty: a cluster would begin with old data", s.logs)
	}
	if s.pgBin == "" {
		bins, err := bare.BinDirs()
		if err != nil {
			return err
		}
		s.pgBin = bins[0]
	}
	if s.comparedStacks != "" || s.countModes() > 0 {
		return runOnStacks(ctx, s)
	}
	s.ttl = cmp.Or(s.ttl, 3*time.Second)
	found := false
	for _, r := range allRounds() {
		if r.isWanted(s) {
			found = true
			if err := r.run(ctx, s); err != nil {
				return err
			}
		}
	}
	if !found {
		return fmt.Errorf("nothing that is measured begins with %q (see -only in -help)", s.only)
	}
	return nil
}

// runsPerFault returns how often a fault is measured on a cluster with the given durability.
func (s settings) runsPerFault(durability string) int {
	switch {
	case s.runs > 0:
		return s.runs
	case durability == "quorum":
		return 20
	}
	return 10
}

// isWanted reports whether the user asked for a table or for a line of it.
func (s settings) isWanted(name string) bool {
	return strings.HasPrefix(name, s.only) || strings.HasPrefix(s.only, name)
}

// printRow prints one line of a table.
func (s settings) printRow(cells ...any) {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = fmt.Sprint(cell)
	}
	fmt.Fprintln(s.out, "| "+strings.Join(texts, " | ")+" |")
}

// printHeader prints the header of a table.
func (s settings) printHeader(titles ...any) {
	s.printRow(titles...)
	fmt.Fprintln(s.out, "|"+strings.Repeat("---|", len(titles)))
}
