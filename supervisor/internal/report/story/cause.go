// SPDX-License-Identifier: Apache-2.0

package story

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
)

// title says what happened, and why.
func (c *change) title() string {
	leader, former := c.leader.Leader, c.former.Leader
	title := fmt.Sprintf("%s replaced %s", leader, former)
	switch former {
	case "":
		title = leader + " became the leader"
		if c.leader.Cause == cluster.CauseFirst && newEpochBecause[c.leader.Rule] == "" {
			return leader + " became the first leader of the cluster"
		}
	case leader:
		title = leader + " became the leader again"
	}
	if why := c.why(cmp.Or(former, "the last leader")); why != "" {
		title += ", because " + why
	}
	return title
}

// why returns why the former leader was replaced. It is empty if nobody knows that.
func (c *change) why(former string) string {
	if why := newEpochBecause[c.leader.Rule]; why != "" {
		return why
	}
	switch c.causeOfEnd() {
	case cluster.CauseSwitchover, cluster.CauseFailover:
		who := "an operator"
		if e := c.find("", events.HandoverRequested); e != nil {
			who = cmp.Or(e.Detail, who)
		}
		return fmt.Sprintf("%s asked for a %s", who, map[cluster.Cause]string{
			cluster.CauseSwitchover: "switchover", cluster.CauseFailover: "failover",
		}[c.leader.Cause])
	case cluster.CauseRestart:
		return fmt.Sprintf("PostgreSQL on %s was restarted", former)
	case cluster.CauseCrash:
		return fmt.Sprintf(c.howPostgresEnded(), former)
	case cluster.CauseShutdown:
		return fmt.Sprintf("%s was shut down", former)
	case cluster.CauseGaveUp:
		return fmt.Sprintf("%s gave up the leadership", former)
	case cluster.CauseLost:
		return fmt.Sprintf(c.whyLost(), former)
	}
	return ""
}

// newEpochBecause contains the reason for each rule by which a new epoch begins although
// the cause in the history says something else.
var newEpochBecause = map[cluster.RuleID]string{
	"P-012": recordsLost, "F-023": recordsLost, "M-045": recordsLost, "M-110": recordsLost,
	"P-016": "a member remembered a later epoch",
}

const recordsLost = "the DCS had lost the records of the cluster"

// causeOfEnd returns why the former leader ended. Usually that is the cause of the new leadership.
// But there may have been leaders in between that never accepted writes. The cause is then about
// the last one of them. It is empty if nobody recorded why the former leader ended.
func (c *change) causeOfEnd() cluster.Cause {
	if !c.skipsEpochs() {
		return c.leader.Cause
	}
	cause := cluster.Cause("")
	for _, e := range c.events {
		switch {
		case e.Epoch != c.former.Epoch+1:
		case e.Kind == events.GaveUp:
			return cluster.Cause(e.Detail)
		case e.Kind == events.LeaderSuspected, e.Kind == events.LeaseExpired:
			cause = cluster.CauseLost
		}
	}
	return cause
}

// skipsEpochs reports whether there were leaders between the former and the new one.
func (c *change) skipsEpochs() bool {
	return c.former.Epoch != 0 && c.leader.Epoch > c.former.Epoch+1
}

// howPostgresEnded returns how the PostgreSQL of a leader ended without its supervisor.
func (c *change) howPostgresEnded() string {
	switch e := c.find(c.former.Leader, events.PrimaryCrashed); {
	case e == nil:
		return "PostgreSQL on %s ended"
	case e.Detail == events.ShutDown:
		return "somebody shut PostgreSQL on %s down"
	}
	return "PostgreSQL on %s crashed"
}

// whyLost returns why a leader was lost. The other members only see that the leader does not
// answer. When the leader is back, its own records say more.
func (c *change) whyLost() string {
	former := c.former.Leader
	suspected := func(detail string) bool {
		return slices.ContainsFunc(c.events, func(e events.Event) bool {
			return e.Kind == events.LeaderSuspected && e.Detail == detail
		})
	}
	killed := c.find(former, events.PrimaryKilled)
	switch {
	case (suspected(events.RestartedHost) || c.reboot() != nil) && !c.troubleBeforeReboot():
		return "the host of %s was lost"
	case suspected(events.NoSupervisor):
		return "the supervisor of %s had ended"
	case suspected(events.HangingDisk):
		return "PostgreSQL on %s waited for its disk"
	case killed != nil && killed.Detail == events.KilledByDeadman:
		return "the supervisor of %s hung"
	case killed != nil && suspected(events.Silent), suspected(events.ReachesNobody):
		return "%s was cut off from the other members"
	case killed != nil, c.find(former, events.DCSLost) != nil:
		return "%s did not reach the DCS"
	case suspected(events.NoPostgres):
		return "PostgreSQL on %s had ended"
	case c.find("", events.LeaseExpired) != nil:
		return "%s did not renew its leadership"
	case len(c.events) == 0:
		return "%s was lost"
	}
	return "the host of %s did not answer any more"
}

// reboot returns the event with which the former leader recorded that its host had been restarted.
func (c *change) reboot() *events.Event {
	e := c.find(c.former.Leader, events.HostRestarted, events.CameBack)
	if e != nil && e.Kind == events.CameBack && e.Detail != events.RestartedHost {
		return nil
	}
	return e
}

// troubleBeforeReboot reports whether the former leader was in trouble before its host was
// restarted. For example, somebody restarts a host that does not reach the DCS.
func (c *change) troubleBeforeReboot() bool {
	trouble, reboot := c.find(c.former.Leader, events.DCSLost, events.PrimaryKilled), c.reboot()
	return trouble != nil && reboot != nil && trouble.At.Before(reboot.At)
}

// fateOfFormerLeader says what became of the former leader.
func (c *change) fateOfFormerLeader() string {
	former, leader := c.former.Leader, c.leader.Leader
	if former == "" || former == leader {
		return ""
	}
	follows, member := c.find(former, events.Follows), c.now.View.Member(former)
	switch {
	case follows != nil:
		at := formatTime(follows.At, time.Unix(0, c.leader.At), "15:04:05")
		return fmt.Sprintf("%s became a standby of %s at %s UTC.", former, leader, at)
	case !c.isLast:
		return ""
	case !member.Exists():
		return fmt.Sprintf("%s does not belong to the cluster any more.", former)
	case slices.Contains(c.now.Stale, former) && member.Value.Memory.Epoch >= c.leader.Epoch:
		return fmt.Sprintf("The supervisor of %s does not answer now.", former)
	case slices.Contains(c.now.Stale, former):
		return fmt.Sprintf("%s has not come back since.", former)
	case !member.Value.Streaming:
		return fmt.Sprintf("%s does not receive WAL from %s yet.", former, leader)
	}
	return fmt.Sprintf("%s is a standby of %s now.", former, leader)
}

// remark says what the reader should know in addition. It may be empty.
func (c *change) remark() string {
	switch {
	case c.isLast && !c.now.LeaderLive && c.now.At.Sub(c.now.DCSSeen) >= c.now.TTL && c.now.TTL != 0:
		return fmt.Sprintf("%s does not know who leads now, because the DCS does not answer.", c.now.Name)
	case c.isLast && !c.now.LeaderLive:
		return fmt.Sprintf("Nobody leads now: the leadership of %s has ended, too.", c.leader.Leader)
	case len(c.events) == 0:
		return "The members have no records about this change. Only the history knows it."
	}
	return ""
}
