// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Cohort is the record in the DCS that says which members keep the acknowledged commits: the leader
// of the epoch and K of the others.
type Cohort struct {
	Epoch   uint64
	Members []string
	K       int
}

func (c Cohort) String() string {
	return fmt.Sprintf("%d of (%s) in epoch %d", c.K, strings.Join(c.Members, " "), c.Epoch)
}

// syncStandbyNames returns the value that synchronous_standby_names must have on the leader.
func (c Cohort) syncStandbyNames(leader string) string {
	if c.K == 0 {
		return ""
	}
	others := slices.DeleteFunc(slices.Clone(c.Members), func(n string) bool { return n == leader })
	return fmt.Sprintf(`ANY %d ("%s")`, c.K, strings.Join(others, `", "`))
}

// ReadCohort reads the present cohort from the DCS.
func (c *Cluster) ReadCohort(ctx context.Context) (cohort Cohort, err error) {
	err = c.ReadRecord(ctx, "cohort", &cohort)
	return cohort, err
}

// ReadEpoch reads the number of the present leadership from the DCS.
func (c *Cluster) ReadEpoch(ctx context.Context) (uint64, error) {
	var record struct{ Epoch uint64 }
	err := c.ReadRecord(ctx, "epoch", &record)
	return record.Epoch, err
}

// WaitCohort waits until the cohort consists of these nodes, with this k. Each of the nodes must
// have a vote, and the primary's PostgreSQL must wait for exactly this cohort. No nodes mean
// asynchronous durability.
func (c *Cluster) WaitCohort(ctx context.Context, k int, nodes ...*Node) error {
	want := make([]string, 0, len(nodes))
	for _, n := range nodes {
		want = append(want, n.Name)
	}
	slices.Sort(want)
	return c.pollUntilOK(ctx, fmt.Sprintf("wait for a cohort of %q with %d", want, k), func(ctx context.Context) error {
		return c.checkCohort(ctx, want, k)
	})
}

// checkCohort returns an error that says which condition of WaitCohort is not met yet.
func (c *Cluster) checkCohort(ctx context.Context, members []string, k int) error {
	cohort, err := c.ReadCohort(ctx)
	if err != nil {
		return err
	}
	epoch, err := c.ReadEpoch(ctx)
	if err != nil {
		return err
	}
	if cohort.Epoch != epoch || cohort.K != k || !slices.Equal(cohort.Members, members) {
		return fmt.Errorf("the cohort is %s, the epoch %d", cohort, epoch)
	}
	for _, name := range members {
		if err := c.checkVote(ctx, name); err != nil {
			return err
		}
	}
	primary, err := c.Primary(ctx)
	if err != nil {
		return err
	}
	set, err := primary.readSetting(ctx, "synchronous_standby_names")
	if err != nil {
		return err
	}
	if want := cohort.syncStandbyNames(primary.Name); set != want {
		return fmt.Errorf("%s waits for %q, the cohort asks for %q", primary.Name, set, want)
	}
	return nil
}

// checkVote returns an error if the member has no vote yet. A member that was rewound or copied may
// lack commits that it once acknowledged.
func (c *Cluster) checkVote(ctx context.Context, name string) error {
	var member struct{ Lacking bool }
	if err := c.ReadRecord(ctx, "members/"+name, &member); err != nil {
		return err
	}
	if member.Lacking {
		return fmt.Errorf("%s may lack acknowledged commits", name)
	}
	return nil
}

func (n *Node) readSetting(ctx context.Context, name string) (value string, err error) {
	conn, err := n.ConnectSuperuser(ctx)
	if err != nil {
		return "", err
	}
	defer conn.Close(ctx)
	err = conn.QueryRow(ctx, "select current_setting($1)", name).Scan(&value)
	return value, err
}
