// SPDX-License-Identifier: Apache-2.0

package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// findInPrimary returns why clients cannot write to the primary, or why that is not known.
func (c assessment) findInPrimary() []Finding {
	if why := c.whyPrimaryUnknown(); why != "" {
		return []Finding{{
			Code: PrimaryUnknown, Sentence: "it is not known whether there is a primary: " + why,
			Advice:  fmt.Sprintf("Ask another member whether there is a primary: %s.", why),
			Command: "pgvigil why", Page: "runbooks.md#pgvigilnoprimary",
		}}
	}
	if c.leader == "" {
		return []Finding{{
			Code: NoLeader, Sentence: "nobody leads",
			Advice:  fmt.Sprintf("Find out why nobody leads. %s says: %s", c.Name, c.Reason.Sentence),
			Command: "pgvigil why", Page: "troubleshoot.md#nobody-leads",
		}}
	}
	for _, m := range c.reportsOfLeader() {
		if f, found := findInLeader(m); found {
			return []Finding{f}
		}
	}
	if need, have := c.Cohort().K, c.acknowledgingStandbys(); have < need {
		return []Finding{{
			Code: CommitsWait, Member: c.leader,
			Sentence: fmt.Sprintf("commits on %s wait for standbys: a commit needs %d, and %d stream", c.leader, need, have),
			Advice:   "Start the standbys that commits wait for.", Page: "troubleshoot.md#commits-hang",
		}}
	}
	return nil
}

// whyPrimaryUnknown returns why this member cannot tell whether there is a primary. It is empty if
// the member can.
func (c assessment) whyPrimaryUnknown() string {
	streams := func(m cluster.Member) bool { return m.Streaming && !c.isSilent(m.Name) }
	switch {
	case c.View == nil:
		return c.Name + " has not reached the DCS since it started"
	case c.now.Sub(c.At) > c.TTL:
		return "the supervisor of " + c.Name + " hangs"
	case !c.current && c.leader == "":
		return "the DCS does not answer " + c.Name
	case c.current && c.leader != c.Name && c.isSilent(c.leader) && !slices.ContainsFunc(c.members(), streams):
		return "the leader " + c.leader + " is silent, and no standby streams from it"
	}
	return ""
}

// reportsOfLeader returns what is known about PostgreSQL of the leader. On the leader, the report
// of the plugin is newer than the record.
func (c assessment) reportsOfLeader() []cluster.Member {
	var out []cluster.Member
	if p := c.Postgres; p != nil && c.leader == c.Name {
		out = append(out, cluster.Member{
			Name: c.Name, Status: p.Status, Role: p.Role, Message: p.Message, Stalled: p.Stalled, CannotServe: c.CannotServe,
		})
	}
	if m := c.View.Member(c.leader); c.current && m.Exists() {
		out = append(out, m.Value)
	}
	return out
}

func findInLeader(m cluster.Member) (Finding, bool) {
	f := Finding{
		Code: PrimaryDown, Member: m.Name, Command: "pgvigil why --member " + m.Name,
		Page: "troubleshoot.md#the-primary-was-stopped",
	}
	switch {
	case m.Status != cluster.StatusRunning:
		f.Sentence = fmt.Sprintf("PostgreSQL of %s is %s", m.Name, describeStatus(m))
	case m.Role != cluster.RolePrimary:
		f.Sentence = fmt.Sprintf("PostgreSQL of %s is not open for writes", m.Name)
	case m.Stalled:
		f.Code, f.Page = PrimaryCannotServe, "runbooks.md#pgvigilnoprimary"
		f.Sentence = fmt.Sprintf("PostgreSQL of %s waits for its disk", m.Name)
	case m.CannotServe.Exists():
		f.Code, f.Page = PrimaryCannotServe, "runbooks.md#pgvigilnoprimary"
		f.Sentence = cannotServe(m)
	default:
		return f, false
	}
	f.Advice = strings.TrimSpace(fmt.Sprintf("Find out why %s. %s", f.Sentence, m.Message))
	return f, true
}

func cannotServe(m cluster.Member) string {
	return m.Name + " " + cannotServePrefix + trimPeriod(m.CannotServe.Detail)
}

// cannotServePrefix begins the warning in which a member repeats its defect for earlier releases.
const cannotServePrefix = "cannot serve: "

func describeStatus(m cluster.Member) string { return cmp.Or(string(m.Status), "in an unknown state") }

// acknowledgingStandbys returns how many standbys of the cohort may acknowledge commits. A standby
// counts unless its current record says that it does not stream. The leader also sees its senders,
// so it need not trust the old record of a silent member.
func (c assessment) acknowledgingStandbys() int {
	seesSenders := c.leader == c.Name && c.Postgres != nil && !c.Postgres.Closed
	n := 0
	for _, name := range c.Cohort().Members {
		m := c.View.Member(name).Value
		acknowledges := !c.current || m.Streaming || m.Closed
		if seesSenders {
			sends := func(s core.Sender) bool { return s.Member == name && s.State == "streaming" }
			acknowledges = slices.ContainsFunc(c.Postgres.Senders, sends) || c.current && m.Streaming && !c.isSilent(name)
		}
		if acknowledges && name != c.leader {
			n++
		}
	}
	return n
}
