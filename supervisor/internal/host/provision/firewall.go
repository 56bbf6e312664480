// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"context"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

const firewallUnit = "firewalld"

// addFirewall plans the services and rules of firewalld, in the zone that has this host's address.
func (p *Plan) addFirewall(ctx context.Context, s Site) {
	if s.Firewalld == nil {
		return
	}
	f := *s.Firewalld
	const dir = "/etc/firewalld/services/"
	p.addFile(file{path: dir + f.HostsName() + ".xml", content: fixed(f.HostsService()), unit: firewallUnit})
	p.addFile(file{path: dir + f.ClientsName() + ".xml", content: fixed(f.ClientsService()), unit: firewallUnit})
	command := []string{"firewall-cmd", "--permanent"}
	if zone, err := run(ctx, "firewall-cmd", "--get-zone-of-interface="+s.Interface); err == nil {
		command = append(command, "--zone="+zone)
	}
	present, err := run(ctx, append(command, "--list-all")...)
	if err != nil {
		p.refuse("%w", err)
		return
	}
	changes := firewallChanges(present, f.ClientsName(), f.Rules())
	for _, rule := range otherRules(present, f.HostsName(), f.Rules()) {
		p.Notes = append(p.Notes, "firewalld also lets in a host that is no member. If it needs no access any more, run: "+
			phrase.Command(append(command, "--remove-rich-rule="+rule)...)+" && firewall-cmd --reload")
	}
	if len(changes) == 0 && p.needOf(firewallUnit) == "" {
		return
	}
	// The rules can name a service only after a reload.
	commands := [][]string{{"firewall-cmd", "--check-config"}, {"firewall-cmd", "--reload"}}
	for _, options := range changes {
		commands = append(commands, slices.Concat(command, options))
	}
	if len(changes) > 0 {
		commands = append(commands, []string{"firewall-cmd", "--reload"})
	}
	p.addChange("open the cluster's ports in firewalld, and reload it; settings that are not permanent are lost",
		firewallUnit, reload, func(ctx context.Context) (string, error) {
			for _, c := range commands {
				if _, err := run(ctx, c...); err != nil {
					return "", err
				}
			}
			return "", clearMarks(firewallUnit)
		})
}

// firewallChanges returns the options for the calls of firewall-cmd that give a zone a service and
// rules. present is the listing of the zone.
func firewallChanges(present, service string, rules []string) (calls [][]string) {
	if !slices.Contains(strings.Fields(present), service) {
		calls = append(calls, []string{"--add-service=" + service})
	}
	var added []string // firewall-cmd takes one kind at a time
	for _, rule := range rules {
		if !strings.Contains(present, rule) {
			added = append(added, "--add-rich-rule="+rule)
		}
	}
	if added != nil {
		calls = append(calls, added)
	}
	return calls
}

// otherRules returns the further rules that open a service for one host. They stay, because the host
// may run only HAProxy or etcd.
func otherRules(present, service string, rules []string) (others []string) {
	for line := range strings.Lines(present) {
		rule := strings.TrimSpace(line)
		if !strings.Contains(rule, "/") && strings.HasSuffix(rule, ` service name="`+service+`" accept`) && !slices.Contains(rules, rule) {
			others = append(others, rule)
		}
	}
	return others
}
