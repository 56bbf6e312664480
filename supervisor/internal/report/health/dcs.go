// SPDX-License-Identifier: Apache-2.0

package health

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// dcs returns the state of the plugin for the DCS.
func (c assessment) dcs() status.Plugin {
	if i := slices.IndexFunc(c.Plugins, func(p status.Plugin) bool { return p.Kind == status.KindDCS }); i >= 0 {
		return c.Plugins[i]
	}
	return status.Plugin{Healthy: true}
}

// findInDCS returns what is wrong with the DCS.
func (c assessment) findInDCS() []Finding {
	switch p := c.dcs(); {
	case !p.Healthy:
		return []Finding{failingPlugin("the DCS", p.Name, c.Name, p.Message)}
	case !c.current:
		return []Finding{{
			Code: DCSUnreachable, Member: c.Name, Sentence: c.Name + " has no current view of the DCS",
			Advice: fmt.Sprintf("Find out why %s gets no answers of the DCS.", c.Name), Command: "pgvigil doctor",
		}}
	case p.ServersAnswering < p.Servers:
		return []Finding{{
			Code: DCSServerDown, Sentence: fmt.Sprintf("only %d of %d servers of %s answer", p.ServersAnswering, p.Servers, p.Name),
			Advice: fmt.Sprintf("Repair %s: %s.", p.Name, trimPeriod(p.Message)), Page: "runbooks.md#pgvigildcsserverdown",
		}}
	}
	return nil
}

// majority says whether the DCS would keep its majority.
type majority int

const (
	uncertain majority = iota
	kept
	lost
)

// majorityWithout returns whether the DCS would keep its majority without the hosts of some
// members. Empty names do not count. It assumes that a host runs one server at most.
func (c assessment) majorityWithout(members ...string) majority {
	p := c.dcs()
	members = slices.DeleteFunc(members, func(name string) bool { return name == "" })
	if len(p.Voters) == 0 { // the endpoints may be only some of the servers, so nothing proves a loss
		return keptIf(2*(p.ServersAnswering-len(members)) > p.Servers)
	}
	var possible, answering, unplaced int
	withoutServer := slices.Clone(members)
	for _, v := range p.Voters {
		host := c.memberWith(v)
		if slices.Contains(members, host) {
			withoutServer = slices.DeleteFunc(withoutServer, func(name string) bool { return name == host })
			continue
		}
		if !v.Silent {
			possible++
		}
		if v.Answers {
			answering++
		}
		if v.Answers && host == "" {
			unplaced++
		}
	}
	if 2*possible <= len(p.Voters) {
		return lost
	}
	// A server that seems to run elsewhere may be on one of the hosts, under another name.
	return keptIf(2*(answering-min(unplaced, len(withoutServer))) > len(p.Voters))
}

func keptIf(proven bool) majority {
	if proven {
		return kept
	}
	return uncertain
}

// memberWith returns the member on whose host a server of the DCS runs: the member with the server's
// name, or else with its address. It is empty if there is none.
func (c assessment) memberWith(v dcsdata.Voter) string {
	if c.View.Member(v.Name).Exists() {
		return v.Name
	}
	for _, m := range c.View.Members {
		if slices.Contains(v.Hosts, m.Value.Host) {
			return m.Value.Name
		}
	}
	return ""
}
