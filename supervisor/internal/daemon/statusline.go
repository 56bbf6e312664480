// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// statusLine is the text that `systemctl status` shows. A change of standing or trouble is sent at
// once. A change of numbers can wait, because numbers change all the time.
type statusLine struct{ standing, numbers, trouble string }

func (l statusLine) sameExceptNumbers(o statusLine) bool {
	return l.standing == o.standing && l.trouble == o.trouble
}

// String joins the parts that are not empty.
func (l statusLine) String() string {
	return strings.Join(
		slices.DeleteFunc([]string{l.standing, l.numbers, l.trouble}, func(s string) bool { return s == "" }),
		", ",
	)
}

// healthyRules returns the rules that the status line does not mention, because they apply to a
// healthy member: an open leader, or a standby that streams.
func healthyRules() []cluster.RuleID { return []cluster.RuleID{"P-100", "S-210"} }

func newStatusLine(s *status.Snapshot) statusLine {
	return statusLine{describeStanding(s), describeNumbers(s), describeTrouble(s)}
}

// describeStanding returns the role, the epoch, and the standbys that acknowledge a leader's
// commits.
func describeStanding(s *status.Snapshot) string {
	text := describeRole(s)
	if s.View == nil {
		return text
	}
	text += fmt.Sprintf(", epoch %d", s.View.Epoch.Value.Epoch)
	if c := s.Cohort(); s.Leads() && c.K > 0 {
		others := slices.DeleteFunc(slices.Clone(c.Members), func(name string) bool { return name == s.Name })
		text += fmt.Sprintf(", any %d of %s acknowledge", c.K, strings.Join(others, " "))
	}
	if s.View.Config.Value.Paused {
		text += ", paused"
	}
	return text
}

func describeRole(s *status.Snapshot) string {
	pg := s.Postgres
	switch {
	case pg == nil:
		return "PostgreSQL not known yet"
	case s.Leads():
		return "leader"
	case pg.Status == cluster.StatusRunning && pg.Role == cluster.RolePrimary:
		return "primary, not leading"
	case pg.Status == cluster.StatusRunning && s.LeaderLive:
		return "standby of " + s.View.Leader.Value.Holder
	case pg.Status == cluster.StatusRunning:
		return "standby"
	}
	return "PostgreSQL " + string(pg.Status)
}

// describeNumbers returns the time left of a leader's lease, or the lag of a standby.
func describeNumbers(s *status.Snapshot) string {
	switch end := s.LeaderEnd(); {
	case s.Leads() && !s.Hold.Indefinite:
		return fmt.Sprintf("%.1f s of the lease left", float64(s.Hold.Deadline.Sub(s.At))/float64(cluster.Second))
	case s.Postgres != nil && s.Postgres.Status == cluster.StatusRunning && s.Postgres.Role == cluster.RoleStandby && end != 0:
		return fmt.Sprintf("lag %d kB", (max(end, s.Postgres.Replayed)-s.Postgres.Replayed+1023)/1024)
	}
	return ""
}

// describeTrouble returns what is wrong with this member: the rule that it follows, an action under
// way, plugins that are down, a required watchdog that failed, or fencing that does not work.
func describeTrouble(s *status.Snapshot) string {
	var words []string
	if !slices.Contains(healthyRules(), s.Reason.Rule) {
		words = append(words, fmt.Sprintf("%s: %s", s.Reason.Rule, strings.TrimSuffix(s.Reason.Sentence, ".")))
	}
	if s.Job != nil {
		words = append(words, fmt.Sprintf("%s under way", s.Job.Kind))
	}
	for _, p := range s.Plugins {
		if !p.Up {
			words = append(words, fmt.Sprintf("plugin %s is down", p.Name))
		}
	}
	if s.Watchdog.Failed {
		words = append(words, s.Watchdog.Message)
	}
	if s.CannotFence != "" {
		words = append(words, s.CannotFence)
	}
	return strings.Join(words, "; ")
}
