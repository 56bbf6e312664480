// SPDX-License-Identifier: Apache-2.0

// Package portguard keeps the ordinary accounts of a host from the ports of the cluster. An
// ordinary account is one that a person can log in with.
//
// The kernel runs a small program whenever a process wants to listen on a port, or to connect to a
// port (program.go). So the rules are also in force while the service at the port is down. A reload
// of systemd or of a firewall does not lift them. docs/adr/0029 says which alternatives there were.
package portguard

import (
	"fmt"
	"hash/fnv"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/render"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
)

// Rules says which ports are protected, and from whom.
type Rules struct {
	// Listen are the ports on which ordinary accounts may not listen.
	Listen []uint16
	// Connect are the ports of etcd, to which ordinary accounts may not connect on any host.
	Connect []uint16
	// Heartbeats are the ports to which ordinary accounts may not send datagrams on any host.
	Heartbeats []uint16
	// FirstOrdinary is the lowest user id of an ordinary account. Service is the user of the
	// supervisor, who may do everything even if the id is higher.
	FirstOrdinary, Service int
}

// RulesFor returns the rules for the host that has this configuration.
func RulesFor(cfg *config.Config) (Rules, error) {
	service, err := account.Find(cfg.Server.User)
	if err != nil {
		return Rules{}, err
	}
	r := Rules{FirstOrdinary: firstOrdinary("/etc/login.defs"), Service: service.UID}
	r.Listen, r.Connect, r.Heartbeats = protectedPorts(cfg)
	return r, nil
}

// protectedPorts returns the ports of PostgreSQL, the supervisor and etcd. connect has only the
// ports of etcd, and heartbeats only the port of the supervisor.
func protectedPorts(cfg *config.Config) (listen, connect, heartbeats []uint16) {
	connect = etcdPorts(cfg)
	listen = slices.Clone(connect)
	if cfg.Postgres.Kind != "" {
		heartbeats = sortPorts(portOf(cfg.API.Listen))
		listen = append(listen, postgresPort(cfg), portOf(cfg.API.Listen))
	}
	return sortPorts(listen...), connect, heartbeats
}

// name returns the name of the kernel's program for these rules. The names of different rules
// differ. The kernel allows 15 characters.
func (r Rules) name() string {
	h := fnv.New32a()
	fmt.Fprint(h, r.Listen, r.Connect, r.Heartbeats, r.FirstOrdinary, r.Service)
	return fmt.Sprintf("%s%07x", namePrefix, h.Sum32()>>4)
}

const namePrefix = "pgvigil_"

// sortPorts returns the ports in ascending order. It leaves out the ports below 1024, because there
// only root can listen, and other services than etcd use them.
func sortPorts(ports ...uint16) []uint16 {
	ports = slices.DeleteFunc(ports, func(p uint16) bool { return p < 1024 })
	slices.Sort(ports)
	return slices.Compact(ports)
}

// postgresPort returns the port on which PostgreSQL listens.
func postgresPort(cfg *config.Config) uint16 {
	if port := portOf(blocks.Postgres(cfg).Listen); port != 0 {
		return port
	}
	return cfg.Server.Port
}

// etcdPorts returns the ports of etcd, wherever it runs. A host may have several names and
// addresses, so the ports do not depend on whether an endpoint is this host.
func etcdPorts(cfg *config.Config) []uint16 {
	if e, _ := cfg.DecodeEmbedded(); e != nil {
		return sortPorts(portOfURL(e.ListenClient), portOfURL(e.ListenPeer))
	}
	if cfg.DCS.Name != "etcd" {
		return nil
	}
	b, _ := blocks.Etcd(cfg)
	ports := []uint16{portOf(":" + render.EtcdPeerPort)}
	for _, endpoint := range b.Endpoints {
		ports = append(ports, portOfURL(endpoint))
	}
	return sortPorts(ports...)
}

func portOfURL(text string) uint16 {
	u, err := url.Parse(text)
	if err != nil {
		return 0
	}
	return portOf(u.Host)
}

// portOf returns the port of HOST:PORT, or 0.
func portOf(address string) uint16 {
	_, text, _ := net.SplitHostPort(address)
	port, _ := strconv.ParseUint(text, 10, 16)
	return uint16(port)
}

var uidMin = regexp.MustCompile(`(?m)^\s*UID_MIN\s+(\d+)`)

// firstOrdinary returns the lowest user id that the distribution gives to people. The file is
// /etc/login.defs.
func firstOrdinary(file string) int {
	text, _ := os.ReadFile(file)
	if m := uidMin.FindSubmatch(text); m != nil {
		if id, err := strconv.Atoi(string(m[1])); err == nil && id > 0 {
			return id
		}
	}
	return 1000
}
