// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"time"
)

const (
	// maxPerAddress is how many connections another host may have. A host of the cluster has about
	// ten. If there are more than maxConnections in all, a host may have only fewPerAddress.
	maxPerAddress  = 100
	fewPerAddress  = 10
	maxConnections = 1000

	checkInterval = time.Second
	blockTime     = time.Minute
	// maxBlocked is the number of addresses for which the kernel's filter has room.
	maxBlocked = 400
)

// floodGuard keeps hosts away that flood the member with connections. The member computes a TLS
// handshake for each connection, and has no time for the other members meanwhile. etcd itself has
// no limit for this.
//
// The kernel drops the packets of such a host before etcd sees them. The guard never blocks the
// hosts of the cluster.
type floodGuard struct {
	config  Config
	log     *slog.Logger
	ports   []uint16
	blocked map[netip.Addr]time.Time
}

func newFloodGuard(c Config, log *slog.Logger) *floodGuard {
	g := &floodGuard{config: c, log: log, blocked: map[netip.Addr]time.Time{}}
	for _, listen := range []string{c.ListenClient, c.ListenPeer} {
		u := mustParse(listen)
		if port, err := strconv.ParseUint(u.Port(), 10, 16); err == nil {
			g.ports = append(g.ports, uint16(port))
		}
	}
	return g
}

// run checks the connections every second until the context ends.
func (g *floodGuard) run(ctx context.Context) {
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			g.check(ctx, now)
		}
	}
}

// check ends blocks that are old, blocks new flooders, and tells the kernel what has changed.
func (g *floodGuard) check(ctx context.Context, now time.Time) {
	before := len(g.blocked)
	maps.DeleteFunc(g.blocked, func(_ netip.Addr, since time.Time) bool { return now.Sub(since) > blockTime })
	ended := len(g.blocked) != before
	open := openSockets(g.ports)
	begun := g.blockFlooders(ctx, open.connections, now)
	if !ended && !begun {
		return
	}
	for _, fd := range open.listeners {
		if err := dropPackets(fd, slices.Collect(maps.Keys(g.blocked))); err != nil {
			g.log.Warn("hosts cannot be blocked", "error", err)
		}
	}
}

// blockFlooders reports whether it has blocked a host.
func (g *floodGuard) blockFlooders(ctx context.Context, connections map[netip.Addr]int, now time.Time) (done bool) {
	found := findFlooders(connections)
	if len(found) == 0 {
		return false
	}
	own := g.clusterAddresses(ctx)
	for _, a := range found {
		if _, is := g.blocked[a]; is || slices.Contains(own, a) || len(g.blocked) >= maxBlocked {
			continue
		}
		g.log.Warn("a host has too many connections to this etcd member, and is blocked for a minute",
			"address", a.String(), "connections", connections[a])
		g.blocked[a], done = now, true
	}
	return done
}

// findFlooders returns the addresses that have too many connections.
func findFlooders(connections map[netip.Addr]int) (out []netip.Addr) {
	total, limit := 0, maxPerAddress
	for _, n := range connections {
		total += n
	}
	if total > maxConnections {
		limit = fewPerAddress
	}
	for a, n := range connections {
		if n > limit {
			out = append(out, a)
		}
	}
	return out
}

// clusterAddresses returns the addresses of the hosts that may use this etcd.
func (g *floodGuard) clusterAddresses(ctx context.Context) (out []netip.Addr) {
	ctx, cancel := context.WithTimeout(ctx, questionTimeout)
	defer cancel()
	var hosts []string
	for _, member := range g.config.Members {
		u := mustParse(member)
		hosts = append(hosts, u.Hostname())
	}
	if g.config.ClientTLS != nil {
		hosts = append(hosts, g.config.ClientTLS.Hosts...)
	}
	return lookUpAll(ctx, hosts)
}
