// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// part is one of the tables.
type part struct {
	name    string
	measure func(context.Context, settings, *lab.Cluster) error
}

// round is a cluster and the tables that are measured on it.
type round struct {
	title   string
	options lab.Options
	parts   []part
}

// defaultEtcdTimers are the default timers of etcd, for a cluster that nobody tuned.
const defaultEtcdTimers = "    heartbeat = \"100ms\"\n    election = \"1s\"\n"

func allRounds() []round {
	quorum := func(title string, options lab.Options, p part) round {
		options.Durability = "quorum"
		return round{title, options, []part{p}}
	}
	return []round{
		{
			"embedded etcd",
			lab.Options{Durability: "async"},
			[]part{
				{"footprint", measureFootprint},
				{"start", measureStartup},
				{"rest", measureREST},
				{"gap", measureGaps("gap", asyncFaults())},
			},
		},
		quorum("embedded etcd", lab.Options{}, part{"quorum gap", measureGaps("quorum gap", quorumFaults())}),
		quorum(
			"etcd with its default timers",
			lab.Options{Embedded: defaultEtcdTimers},
			part{"quorum defaults", measureGaps("quorum defaults", etcdFaults())},
		),
		quorum("embedded etcd behind proxies", lab.Options{Proxy: true}, part{"quorum quiet", measureQuiet}),
	}
}

// isWanted reports whether the user asked for any table of the round.
func (r round) isWanted(s settings) bool {
	if s.durability != "" && s.durability != r.options.Durability {
		return false
	}
	for _, p := range r.parts {
		if s.isWanted(p.name) {
			return true
		}
	}
	return false
}

// run creates the cluster, measures the tables, and removes the cluster.
func (r round) run(ctx context.Context, s settings) (err error) {
	options := r.options
	options.Bin, options.PGBin, options.TTL, options.Netns = s.bin, s.pgBin, s.ttl, lab.CheckNamespaceSupport() == nil
	if s.logs != "" {
		options.Dir, options.Keep = filepath.Join(s.logs, strings.ReplaceAll(r.parts[0].name, " ", "-")), true
	}
	c, err := lab.New(options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	up, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if err := c.BringUp(up); err != nil {
		return err
	}
	r.printIntroduction(s)
	for _, p := range r.parts {
		if s.isWanted(p.name) {
			if err := p.measure(ctx, s, c); err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
		}
	}
	return nil
}

func (r round) printIntroduction(s settings) {
	hosts := "loopback addresses (connections of a killed host are reset)"
	if lab.CheckNamespaceSupport() == nil {
		hosts = "network namespaces"
	}
	fmt.Fprintf(s.out, "PostgreSQL %s, %s, ttl %s, three nodes with %s in %s on one machine.\n\n",
		filepath.Base(filepath.Dir(s.pgBin)), r.options.Durability, s.ttl, r.title, hosts)
}
