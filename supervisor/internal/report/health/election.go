// SPDX-License-Identifier: Apache-2.0

package health

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// election is the forecast of an election after the loss of the leader's host.
type election struct {
	// candidates are the members that could win. There are none if there is an obstacle.
	candidates []string
	obstacle   string
	// dcs says whether the DCS would keep its majority.
	dcs majority
	// onlyDCS says that the DCS is the only obstacle.
	onlyDCS bool
}

// election forecasts an election. alsoLost is a member whose host is lost, too. It may be empty.
func (c assessment) election(alsoLost string) election {
	if !c.current {
		return election{obstacle: "the DCS does not answer " + c.Name}
	}
	leader := c.View.Leader.Value.Holder
	var voters, candidates, reasons []string
	for _, m := range c.members() {
		if m.Name == leader || m.Name == alsoLost {
			continue
		}
		if c.canVote(m) {
			voters = append(voters, m.Name)
		}
		switch why := c.WhyNoReplacement(m); {
		case why != "":
			reasons = append(reasons, m.Name+" "+why)
		case m.CannotServe.Exists():
			reasons = append(reasons, m.Name+" cannot serve")
		case m.CannotFence:
			reasons = append(reasons, m.Name+" cannot fence")
		case m.Witness:
			reasons = append(reasons, m.Name+" cannot replay its WAL")
		default:
			candidates = append(candidates, m.Name)
		}
	}
	ballots := len(c.Cohort().Members) - c.Cohort().K
	if alsoLost != "" {
		ballots = min(ballots, len(voters)) // the leader takes the lost member out of the cohort first
	}
	e := election{dcs: c.majorityWithout(leader, alsoLost)}
	switch {
	case len(candidates) == 0 && len(reasons) == 0:
		e.obstacle = "there is no other member"
	case len(candidates) == 0:
		e.obstacle = phrase.Join(reasons, "and")
	case len(voters) < ballots:
		e.obstacle = fmt.Sprintf("an election needs %d ballots, and only %s can vote", ballots, phrase.Join(voters, "and"))
		if len(reasons) > 0 {
			e.obstacle += " (" + phrase.Join(reasons, "and") + ")"
		}
	case e.dcs == lost:
		e.obstacle, e.onlyDCS = "the DCS would lose its majority with the host of "+leader, true
	default:
		e.candidates = candidates
	}
	return e
}

// canVote reports whether the ballot of a member can be relied on. A member may vote although it
// could not take over itself.
func (c assessment) canVote(m cluster.Member) bool {
	follows := m.Status == cluster.StatusRunning && m.Role == cluster.RoleStandby && m.Streaming && !c.IsForeign(m)
	return follows && !m.MayLackWAL && !c.isSilent(m.Name) && slices.Contains(c.Cohort().Members, m.Name)
}

// proviso returns the condition under which the candidates could take over. It is empty if they
// certainly could.
func (e election) proviso() string {
	if e.dcs == kept {
		return ""
	}
	return ", but only if the DCS keeps its majority, which is not certain"
}

// Replacements returns the members that could win an election if the host of the leader were lost
// now. It disregards a pause.
func (r Report) Replacements() []string { return r.cluster.election("").candidates }
