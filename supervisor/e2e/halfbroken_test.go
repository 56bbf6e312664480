// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// TestHalfBroken breaks one part of the host that has the primary and the virtual address. The
// other parts of the host still work. The cluster uses the default TTL. Clients of the virtual
// address must wait for less time than the TTL.
func TestHalfBroken(t *testing.T) {
	t.Parallel()
	tr := &traffic{T: t}
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum", TTL: 30 * time.Second}, func(c *lab.Cluster) {
		d, err := deployment.DeployPgvigil(c)
		if err != nil {
			t.Fatal(err)
		}
		tr.Deployment = d
	})
	t.Cleanup(tr.Close)
	if err := tr.StartPrograms(); err != nil {
		t.Fatal(err)
	}
	for _, f := range []struct {
		name       string
		play, mend func(*lab.Node) error
	}{
		{"supervisor killed and not restarted", (*lab.Node).KillSupervisor, (*lab.Node).StartSupervisor},
		{"hears nobody", func(n *lab.Node) error { return n.DropTraffic(lab.Traffic{Direction: lab.Inbound}) }, (*lab.Node).HealNetwork},
		{"is heard by nobody", func(n *lab.Node) error { return n.DropTraffic(lab.Traffic{Direction: lab.Outbound}) }, (*lab.Node).HealNetwork},
	} {
		ok := t.Run(f.name, func(t *testing.T) {
			tr.T = t
			tr.movePrimaryToAddress()
			speed := usual
			speed.through = deployment.VIP
			s := beginAt(t, c, speed)
			s.do(f.play(s.primary))
			s.moved()
			s.moreAcks(50)
			gap, most := s.book.LongestGap(s.mark), machine.StretchLimit(c.TTL()/3, s.mark)
			s.Logf("clients had to wait for %s", gap)
			s.do(f.mend(s.primary))
			tr.well()
			s.end()
			if gap > most {
				t.Errorf("clients had to wait for %s, more than %s", gap, most)
			}
		})
		if !ok {
			t.Fatal("the deployment is not fit for the next fault")
		}
	}
}
