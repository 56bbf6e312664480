// SPDX-License-Identifier: Apache-2.0

package story

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
)

// loss returns whether acknowledged commits were lost, and a sentence about that. The rule by which
// the leader took over says what was certain then. The former leader may have shown more later.
func (c *change) loss() (Loss, string) {
	leader, former := c.leader.Leader, c.former.Leader
	if text := c.evidenceOfLoss(); text != "" {
		return Possible, text
	}
	switch c.decisiveRule() {
	case "R-160":
		if c.leader.Confirmed && !c.leader.WholeParent && !c.skipsEpochs() { // an earlier release skips the ballots after a crash
			return c.unknownAfterCrash()
		}
		return c.ifConfirmed("No acknowledged commit was lost.")
	case "R-260", "M-110":
		if c.leader.FromFiles {
			return Unknown, "It is not known whether commits were lost: the election relied on WAL in files, while " +
				"other members were away. Nothing was lost unless a voter's disk had lost WAL."
		}
		return c.ifConfirmed("No acknowledged commit was lost.")
	case "V-190":
		if c.leader.WholeParent || !c.leader.Confirmed {
			return c.ifConfirmed("No acknowledged commit was lost.")
		}
	case "P-012", "P-016", "F-023", "F-030":
		return Nothing, "No commit was lost, because the same primary went on."
	case "V-140", "R-115", "M-045":
		return Nothing, "The database was new, so there was nothing to lose."
	case "V-155", "V-170", "V-240", "R-130", "M-070", "F-022":
	default:
		return Unknown, "The history does not say whether commits were lost."
	}
	if c.decisiveRule() == "V-190" && (former == leader || !c.sawReturn()) {
		return c.unknownAfterCrash()
	}
	if former == "" || former == leader {
		return Possible, "Acknowledged commits may be lost."
	}
	if rewound := c.find(former, events.Rewinding); rewound != nil && rewound.Bytes > 0 {
		return Possible, fmt.Sprintf("Acknowledged commits may be lost: %s had %s of WAL that %s never received.",
			former, formatBytes(rewound.Bytes), leader)
	}
	if took := c.find(leader, events.TookOver); took != nil && took.Bytes > 0 {
		return Possible, fmt.Sprintf("Acknowledged commits may be lost: %s lacked at least %s of WAL of %s.",
			leader, formatBytes(took.Bytes), former)
	}
	if c.find(former, events.Copying) == nil && c.sawReturn() && !c.anyMemberMayHaveHadMore() {
		return c.ifConfirmed(fmt.Sprintf("No commit was lost: %s came back, and had no WAL that %s lacked.", former, leader))
	}
	return Possible, fmt.Sprintf("Acknowledged commits may be lost: nobody knows whether %s had all WAL of %s.", leader, former)
}

func (c *change) unknownAfterCrash() (Loss, string) {
	return Unknown, fmt.Sprintf("It is not known whether commits were lost: %s has all WAL that was found in the "+
		"files of %s after the crash.", c.leader.Leader, c.former.Leader)
}

// ifConfirmed returns that nothing was lost, if PostgreSQL has replayed all WAL that the leader was
// elected with. A forced takeover, an older release and an older plugin do not check this.
func (c *change) ifConfirmed(text string) (Loss, string) {
	if c.leader.Confirmed {
		return Nothing, text
	}
	return Unknown, fmt.Sprintf("It is not known whether commits were lost: PostgreSQL on %s has not confirmed "+
		"that it replayed all WAL.", c.leader.Leader)
}

// evidenceOfLoss returns a sentence if there are signs that the election was misled.
func (c *change) evidenceOfLoss() string {
	h := c.leader
	if h.Namesake > h.SwitchLSN {
		return fmt.Sprintf("Acknowledged commits may be lost: a replication client with the name of a member "+
			"acknowledged %s of WAL that %s lacks.", formatBytes(uint64(h.Namesake-h.SwitchLSN)), h.Leader)
	}
	if e := c.find("", events.KeptData); e != nil {
		return fmt.Sprintf("Acknowledged commits may be lost: %s had %s of WAL that %s lacked.",
			e.Member, formatBytes(e.Bytes), h.Leader)
	}
	i := slices.IndexFunc(c.events, func(e events.Event) bool { return e.Kind == events.Rewinding && e.Bytes > 0 })
	if h.FromFiles && i >= 0 {
		return fmt.Sprintf("Acknowledged commits may be lost: the election relied on WAL in files, and %s came back "+
			"with %s of WAL that %s lacked. Its state_dir has this WAL.", c.events[i].Member, formatBytes(c.events[i].Bytes), h.Leader)
	}
	return ""
}

// anyMemberMayHaveHadMore reports whether a member may have had WAL that the new leader lacked.
func (c *change) anyMemberMayHaveHadMore() bool {
	return slices.ContainsFunc(c.events, func(e events.Event) bool {
		return e.Kind == events.Rewinding && e.Detail != events.EndsBeforeFork
	})
}

// decisiveRule returns the rule that says whether commits may be lost. Usually the new leader took
// over by this rule. But a leader before it may have lacked WAL and never accepted writes. The rule
// is empty if nobody recorded how such a leader took over.
func (c *change) decisiveRule() cluster.RuleID {
	keepsCommits := func(r cluster.RuleID) bool { return slices.Contains([]cluster.RuleID{"R-160", "R-260", "V-190"}, r) }
	if !c.skipsEpochs() || !keepsCommits(c.leader.Rule) {
		return c.leader.Rule
	}
	for epoch := c.former.Epoch + 1; epoch < c.leader.Epoch; epoch++ {
		i := slices.IndexFunc(c.events, func(e events.Event) bool { return e.Kind == events.TookOver && e.Epoch == epoch })
		if i < 0 {
			return ""
		}
		if rule := cluster.RuleID(c.events[i].Detail); !keepsCommits(rule) {
			return rule
		}
	}
	return c.leader.Rule
}

// sawReturn reports whether the former leader recorded how it came back, from its end until it
// followed the new leader. Otherwise it may have removed WAL before it began to record.
func (c *change) sawReturn() bool {
	follows := slices.IndexFunc(c.events, func(e events.Event) bool {
		return e.Member == c.former.Leader && e.Kind == events.Follows
	})
	return follows >= 0 && slices.ContainsFunc(c.events[:follows], func(e events.Event) bool {
		return e.Member == c.former.Leader && e.Kind != events.Routed
	})
}

// formatBytes formats a number of bytes for people.
func formatBytes(n uint64) string {
	switch {
	case n < 1<<10:
		return fmt.Sprintf("%d bytes", n)
	case n < 1<<20:
		return fmt.Sprintf("%.0f kB", float64(n)/(1<<10))
	}
	return fmt.Sprintf("%.1f MB", float64(n)/(1<<20))
}
