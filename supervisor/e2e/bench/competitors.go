// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// stack is a whole deployment with one virtual address. It is compared with other deployments.
type stack struct {
	name, description string
	runs              int
	// renewalInterval is the time between two renewals of the leadership. A fault happens at a
	// random moment in between.
	renewalInterval time.Duration
	options         lab.Options
	isPatroni       bool
	deploy          func(*lab.Cluster) (*deployment.Deployment, error)
}

const (
	// defaultTTL is the TTL of a configuration that does not set one.
	defaultTTL = 30 * time.Second
	// setupTTL is the TTL that pgvigil setup writes for the embedded etcd.
	setupTTL = 5 * time.Second
	// setupSuspicion is the line that pgvigil setup writes for quorum durability.
	setupSuspicion = "  suspect_after = \"400ms\"\n"
)

// stackOptions returns what all deployments share. PostgreSQL has the settings that it has after
// pgvigil setup.
func (s settings) stackOptions() lab.Options {
	return lab.Options{
		Bin: s.bin, PGBin: s.pgBin, Netns: true, Durability: cmp.Or(s.durability, "quorum"),
		Parameters: map[string]string{"max_connections": "200", "shared_buffers": "128MB"},
	}
}

// selectStacks returns the deployments that the user asked for.
func (s settings) selectStacks() (stacks []stack, err error) {
	for name := range strings.SplitSeq(s.comparedStacks, ",") {
		switch name {
		case "pgvigil":
			own := s.ownStack(name, cmp.Or(s.ttl, setupTTL))
			if own.options.Durability == "quorum" {
				own.options.Cluster = setupSuspicion
			}
			stacks = append(stacks, own)
		case "defaults":
			stacks = append(stacks, s.ownStack(name, defaultTTL))
		case "guide":
			stacks = append(stacks, s.patroniStack(name, s.guideRuns, deployment.RecommendedPace()))
		case "tightest":
			stacks = append(stacks, s.patroniStack(name, s.tightestRuns, deployment.TightestPace()))
		default:
			return nil, fmt.Errorf("-peers: %q is none of pgvigil, defaults, guide, tightest", name)
		}
		if (name == "guide" || name == "tightest") && s.patroni == "" {
			return nil, fmt.Errorf(
				"-peers %s needs -patroni (second line of contrib/lab/postgres17.sh --patroni)",
				name,
			)
		}
	}
	return stacks, nil
}

func (s settings) ownStack(name string, ttl time.Duration) stack {
	options := s.stackOptions()
	options.TTL, options.CertificateLifetime = ttl, authority.DefaultLifetime
	text := fmt.Sprintf("%s durability, ttl %s, TLS, embedded etcd, plugins for HAProxy, Keepalived and PgBouncer",
		options.Durability, ttl)
	return stack{
		name: name, description: text, runs: cmp.Or(s.runs, 10),
		renewalInterval: ttl / 3, options: options, deploy: deployment.DeployPgvigil,
	}
}

func (s settings) patroniStack(name string, n int, pace deployment.Pace) stack {
	deploy := func(c *lab.Cluster) (*deployment.Deployment, error) {
		return deployment.DeployPatroni(c, s.patroni, pace)
	}
	return stack{
		name: name, description: pace.String() + "; no TLS", runs: n, isPatroni: true,
		renewalInterval: time.Duration(pace.LoopWait) * time.Second, options: s.stackOptions(), deploy: deploy,
	}
}

// printVersions prints the versions of the programs and the speed of this machine.
func (s settings) printVersions(ctx context.Context) {
	commands := [][]string{{filepath.Join(s.pgBin, "postgres"), "-V"}, {"haproxy", "-v"}, {"keepalived", "-v"}, {"pgbouncer", "-V"}}
	if s.patroni != "" {
		commands = append(
			commands,
			[]string{s.patroni, "--version"},
			[]string{deployment.BundledEtcd(s.patroni), "--version"},
		)
	}
	for _, words := range commands {
		text, err := exec.CommandContext(ctx, words[0], words[1:]...).CombinedOutput()
		line, _, _ := strings.Cut(string(text), "\n")
		if err != nil {
			line = filepath.Base(words[0]) + ": " + err.Error()
		}
		fmt.Fprintln(s.out, "- "+line)
	}
	fmt.Fprintf(s.out, "- %s\n", machineSpeed())
}
