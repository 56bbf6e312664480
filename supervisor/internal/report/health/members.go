// SPDX-License-Identifier: Apache-2.0

package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// findInMembers returns what is wrong with each member and with its host.
func (c assessment) findInMembers() []Finding {
	var out []Finding
	self := cluster.Member{Name: c.Name}
	for _, m := range c.members() {
		if f, found := c.findInMember(m); found {
			out = append(out, f)
		}
		if m.Name == c.Name {
			self = m
		} else if !c.isSilent(m.Name) {
			out = append(out, c.findInHost(m, m.Warnings)...)
		}
		if len(m.PendingRestart) > 0 && !c.isSilent(m.Name) {
			settings := phrase.Join(m.PendingRestart, "and")
			out = append(out, Finding{
				Code: RestartPending, Member: m.Name, Sentence: fmt.Sprintf("%s needs a restart for %s", m.Name, settings),
				Advice:  fmt.Sprintf("Restart PostgreSQL of %s: this applies %s.", m.Name, settings),
				Command: "pgvigil restart --pending", Operation: string(cluster.Restart), Page: "operate.md#restarting-postgresql",
			})
		}
	}
	return append(out, c.findInHost(self, c.Warnings)...) // these warnings are newer than the record
}

// findInMember returns why a member does not do its part. findInPrimary covers most of the leader.
func (c assessment) findInMember(m cluster.Member) (Finding, bool) {
	f := Finding{Member: m.Name}
	mustStream := c.leader != "" && m.Name != c.leader
	streams := m.Status == cluster.StatusRunning && m.Role == cluster.RoleStandby && m.Streaming && !c.IsForeign(m)
	switch {
	case c.isSilent(m.Name):
		f.Code, f.Sentence = MemberSilent, m.Name+" is silent"
		f.Advice = fmt.Sprintf("Start the host of %[1]s, and pgvigil on it. If %[1]s will not come back, forget it.", m.Name)
		f.Command, f.Operation, f.Page = "pgvigil forget "+m.Name, string(operation.Forget), "members.md#removing-a-host"
	case mustStream && !streams && m.Job != "":
		f.Code, f.Sentence = MemberBusy, fmt.Sprintf("%s does not stream while pgvigil works on it (%s)", m.Name, m.Job)
		f.Advice = fmt.Sprintf("Wait: pgvigil is working on %s.", m.Name)
	case mustStream && !streams:
		f.Code, f.Sentence = MemberNotStreaming, m.Name+" "+c.whyNotStreaming(m)
		f.Advice = strings.TrimSpace(fmt.Sprintf("Find out why %s does not stream from the leader. %s", m.Name, m.Message))
		f.Command, f.Page = "pgvigil why --member "+m.Name, "troubleshoot.md#a-member-is-not-a-streaming-standby"
	case mustStream && m.MayLackWAL && len(c.Cohort().Members) > 0:
		f.Code, f.Sentence = MemberCatchingUp, m.Name+" is catching up"
		f.Advice = fmt.Sprintf("Wait until %s has all acknowledged commits.", m.Name)
	case m.CannotServe.Exists() && m.Name != c.leader:
		f.Code, f.Sentence, f.Advice = MemberCannotServe, cannotServe(m), "Find out why "+cannotServe(m)+"."
	case m.Closed && m.Status == cluster.StatusRunning:
		f.Code, f.Sentence = MemberCannotServe, "PostgreSQL of "+m.Name+" accepts no connections of pgvigil"
		f.Advice = strings.TrimSpace(fmt.Sprintf("Let pgvigil connect to PostgreSQL of %s. %s", m.Name, m.Message))
	}
	return f, f.Code != ""
}

func (c assessment) whyNotStreaming(m cluster.Member) string {
	switch {
	case c.IsForeign(m):
		return "has the data of another cluster"
	case m.Status != cluster.StatusRunning:
		return "is " + describeStatus(m)
	case m.Role == cluster.RolePrimary:
		return "last reported a primary, but does not lead"
	}
	return "is running, but does not stream"
}

func (c assessment) findInHost(m cluster.Member, reported []string) []Finding {
	var out []Finding
	for _, text := range HostWarnings(c.Snapshot, m, reported) {
		if strings.HasPrefix(text, cannotServePrefix) && m.CannotServe.Exists() {
			continue
		}
		text = m.Name + ": " + text
		out = append(out, Finding{
			Code: HostWarning, Member: m.Name, Sentence: trimPeriod(text), Advice: text, Page: "runbooks.md#pgvigilhostwarning",
		})
	}
	return out
}

// HostWarnings returns the warnings that a member reported about its host. If other members cannot
// reach its REST interface, it adds a warning about that.
func HostWarnings(s *status.Snapshot, m cluster.Member, reported []string) []string {
	if s.View == nil || m.API == "" || slices.Contains(s.Stale, m.Name) {
		return reported
	}
	var from []string
	for _, x := range s.View.Members {
		if !slices.Contains(s.Stale, x.Value.Name) && slices.Contains(x.Value.Unreached, m.Name) {
			from = append(from, x.Value.Name)
		}
	}
	if len(from) == 0 {
		return reported
	}
	return append(slices.Clone(reported), fmt.Sprintf(
		"answers no health checks at %s from %s; HAProxy there sends no clients to %s (open this TCP port in the firewalls)",
		m.API, strings.Join(from, ", "), m.Name,
	))
}
