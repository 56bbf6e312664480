// SPDX-License-Identifier: Apache-2.0

package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// Answer is the answer to a question about the cluster, in whole sentences.
type Answer struct {
	Severity Severity
	Text     string
}

// Leader returns the member whose leadership is in force. It is empty if none is known.
func (r Report) Leader() string {
	if r.Has(PrimaryUnknown) {
		return ""
	}
	return r.cluster.leader
}

// Redundancy says whether everything is redundant right now.
func (r Report) Redundancy() Answer {
	c := r.cluster
	switch {
	case r.Has(NoLeader):
		return Answer{Critical, "No. Nobody leads."}
	case r.Outdated || r.Has(PrimaryUnknown):
		return Answer{r.Severity, "That is not known."}
	case c.isAlone():
		return Answer{Notice, "No. The cluster has only one member."}
	}
	var problems []string
	for _, f := range r.With(DCSServerDown, PluginFails, MemberSilent, MemberNotStreaming, MemberBusy, MemberCatchingUp,
		MemberCannotServe, PrimaryDown, PrimaryCannotServe, NoRoute) {
		problems = append(problems, f.Sentence)
	}
	e := c.election("")
	who := phrase.Join(e.candidates, "or")
	switch {
	case c.isPaused():
		return Answer{Warning, fmt.Sprintf("No. No member would replace %s: the cluster is paused.", c.leader)}
	case e.obstacle != "":
		return Answer{Warning, fmt.Sprintf("No. No standby is ready to replace %s: %s.", c.leader, e.obstacle)}
	case len(problems) > 0:
		return Answer{Warning, fmt.Sprintf(
			"Not everything: %s. %s could still replace %s%s.", phrase.Join(problems, "and"), who, c.leader, e.proviso(),
		)}
	case e.dcs != kept:
		return Answer{Notice, fmt.Sprintf("All standbys stream. %s could replace %s%s.", who, c.leader, e.proviso())}
	}
	return Answer{OK, fmt.Sprintf("Yes. All standbys stream, and %s could replace %s.", who, c.leader)}
}

// Loss says what would happen if the host of a member died now.
func (r Report) Loss(member string) Answer {
	switch c := r.cluster; {
	case r.Has(NoLeader):
		return Answer{Critical, "Nobody leads now, and one host less makes an election harder."}
	case r.Outdated || r.Has(PrimaryUnknown):
		return Answer{r.Severity, "That is not known."}
	case member == c.leader:
		return c.lossOfLeader()
	case c.isSilent(member):
		return Answer{Warning, "Its supervisor is silent. The host may be down already."}
	case r.Severity == Critical:
		return Answer{Critical, "The cluster would have one host less for its repair."}
	default:
		return c.lossOfStandby(member)
	}
}

func (c assessment) lossOfLeader() Answer {
	e := c.election("")
	out := Answer{Severity: OK}
	if e.dcs != kept {
		out.Severity = Notice
	}
	who := phrase.Join(e.candidates, "or")
	switch {
	case c.isPaused():
		return Answer{Critical, "Writes would stop. Nobody would take over while the cluster is paused."}
	case c.isAlone():
		return Answer{Critical, "Writes would stop until the host is back, because there is no other member."}
	case e.obstacle != "":
		return Answer{Critical, "Writes would stop, and no standby is ready to take over: " + e.obstacle + "."}
	case len(c.Cohort().Members) > 0:
		out.Text = fmt.Sprintf("%s would take over within seconds%s. No acknowledged commit would be lost.", who, e.proviso())
	default:
		out.Text = fmt.Sprintf("%s would take over when the lease has run out, after about %g s%s. "+
			"Commits that no standby has received by then would be lost.", who, time.Duration(c.TTL).Seconds(), e.proviso())
	}
	return out
}

func (c assessment) lossOfStandby(name string) Answer {
	switch c.majorityWithout(name) {
	case lost:
		return Answer{Warning, "The DCS would lose its majority. Then no member could take over, and writes may stop."}
	case uncertain:
		return Answer{Notice, "It is not certain that the DCS would keep its majority. Without it, writes may stop."}
	}
	text := "The primary would go on."
	others := slices.DeleteFunc(c.members(), func(m cluster.Member) bool { return m.Name == name || !c.canVote(m) })
	if slices.Contains(c.Cohort().Members, name) && len(others) < c.Cohort().K {
		text = "Commits would hang for a moment, and with min_sync until a standby is back."
	}
	switch e := c.election(name); {
	case e.obstacle == "":
		return Answer{OK, fmt.Sprintf("%s %s could still replace %s%s.", text, phrase.Join(e.candidates, "or"), c.leader, e.proviso())}
	case e.onlyDCS: // this is normal with three hosts
		return Answer{OK, fmt.Sprintf("%s After that, the DCS would not outlive the host of %s.", text, c.leader)}
	}
	return Answer{Warning, fmt.Sprintf("%s After that, no member could replace %s.", text, c.leader)}
}
