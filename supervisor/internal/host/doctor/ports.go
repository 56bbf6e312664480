// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sockets"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
)

// port is a port on which a part of the cluster listens.
type port struct {
	id, protocol string
	// listen is host:port. attribute is the name of the setting that has it.
	listen, attribute string
	// isOwner reports whether a process is the one that should use the port. shouldRun says that
	// this process should be running now.
	isOwner   func(sockets.Holder) bool
	shouldRun bool
	// startAdvice says what to do if the process should be running and is not.
	startAdvice string
}

// checkPorts checks which processes use the addresses that the configuration names.
func (d *Doctor) checkPorts(ctx context.Context, r *report) {
	used := map[string][]sockets.Socket{}
	for _, protocol := range []string{"tcp", "udp"} {
		all, err := sockets.List(protocol)
		if err != nil {
			r.fail("ports."+protocol, "", "the ports in use cannot be listed: %v", err)
			return
		}
		used[protocol] = all
	}
	vip, _ := d.Config.VirtualAddress()
	for _, p := range d.expectedPorts() {
		for _, at := range resolveListen(ctx, r, p) {
			p.checkHolder(r, used[p.protocol], at, at.Addr() == vip)
		}
	}
	d.checkConnectAddresses(ctx, r)
	d.checkPortGuard(r)
}

// checkConnectAddresses checks whether this host has the addresses that the other members use to
// reach it.
func (d *Doctor) checkConnectAddresses(ctx context.Context, r *report) {
	if d.Config.Postgres.Kind == "" {
		return
	}
	server := net.JoinHostPort(d.Config.Server.Host, strconv.Itoa(int(d.Config.Server.Port)))
	for _, p := range []port{
		{id: "ports.connect", listen: d.Config.API.Connect, attribute: "api.connect"},
		{id: "ports.connect", listen: server, attribute: "postgres.connect"},
	} {
		for _, at := range resolveListen(ctx, r, p) {
			if !isAssigned(at.Addr()) {
				r.warn(
					p.id,
					"set "+p.attribute+" to an address of this host. If a router translates the address (NAT), you need to do nothing",
					"%s (%s): no interface of this host has that address, so other members may not be able to reach this host",
					at,
					p.attribute,
				)
			}
		}
	}
}

// expectedPorts returns the ports that the configuration names.
func (d *Doctor) expectedPorts() []port {
	runs := d.status() != nil
	supervisor := func(sockets.Holder) bool { return runs }
	const restart = "systemctl restart pgvigil"
	var all []port
	if d.Config.Postgres.Kind != "" {
		all = append(all, port{"ports.api", "tcp", d.Config.API.Listen, "api.listen", supervisor, runs, restart},
			port{"ports.heartbeats", "udp", d.Config.API.Listen, "api.listen", supervisor, runs, restart})
	}
	if listen := blocks.Postgres(d.Config).Listen; listen != "" {
		all = append(all, port{"ports.postgresql", "tcp", listen, "postgres.listen", d.isPostmaster, false, ""})
	}
	for _, bind := range d.haproxyBinds() {
		// If only the user of the process is known, the process is assumed to be HAProxy.
		isHAProxy := func(h sockets.Holder) bool { return h.PID == 0 || strings.HasPrefix(h.Name, "haproxy") }
		all = append(all, port{"ports.haproxy", "tcp", bind, "config_file of router \"haproxy\"", isHAProxy, false, ""})
	}
	if e, _ := d.Config.DecodeEmbedded(); e != nil {
		isEtcd := func(h sockets.Holder) bool {
			return h.Name == "pgvigil-dcs" || h.PID == 0 && h.User == d.Config.Server.User
		}
		for _, listen := range [][2]string{{"embedded.listen_client", e.ListenClient}, {"embedded.listen_peer", e.ListenPeer}} {
			if u, err := url.Parse(listen[1]); err == nil {
				all = append(all, port{"ports.etcd", "tcp", u.Host, listen[0], isEtcd, true,
					"systemctl enable --now pgvigil-dcs"})
			}
		}
	}
	return all
}

