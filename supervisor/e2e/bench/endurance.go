// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// playMixed plays the faults in a random order, each about as often as the others.
func playMixed(ctx context.Context, s settings, st stack, faults []int) error {
	faults = slices.DeleteFunc(faults, func(i int) bool { return stackFaults(nil)[i].name == "nothing" })
	if len(faults) == 0 {
		return errors.New("-mixed needs a fault")
	}
	seed := cmp.Or(s.seed, 1+rand.Uint64N(1e9))
	fmt.Fprintf(s.out, "- seed %d\n", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	var order []int
	for len(order) < s.mixed {
		for _, i := range random.Perm(len(faults)) {
			order = append(order, faults[i])
		}
	}
	return playInARow(ctx, s, st, order[:s.mixed], false)
}

func playSwitchovers(ctx context.Context, s settings, st stack) error {
	switchover, err := findStackFaults("switchover")
	if err != nil {
		return err
	}
	return playInARow(ctx, s, st, slices.Repeat(switchover, s.switchovers), true)
}

// playInARow plays faults on one deployment, with the same applications from beginning to end. It
// goes on after a finding, and returns all findings as its error.
func playInARow(ctx context.Context, s settings, st stack, order []int, planned bool) error {
	all := make([]series, len(stackFaults(nil)))
	var findings []error
	l, err := s.withArena(ctx, st, "row", func(a *arena) error {
		for number, i := range order {
			f := stackFaults(a.Deployment)[i]
			title := fmt.Sprintf("fault %d of %d, %s", number+1, len(order), f.name)
			o, err := a.play(ctx, f)
			if err != nil {
				return fmt.Errorf("%s: %w", title, err)
			}
			fmt.Fprintf(os.Stderr, "%s: %s\n", title, o)
			all[i] = series{fault: f.fault, stack: st, outcomes: append(all[i].outcomes, o)}
			for _, r := range slices.Concat(o.before, o.during, o.afterwards) {
				if isFinding(r, planned) {
					findings = append(findings, fmt.Errorf("%s: %s", title, r))
				}
			}
		}
		return nil
	})
	s.printClientsTable(slices.DeleteFunc(all, func(one series) bool { return len(one.outcomes) == 0 }))
	if l != (losses{}) {
		findings = append(findings, fmt.Errorf("%d acknowledged writes lost, %d acknowledged by a replaced primary",
			l.lost+l.lostOnHost, l.staleAcks))
	}
	if err := errors.Join(append(findings, err)...); err != nil {
		return err
	}
	fmt.Fprintf(s.out, "\nNo finding in %d faults, and no acknowledged write lost.\n", len(order))
	return nil
}

// isFinding reports whether a result breaks a promise. Clients with a host list and no timeouts get
// no promise but that they leave no session behind.
func isFinding(r apps.Result, planned bool) bool {
	pooled := r.Target == deployment.PooledTarget().Name
	atAddress := pooled || r.Target == deployment.WriteTarget().Name
	return len(r.Orphans) > 0 || atAddress && (len(r.Hung) > 0 || r.FalseGreen) ||
		planned && pooled && r.FailedStatements+r.FailedConnects > 0
}
