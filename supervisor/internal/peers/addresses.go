// SPDX-License-Identifier: Apache-2.0

package peers

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Host names are looked up again after lookUpEvery, or after lookUpSoon if a lookup failed.
const (
	lookUpEvery   = time.Minute
	lookUpSoon    = 5 * time.Second
	lookUpTimeout = 2 * time.Second
)

// addressBook contains the addresses of the other members.
type addressBook struct {
	// met says that the members are known.
	met      bool
	contacts []contact
}

// contact contains the addresses of another member.
type contact struct {
	name string
	// api is the address of the member's REST interface, to which heartbeats are sent, too. host is
	// the address of its PostgreSQL.
	api, host string
	// apiAddress is the IP address of api. knownAddresses contains all IP addresses of api and
	// host. Without a secret, messages are accepted from these addresses only.
	apiAddress     netip.AddrPort
	knownAddresses []netip.Addr
}

// hasSameRecord reports whether two contacts were made from the same member record.
func (c contact) hasSameRecord(d contact) bool {
	return c.name == d.name && c.api == d.api && c.host == d.host
}

// findContact returns the contact with a name.
func (b *addressBook) findContact(name string) (contact, bool) {
	i := slices.IndexFunc(b.contacts, func(c contact) bool { return c.name == name })
	if i < 0 {
		return contact{}, false
	}
	return b.contacts[i], true
}

// SetMembers sets the members of the cluster; this one may be among them. It forgets what was
// received from anybody else.
func (p *Peers) SetMembers(members []cluster.Versioned[cluster.Member]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.book.met && p.hasMembers(members) {
		return
	}
	fresh := addressBook{met: true}
	for _, m := range members {
		if m.Value.Name == p.Name {
			continue
		}
		c := contact{name: m.Value.Name, api: m.Value.API, host: m.Value.Host}
		if old, ok := p.book.findContact(c.name); ok && old.hasSameRecord(c) {
			c = old
		}
		c.parseAddresses()
		fresh.contacts = append(fresh.contacts, c)
	}
	p.book = fresh
	p.senders = slices.DeleteFunc(p.senders, func(s *sender) bool {
		_, known := fresh.findContact(s.name)
		return !known
	})
	sendSignal(p.lookUpNow)
}

// hasMembers reports whether the address book already contains these members. The caller holds mu.
func (p *Peers) hasMembers(members []cluster.Versioned[cluster.Member]) bool {
	i := 0
	for _, m := range members {
		if m.Value.Name == p.Name {
			continue
		}
		if i == len(p.book.contacts) ||
			!p.book.contacts[i].hasSameRecord(contact{name: m.Value.Name, api: m.Value.API, host: m.Value.Host}) {
			return false
		}
		i++
	}
	return i == len(p.book.contacts)
}

// parseAddresses fills in the addresses that need no lookup.
func (c *contact) parseAddresses() {
	if to, err := netip.ParseAddrPort(c.api); err == nil && !c.apiAddress.IsValid() {
		c.apiAddress = netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
	}
	for _, host := range c.hostNames() {
		if a, err := netip.ParseAddr(host); err == nil && !slices.Contains(c.knownAddresses, a.Unmap()) {
			c.knownAddresses = append(slices.Clone(c.knownAddresses), a.Unmap())
		}
	}
}

// hostNames returns the host names and addresses of api and host.
func (c contact) hostNames() []string {
	out := []string{c.host}
	if host, _, err := net.SplitHostPort(c.api); err == nil && host != c.host {
		out = append(out, host)
	}
	return out
}

// refreshAddresses keeps the IP addresses of host names up to date.
func (p *Peers) refreshAddresses(ctx context.Context) {
	timer := time.NewTimer(lookUpEvery)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.lookUpNow:
		case <-timer.C:
		}
		p.mu.Lock()
		contacts := slices.Clone(p.book.contacts)
		p.mu.Unlock()
		timer.Reset(p.lookUpAll(ctx, contacts))
	}
}

// lookUpAll looks up all host names and returns when to do that again.
func (p *Peers) lookUpAll(ctx context.Context, contacts []contact) time.Duration {
	again := lookUpEvery
	for _, c := range contacts {
		found, complete := c.withCurrentAddresses(ctx)
		if !complete {
			again = lookUpSoon
		}
		p.mu.Lock()
		if i := slices.IndexFunc(p.book.contacts, c.hasSameRecord); i >= 0 {
			p.book.contacts[i] = found
		}
		p.mu.Unlock()
	}
	return again
}

// withCurrentAddresses returns the contact with the present IP addresses of its host names. It
// returns false if a lookup failed. The contact then keeps its old addresses.
func (c contact) withCurrentAddresses(ctx context.Context) (contact, bool) {
	ctx, cancel := context.WithTimeout(ctx, lookUpTimeout)
	defer cancel()
	var from []netip.Addr
	complete := true
	for _, host := range c.hostNames() {
		found, err := lookUpHost(ctx, host)
		if err != nil {
			complete = false
			continue
		}
		from = append(from, found...)
		if apiHost, port, _ := net.SplitHostPort(c.api); apiHost == host {
			n, _ := strconv.ParseUint(port, 10, 16) // port 0 fails when something is sent there
			c.apiAddress = netip.AddrPortFrom(found[0], uint16(n))
		}
	}
	for _, a := range c.knownAddresses {
		if !complete && !slices.Contains(from, a) {
			from = append(from, a)
		}
	}
	c.knownAddresses = from
	return c, complete
}

// lookUpHost returns the IP addresses of a host, IPv4 first. There is at least one.
func lookUpHost(ctx context.Context, host string) ([]netip.Addr, error) {
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	for i, a := range found {
		found[i] = a.Unmap()
	}
	slices.SortStableFunc(found, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	return found, nil
}