// checkHolder reports which process uses an address. moves says that the address may move to this
// host later.
func (p port) checkHolder(r *report, used []sockets.Socket, at netip.AddrPort, moves bool) {
	s, is := sockets.FindConflict(used, at)
	if !is {
		switch {
		case p.shouldRun:
			r.warn(p.id, p.startAdvice, "%s %s (%s): no process uses this port", p.protocol, at, p.attribute)
		case !moves && !canListenOn(at.Addr()):
			r.fail(p.id, "set "+p.attribute+" to an address of this host",
				"%s (%s): no interface of this host has that address", at, p.attribute)
		default:
			r.ok(p.id, "%s %s (%s) is free", p.protocol, at, p.attribute)
		}
		return
	}
	h := s.Holder()
	if p.isOwner(h) {
		r.ok(p.id, "%s %s (%s): %s", p.protocol, at, p.attribute, h)
		return
	}
	r.fail(
		p.id,
		"stop this process, or set "+p.attribute+" to another port",
		"%s %s (%s) is used by %s",
		p.protocol,
		at,
		p.attribute,
		h,
	)
}

// isPostmaster reports whether a process is the PostgreSQL server of our data directory.
func (d *Doctor) isPostmaster(h sockets.Holder) bool {
	text, err := os.ReadFile(filepath.Join(d.Config.Server.DataDir, "postmaster.pid"))
	pid, _, _ := strings.Cut(string(text), "\n")
	return err == nil && strings.TrimSpace(pid) == strconv.Itoa(h.PID)
}

// haproxyBinds returns the addresses in the file that the haproxy plugin writes. The attributes'
// names come from the plugin's schema.
func (d *Doctor) haproxyBinds() (binds []string) {
	block, is := d.Config.Router("haproxy")
	if !is {
		return nil
	}
	var b struct {
		File struct {
			Primary string `json:"primary_bind"`
			Replica string `json:"replica_bind"`
		} `json:"config_file"`
	}
	// The plugin reports what is wrong with the block.
	_ = d.Config.DecodePart(block, config.PluginSchema("haproxy"), &b)
	for _, line := range []string{b.File.Primary, b.File.Replica} {
		if words := strings.Fields(line); len(words) > 0 {
			binds = append(binds, strings.Split(words[0], ",")...)
		}
	}
	return binds
}

// resolveListen returns the addresses on which a port is listened on.
func resolveListen(ctx context.Context, r *report, p port) (out []netip.AddrPort) {
	at := strings.LastIndexByte(p.listen, ':')
	if at < 0 {
		return nil // a Unix socket
	}
	number, err := strconv.ParseUint(p.listen[at+1:], 10, 16)
	if err != nil {
		return nil // the configuration was checked, so HAProxy knows what that is
	}
	for host := range strings.SplitSeq(p.listen[:at], ",") {
		host = strings.Trim(strings.TrimSpace(host), "[]")
		if host == "" || host == "*" {
			host = "0.0.0.0"
		}
		found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		if err != nil {
			r.fail(p.id, "set it to an address of this host", "%s (%s): %v", host, p.attribute, err)
		}
		for _, addr := range found {
			out = append(out, netip.AddrPortFrom(addr.Unmap(), uint16(number)))
		}
	}
	return out
}

// canListenOn reports whether this host can listen on an address.
func canListenOn(addr netip.Addr) bool {
	return addr.IsUnspecified() || allowsNonlocalBind(addr) || isAssigned(addr)
}

// isAssigned reports whether an interface of this host has an address.
func isAssigned(addr netip.Addr) bool {
	if addr.IsLoopback() {
		return true
	}
	own, err := net.InterfaceAddrs()
	if err != nil {
		return true // nothing is known against it
	}
	for _, a := range own {
		if n, ok := a.(*net.IPNet); ok && n.IP.Equal(addr.AsSlice()) {
			return true
		}
	}
	return false
}
