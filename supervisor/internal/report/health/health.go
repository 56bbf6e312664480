// SPDX-License-Identifier: Apache-2.0

// Package health judges the state of a cluster. The command line, the console, the metrics, the
// alerts and the notifications all show this one verdict. All functions are pure, and no sentence
// claims more than the snapshot shows.
package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Report is the verdict about one snapshot, with the answers that follow from the same facts.
type Report struct {
	Verdict
	cluster assessment
}

// Judge judges a snapshot at an instant of the same clock.
func Judge(s *status.Snapshot, now cluster.Instant) Report {
	c := assessment{Snapshot: s, now: now}
	c.current = s.View != nil && s.DCSSeen != 0 && now.Sub(s.DCSSeen) <= s.TTL
	if s.View != nil && s.LeaderLive && !s.View.Leader.Value.Released {
		c.leader = s.View.Leader.Value.Holder
	}
	if c.leader == s.Name && !s.Hold.Valid(now) {
		c.leader = ""
	}
	findings := slices.Concat(
		c.findInPrimary(), c.findInMembers(), c.findInCluster(), c.findInDCS(), c.findInPlugins(), c.findInRouters(),
	)
	return Report{newVerdict(findings, !c.current), c}
}

// assessment is a snapshot at the instant at which it is judged.
type assessment struct {
	*status.Snapshot
	now cluster.Instant
	// current says that the DCS has answered lately. Otherwise the records of the members are old.
	current bool
	// leader is the member whose leadership is in force. It is empty if there is none.
	leader string
}

// members returns the records of all members. It returns none if they are old.
func (c assessment) members() []cluster.Member {
	if !c.current {
		return nil
	}
	all := make([]cluster.Member, 0, len(c.View.Members))
	for _, m := range c.View.Members {
		all = append(all, m.Value)
	}
	return all
}

func (c assessment) isSilent(name string) bool { return slices.Contains(c.Stale, name) }

func (c assessment) isPaused() bool { return c.View != nil && c.View.Config.Value.Paused }

func (c assessment) isAlone() bool { return c.View != nil && len(c.View.Members) == 1 }

// findInCluster returns what keeps another member from replacing the leader.
func (c assessment) findInCluster() []Finding {
	var out []Finding
	switch {
	case c.View != nil && c.View.Config.Value.Dismantling:
		out = append(out, Finding{
			Code: Dismantling, Sentence: "the cluster is being dismantled",
			Advice:  "Wait until all members have left. To cancel this, resume the cluster.",
			Command: "pgvigil resume", Operation: string(operation.Resume), Page: "members.md#dismantling-a-cluster",
		})
	case c.isPaused():
		out = append(out, Finding{
			Code: Paused, Sentence: "the cluster is paused", Advice: "End the pause when your work is done.",
			Command: "pgvigil resume", Operation: string(operation.Resume), Page: "operate.md#pausing",
		})
	}
	switch {
	case c.isAlone():
		out = append(out, Finding{
			Code: SingleMember, Sentence: "the cluster has only one member",
			Advice: "Add members, so that the cluster outlives the loss of a host.", Page: "members.md",
		})
	case c.leader == "" || !c.current && c.leader != c.Name: // the others may know better
	default:
		if e := c.election(""); e.obstacle != "" {
			out = append(out, Finding{
				Code: NoReplacement, Sentence: fmt.Sprintf("no standby is ready to replace %s: %s", c.leader, e.obstacle),
				Advice: fmt.Sprintf("Make sure that a standby can replace %s: %s.", c.leader, e.obstacle),
				Page:   "runbooks.md#pgvigilnostandby",
			})
		}
	}
	return out
}

// findInPlugins returns the plugins that do not work.
func (c assessment) findInPlugins() []Finding {
	var out []Finding
	for _, p := range c.Plugins {
		if !p.Healthy && p.Kind != status.KindDCS {
			out = append(out, failingPlugin("plugin "+p.Name, p.Name, c.Name, p.Message))
		}
	}
	return out
}

func failingPlugin(subject, plugin, member, message string) Finding {
	message = cmp.Or(trimPeriod(message), "no answer")
	return Finding{
		Code: PluginFails, Member: member, Sentence: fmt.Sprintf("%s does not work for %s: %s", subject, member, message),
		Advice: fmt.Sprintf("Repair %s on %s: %s.", plugin, member, message), Page: "runbooks.md#pgvigilpluginfails",
	}
}

func trimPeriod(text string) string { return strings.TrimSuffix(strings.TrimSpace(text), ".") }
