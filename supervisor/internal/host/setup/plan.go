// SPDX-License-Identifier: Apache-2.0

// Package setup creates the first configuration of a host. It asks for what it cannot find out
// itself (interview.go, questions.go). Then it renders the configuration (plan.go,
// pgvigil.hcl.tmpl), and puts all files in place or none (files.go).
package setup

import (
	_ "embed"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
)

// The routers that setup knows.
const (
	HAProxy    = "haproxy"
	Keepalived = "keepalived"
	PgBouncer  = "pgbouncer"
)

var routers = []string{HAProxy, Keepalived, PgBouncer}

// Plan contains everything from which the configuration is rendered. The template uses its fields
// and methods by name.
type Plan struct {
	// Cluster and Member are names. Address is the address of this host.
	Cluster, Member string
	Address         netip.Addr
	// Members contains the addresses of all members by name, including this member.
	Members map[string]netip.Addr
	// PGBin is the directory of PostgreSQL's programs. SocketDir is the directory of its socket,
	// and may be empty.
	PGBin, DataDir, SocketDir string
	// Quorum stands for durability = "quorum".
	Quorum bool
	// TTL is empty unless it was chosen.
	TTL string
	// Endpoints are the URLs of an existing etcd. If there are none, pgvigil runs the embedded
	// etcd.
	Endpoints []string
	// Clients are the networks from which clients may connect.
	Clients []netip.Prefix
	// Routers are the routers that follow the primary. VIP is the virtual address for Keepalived.
	Routers []string
	VIP     netip.Addr
	// VIPMembers are the members whose hosts may have the virtual address. Empty means all.
	VIPMembers []string
	// Watchdog is the mode of the watchdog.
	Watchdog string
	// PortOffset is added to all ports. It is not 0 for a further cluster on the same hosts.
	PortOffset int
	// Apply says that setup also writes the files of the products. The configuration then uses what
	// needs several files, such as PgBouncer with auth_query.
	Apply bool
	// Platform contains the paths for this host and cluster.
	Platform platform.Platform
	// OldHAProxy and OldPgBouncer are as in Host.
	OldHAProxy, OldPgBouncer bool
	// Certificates is "made" if pgvigil creates them, or "none". Otherwise it is the directory with
	// the site's ca.pem and host.pem.
	Certificates string
	// OtherAccounts is Restricted or Trusted. If it is empty, setup leaves the ordinary accounts of this
	// host as they are.
	OtherAccounts string
	// These say that a path was chosen, so that the other hosts should get it, too.
	chosenPGBin, chosenDataDir, chosenSocketDir bool
	// APIUser is the user who may change things over the REST interface. If it is empty, everybody
	// may.
	APIUser string
	// Dir is the directory of the files. User is the operating system user who owns the files with
	// secrets.
	Dir, User string
	// FirstRelease says that the setup of the first release made the secrets: see first_release.go.
	FirstRelease bool

	// staged is the directory of the certificates that were created only to check the
	// configuration. If it is empty, the configuration names the certificates that are really used.
	staged string
	// copied lists the files with secrets that the other hosts cannot derive, without the secret of
	// the cluster.
	copied []string
}

// ConfigFile is the name of the configuration file.
const ConfigFile = "pgvigil.hcl"

//go:embed pgvigil.hcl.tmpl
var configTemplate string

// HCL returns the text of the configuration.
func (p *Plan) HCL() []byte {
	t := template.Must(
		template.New(ConfigFile).Funcs(template.FuncMap{"q": quoteHCL, "key": objectKey, "list": quoteList}).Parse(configTemplate),
	)
	var b strings.Builder
	if err := t.Execute(&b, p); err != nil {
		panic(err) // this can only be a mistake in the template
	}
	return hclwrite.Format([]byte(b.String()))
}

// quoteHCL returns a string as HCL writes it.
func quoteHCL(s string) string { return string(hclwrite.TokensForValue(cty.StringVal(s)).Bytes()) }

