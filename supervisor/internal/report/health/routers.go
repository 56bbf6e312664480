// SPDX-License-Identifier: Apache-2.0

package health

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// findInRouters returns the routers of other hosts that do not work, and the routers that pass
// clients on no host.
func (c assessment) findInRouters() []Finding {
	var out []Finding
	var names []string
	for _, m := range c.members() {
		for _, r := range c.routersOf(m) {
			if r.Problem != "" && m.Name != c.Name && !c.isSilent(m.Name) {
				out = append(out, failingPlugin("plugin "+r.Name, r.Name, m.Name, r.Problem))
			}
			if !slices.Contains(names, r.Name) {
				names = append(names, r.Name)
			}
		}
	}
	for _, name := range names {
		if hosts := c.blockedEverywhere(name); len(hosts) > 0 && c.leader != "" {
			out = append(out, Finding{
				Code: NoRoute, Sentence: fmt.Sprintf("%s passes no clients on %s", name, phrase.Join(hosts, "or")),
				Advice:  fmt.Sprintf("Find out why %s passes clients on no host.", name),
				Command: "pgvigil doctor", Page: "runbooks.md#pgvigilnoroute",
			})
		}
	}
	if holders := c.addressHolders(); len(holders) > 1 {
		out = append(out, Finding{
			Code: NoRoute, Sentence: phrase.Join(holders, "and") + " have the virtual address at the same time",
			Advice:  "Let VRRP (IP protocol 112) pass between the hosts, and compare their keepalived.conf.",
			Command: "pgvigil render firewalld", Page: "runbooks.md#pgvigilnoroute",
		})
	}
	return out
}

// addressHolders returns the live members that have had the virtual address for some time.
func (c assessment) addressHolders() (holders []string) {
	for _, m := range c.members() {
		holds := slices.ContainsFunc(c.routersOf(m), func(r cluster.RouterReport) bool { return r.Name == "keepalived" && r.Passing })
		if holds && (m.Name == c.Name || !c.isSilent(m.Name)) {
			holders = append(holders, m.Name)
		}
	}
	return holders
}

func (c assessment) routersOf(m cluster.Member) []cluster.RouterReport {
	if m.Name == c.Name {
		return status.RouterReports(c.Plugins)
	}
	return m.Routers
}

// blockedEverywhere returns the members that have a router, if it passes clients on none of them. A
// member of an earlier release does not tell, and the router of a silent member may still work.
func (c assessment) blockedEverywhere(router string) []string {
	var hosts []string
	for _, m := range c.members() {
		reports := c.routersOf(m)
		i := slices.IndexFunc(reports, func(r cluster.RouterReport) bool { return r.Name == router })
		switch {
		case reports == nil, i >= 0 && !reports[i].Blocked:
			return nil
		case i >= 0:
			hosts = append(hosts, m.Name)
		}
	}
	return hosts
}
