// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/pgbin"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
)

// Host is what setup found on this host.
type Host struct {
	// Name is the host's name without its domain, in lower case.
	Name string
	// Addresses are the addresses of this host, with their networks.
	Addresses []Address
	// Postgres contains the installations, the newest first. If there is none, MissingPostgres says
	// why.
	Postgres        []pgbin.Installation
	MissingPostgres error
	// Routers are the routers whose programs are installed.
	Routers []string
	// SocketDir is the directory that PostgreSQL's packages created for sockets. It is empty if
	// they did not create one.
	SocketDir string
	// Platform is the distribution.
	Platform platform.Platform
	// OldHAProxy and OldPgBouncer say that these programs lack something that setup would use.
	OldHAProxy, OldPgBouncer bool
}

// Address is an address of an interface.
type Address struct {
	Interface string
	netip.Prefix
}

// InspectHost collects what setup needs to know about this host.
func InspectHost(ctx context.Context, on platform.Platform) (*Host, error) {
	name, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	short, _, _ := strings.Cut(name, ".")
	h := &Host{Name: strings.ToLower(short), Platform: on, OldHAProxy: on.HasOldHAProxy(ctx)}
	needed := platform.PgBouncerWithAuthDatabase
	h.OldPgBouncer = platform.InstalledVersion(ctx, "pgbouncer", "-V", needed).Before(needed)
	if h.Addresses, err = listAddresses(); err != nil {
		return nil, err
	}
	h.Postgres, h.MissingPostgres = pgbin.Find(ctx)
	for _, router := range routers {
		if platform.FindProgram(router) != "" {
			h.Routers = append(h.Routers, router)
		}
	}
	if info, err := os.Stat("/run/postgresql"); err == nil && info.IsDir() {
		h.SocketDir = "/run/postgresql"
	}
	return h, nil
}

// listAddresses returns the addresses of all interfaces that are up, without link-local addresses.
// Loopback addresses come last.
func listAddresses() ([]Address, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var all, loopback []Address
	for _, i := range interfaces {
		networks, err := i.Addrs()
		if err != nil {
			return nil, err
		}
		for _, n := range networks {
			prefix, err := netip.ParsePrefix(n.String())
			switch a := (Address{i.Name, prefix}); {
			case err != nil || i.Flags&net.FlagUp == 0 || prefix.Addr().IsLinkLocalUnicast():
			case prefix.Addr().IsLoopback():
				loopback = append(loopback, a)
			default:
				all = append(all, a)
			}
		}
	}
	return append(all, loopback...), nil
}

// reachableAddresses returns the addresses that other hosts can use.
func (h *Host) reachableAddresses() []Address {
	return slices.DeleteFunc(slices.Clone(h.Addresses), func(a Address) bool { return a.Addr().IsLoopback() })
}

// networkOf returns the network of this host that contains an address.
func (h *Host) networkOf(address netip.Addr) (netip.Prefix, bool) {
	for _, a := range h.Addresses {
		if a.Contains(address) {
			return a.Masked(), true
		}
	}
	return netip.Prefix{}, false
}

func (h *Host) hasAddress(address netip.Addr) bool {
	own, there := h.networkOf(address)
	if there && own.Addr().IsLoopback() {
		return true // all addresses in 127.0.0.0/8 belong to this host
	}
	return slices.ContainsFunc(h.Addresses, func(a Address) bool { return a.Addr() == address })
}

// formatAddresses formats addresses for people.
func formatAddresses(addresses []Address) string {
	var words []string
	for _, a := range addresses {
		words = append(words, a.Addr().String()+" ("+a.Interface+")")
	}
	return strings.Join(words, ", ")
}