// quoteList returns a list of strings as HCL writes it.
func quoteList(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quoteHCL(word)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// objectKey returns a key of an object as HCL writes it.
func objectKey(name string) string {
	if hclsyntax.ValidIdentifier(name) {
		return name
	}
	return quoteHCL(name)
}

// Names returns the names of the members in alphabetical order.
func (p *Plan) Names() []string { return slices.Sorted(maps.Keys(p.Members)) }

// Embedded reports whether pgvigil runs etcd.
func (p *Plan) Embedded() bool { return len(p.Endpoints) == 0 }

// Has reports whether the plan contains a router.
func (p *Plan) Has(router string) bool { return slices.Contains(p.Routers, router) }

// At returns the address of this host with a port.
func (p *Plan) At(port int) string { return p.addressOf(p.Address, port) }

func (p *Plan) addressOf(host netip.Addr, port int) string {
	return net.JoinHostPort(host.String(), strconv.Itoa(p.Port(port)))
}

// Port returns the port that this cluster uses instead of a usual one.
func (p *Plan) Port(usual int) int { return usual + p.PortOffset }

// Instance returns the name that tells a further cluster from the first one of a host.
func (p *Plan) Instance() platform.Instance {
	if p.PortOffset == 0 {
		return ""
	}
	return platform.Instance(p.Cluster)
}

// PostgresOf returns the address of a member's PostgreSQL.
func (p *Plan) PostgresOf(member string) string { return p.addressOf(p.Members[member], 5432) }

// MayHoldVIP reports whether this host runs Keepalived.
func (p *Plan) MayHoldVIP() bool {
	return p.Has(Keepalived) && (len(p.VIPMembers) == 0 || slices.Contains(p.VIPMembers, p.Member))
}

// AuthQuery reports whether PgBouncer asks PostgreSQL for the passwords.
func (p *Plan) AuthQuery() bool { return p.Apply && p.Has(PgBouncer) && !p.OldPgBouncer }

// ClientsFrom returns the networks of the clients.
func (p *Plan) ClientsFrom() (networks []string) {
	for _, network := range p.Clients {
		networks = append(networks, network.String())
	}
	return networks
}

// TLS reports whether there are certificates.
func (p *Plan) TLS() bool { return p.Certificates != none }

// Own reports whether pgvigil creates the certificates.
func (p *Plan) Own() bool { return p.Certificates == made }

// Scheme returns the URL scheme of the embedded etcd.
func (p *Plan) Scheme() string {
	if p.TLS() {
		return "https"
	}
	return "http"
}

// CertificateDir returns the directory of the certificates.
func (p *Plan) CertificateDir() string {
	switch {
	case p.staged != "":
		return p.staged
	case p.Own():
		return filepath.Join("/var/lib/pgvigil", p.Cluster, "certificates")
	}
	return p.Certificates
}

// TrustedFile returns the path of the authority's certificates.
func (p *Plan) TrustedFile() string { return filepath.Join(p.CertificateDir(), authority.TrustedFile) }

// HostFile returns the path of the file with this host's certificate and key.
func (p *Plan) HostFile() string { return filepath.Join(p.CertificateDir(), authority.HostFile) }

// EtcdTLS reports whether the cluster's certificates are used to connect to etcd. They are used for
// the embedded etcd, and for an etcd on the members' hosts.
func (p *Plan) EtcdTLS() bool {
	foreign := func(endpoint string) bool {
		u, err := url.Parse(endpoint)
		return err != nil || u.Scheme != "https" ||
			!slices.ContainsFunc(
				p.Names(),
				func(member string) bool { return u.Hostname() == p.Members[member].String() },
			)
	}
	return p.TLS() && !slices.ContainsFunc(p.Endpoints, foreign)
}

// MoreNames returns names for the certificate that do not follow from the rest of the
// configuration.
func (p *Plan) MoreNames() []string {
	if !p.VIP.IsValid() {
		return nil
	}
	return []string{p.VIP.String()}
}

// PeerURL returns the URL at which the other members reach a member's etcd.
func (p *Plan) PeerURL(member string) string {
	return p.Scheme() + "://" + p.addressOf(p.Members[member], 2380)
}

// Listen returns the address to listen on for a port. This is normally every address, because this
// host may get the virtual address later. If the address of this host is a loopback address,
// several members run on one machine, and each listens only on its own address.
func (p *Plan) Listen(port int) string {
	switch {
	case p.Address.IsLoopback():
		return p.At(port)
	case p.Address.Is4():
		return p.addressOf(netip.IPv4Unspecified(), port)
	}
	return p.addressOf(netip.IPv6Unspecified(), port)
}

// HBA returns the lines that let clients connect from this host and from the clients' networks. For
// PostgreSQL, the clients of HAProxy and PgBouncer come from the host of that router.
func (p *Plan) HBA() []string {
	local := "127.0.0.1/32"
	if p.Address.Is6() {
		local = "::1/128"
	}
	lines := []string{"local  all  all                      scram-sha-256"}
	networks := append([]string{local}, p.ClientsFrom()...)
	for _, name := range p.Names() {
		a := p.Members[name]
		isClient := slices.ContainsFunc(p.Clients, func(network netip.Prefix) bool { return network.Contains(a) })
		if !isClient && (p.Has(HAProxy) || p.Has(PgBouncer)) {
			networks = append(networks, netip.PrefixFrom(a, a.BitLen()).String())
		}
	}
	for _, from := range networks {
		lines = append(lines, fmt.Sprintf("host   all  all  %-18s  scram-sha-256", from))
	}
	return lines
}

// MembersFrom returns the addresses of the members.
func (p *Plan) MembersFrom() []string {
	var out []string
	for _, name := range p.Names() {
		out = append(out, p.Members[name].String())
	}
	return out
}

// File returns the path of a file in Dir.
func (p *Plan) File(name string) string { return filepath.Join(p.Dir, name) }

// The files with secrets. The other secrets are derived from the one of the cluster, unless their
// files exist already.
const (
	clusterFile     = "cluster.secret"
	replicationFile = "replication.password"
	apiFile         = "api.password"
	pgbouncerFile   = "pgbouncer.password"
)

// DerivedFiles are the names of all files with passwords that setup derives.
var DerivedFiles = []string{replicationFile, apiFile, pgbouncerFile}

// SecretFiles returns the names of the files with secrets that the configuration needs.
func (p *Plan) SecretFiles() []string {
	names := []string{p.SecretFile(), replicationFile}
	if p.FirstRelease {
		names = append(names, superuserFile)
	}
	if p.APIUser != "" {
		names = append(names, apiFile)
	}
	if p.Has(PgBouncer) {
		names = append(names, pgbouncerFile)
	}
	return names
}
