// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// The answers about clients, and about the way on which they reach the primary.

func (i *Interview) proposeClients() string {
	network, known := i.Host.networkOf(i.Plan.Address)
	if !known {
		return ""
	}
	return network.String()
}

func (i *Interview) takeClients(s string) error {
	i.Plan.Clients = nil
	for _, text := range splitList(s) {
		network, err := config.ParseNetwork(text)
		if err != nil {
			return fmt.Errorf("%w: write networks like 10.0.0.0/24, separated by commas", err)
		}
		i.Plan.Clients = append(i.Plan.Clients, network)
	}
	if i.Plan.Clients == nil {
		return errors.New("must name at least one network")
	}
	return nil
}

func (i *Interview) proposeRouters() string {
	switch {
	case i.Plan.VIP.IsValid() && !slices.Contains(i.Host.Routers, Keepalived):
		return strings.Join(append(slices.Clone(i.Host.Routers), Keepalived), ",")
	case i.In == nil && !i.Plan.VIP.IsValid():
		return none
	}
	return strings.Join(i.Host.Routers, ",")
}

func (i *Interview) takeRouters(s string) error {
	i.Plan.Routers = nil
	if s == none {
		return nil
	}
	for _, router := range splitList(s) {
		if err := checkOneOf(router, append(slices.Clone(routers), none)...); err != nil {
			return err
		}
		elsewhere := i.OtherHost || router == Keepalived && i.Answers["vip-members"] != "" // --apply checks it if it is needed
		if !elsewhere && !slices.Contains(i.Host.Routers, router) {
			return fmt.Errorf("%s is not installed on this host: install it, or leave it out", router)
		}
		i.Plan.Routers = append(i.Plan.Routers, router)
	}
	return nil
}

func (i *Interview) takeVIP(s string) (err error) {
	if i.Plan.VIP, err = netip.ParseAddr(s); err != nil {
		return errors.New("must be an IP address without a prefix length, such as 10.0.0.100")
	}
	return nil
}

func (i *Interview) takeVIPMembers(s string) error {
	if i.Plan.VIPMembers = slices.Compact(slices.Sorted(slices.Values(splitList(s)))); len(i.Plan.VIPMembers) == 0 {
		return errors.New("must name at least one member")
	}
	return nil
}

// spansNetworks reports whether a member is outside the network of this host's address.
func (i *Interview) spansNetworks() bool {
	own, known := i.Host.networkOf(i.Plan.Address)
	return known && slices.ContainsFunc(i.Plan.Names(), func(name string) bool { return !own.Contains(i.Plan.Members[name]) })
}

// checkVIP checks whether the answers about the virtual address fit the members and the routers.
func (p *Plan) checkVIP() error {
	if p.VIP.IsValid() && !p.Has(Keepalived) {
		return failure.Usage.Errorf("--vip %s: Keepalived holds the virtual address, but --routers does not contain keepalived", p.VIP)
	}
	for _, name := range p.Names() {
		if p.Members[name] == p.VIP {
			return failure.Usage.Errorf("--vip %s is the address of %s. The virtual address must be one that no host has", p.VIP, name)
		}
	}
	for _, name := range p.VIPMembers {
		if _, listed := p.Members[name]; !listed {
			return failure.Usage.Errorf("--vip-members: %s is not in --members", name)
		}
	}
	switch {
	case len(p.VIPMembers) > 0 && (!p.Has(Keepalived) || !p.Apply):
		return failure.Usage.Errorf("--vip-members needs --vip and --apply")
	case len(p.VIPMembers) > 0 && len(p.VIPMembers) < len(p.Members) && !p.Has(HAProxy):
		return failure.Usage.Errorf("--vip-members: without HAProxy, the virtual address must be able to follow the primary to every host")
	}
	return nil
}
