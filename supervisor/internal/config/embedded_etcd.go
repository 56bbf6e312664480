// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
)

// Embedded describes this host's member of the etcd that pgvigil runs itself. Its settings are in
// the embedded block of dcs "etcd".
type Embedded struct {
	// Cluster and Namespace are those of the pgvigil cluster.
	Cluster, Namespace string
	// Supervisor is the name of this host's member of the pgvigil cluster.
	Supervisor string
	// Name is the name of this etcd member. It is a key of Members.
	Name string `setting:"name"`
	// DataDir is an absolute path.
	DataDir string `setting:"data_dir"`
	// ListenClient and ListenPeer are URLs.
	ListenClient string `setting:"listen_client"`
	ListenPeer   string `setting:"listen_peer"`
	// Members contains the peer URLs of all etcd members, by name. There are one to five members.
	Members map[string]string `setting:"members"`
	// ClientHosts contains the hosts that use this etcd without having a member of it.
	ClientHosts []string `setting:"client_hosts"`
	// Endpoints contains the client URLs of all etcd members, sorted by the members' names.
	Endpoints []string
	// Heartbeat and Election are the heartbeat interval and the election timeout of etcd.
	Heartbeat time.Duration `setting:"heartbeat"`
	Election  time.Duration `setting:"election"`
	// QuotaBytes limits the size of the store. CompactionRetention is how long etcd keeps old
	// revisions.
	QuotaBytes          int64         `setting:"quota"`
	CompactionRetention time.Duration `setting:"auto_compaction"`
	// ClientTLS and PeerTLS are nil if etcd uses plain HTTP.
	ClientTLS, PeerTLS *EmbeddedTLS
}

// EmbeddedTLS contains the names of PEM files. If CAFile is set, the other side must show a
// certificate. If Hosts is not empty, the certificate must be that of one of these hosts.
type EmbeddedTLS struct {
	CertFile, KeyFile, CAFile string
	Hosts                     []string
}

// embeddedSchema returns a schema that has only the embedded block of dcs "etcd".
func embeddedSchema() *Block {
	etcd := PluginSchema("etcd")
	return &Block{IgnoreUnknown: true, Blocks: []NestedBlock{*etcd.FindBlock("embedded")}}
}

// serverTLSSchema returns a schema that has only the tls block of dcs "etcd". For the server of the
// embedded member the certificate is required.
func serverTLSSchema() *Block {
	etcd := PluginSchema("etcd")
	tls := *etcd.FindBlock("tls")
	for _, name := range []string{"cert_file", "key_file"} {
		tls.Body.FindAttribute(name).Required = true
	}
	return &Block{IgnoreUnknown: true, Blocks: []NestedBlock{tls}}
}

// DecodeEmbedded decodes the embedded block of dcs "etcd" without the plugin. It returns nil if
// there is no such block, or if the diagnostics have an error.
func (c *Config) DecodeEmbedded() (*Embedded, *Diagnostics) {
	diags := &Diagnostics{sources: c.sources}
	d := c.loader.newDecoder(c.sources, diags)
	b := d.decodeBody(embeddedSchema(), c.DCS.pluginBody(), c.DCS.header, "").firstBlock("embedded")
	if b == nil {
		return nil, diags
	}
	e := d.readEmbedded(c, b)
	e.ClientTLS = d.readClientTLS(c)
	d.checkEmbeddedSchemes(e, b)
	members := memberHosts(e)
	c.restrictHosts(e.PeerTLS, members)
	c.restrictHosts(e.ClientTLS, slices.Concat(members, e.ClientHosts))
	if diags.sortByPlace().HasErrors() {
		return nil, diags
	}
	return e, diags
}

func (d *decoder) readEmbedded(c *Config, b *decoded) *Embedded {
	e := &Embedded{
		Cluster: c.Cluster.Name, Namespace: c.Cluster.Namespace, Supervisor: c.Cluster.Member,
		PeerTLS: tlsOf(b.firstBlock("peer_tls")),
	}
	b.fill(e)
	if !b.seen["name"] {
		e.Name = c.Cluster.Member
	}
	d.checkAbsolute(b, "data_dir")
	if b.isSet("members") {
		d.checkEmbeddedMembers(e, b)
	}
	if _, timed := b.value("heartbeat"); timed && b.seen["election"] && b.isSet("election") &&
		e.Election < 5*e.Heartbeat {
		d.diags.errorf(b.placeOf("election"), "election is too short",
			"It must be at least five times as long as heartbeat (%s). Otherwise a single late packet starts an election.", 5*e.Heartbeat)
	}
	e.Endpoints = clientEndpoints(e)
	return e
}

// checkEmbeddedMembers checks the list of members, and that this member is in the list.
func (d *decoder) checkEmbeddedMembers(e *Embedded, b *decoded) {
	const most = 5
	at, n := b.placeOf("members"), len(e.Members)
	for _, name := range slices.Sorted(maps.Keys(e.Members)) {
		d.checkEmbeddedURL(b, "members", name, e.Members[name])
	}
	switch {
	case n == 0 || n > most:
		d.diags.errorf(at, "There must be one to five members", "The list has %d members.", n)
	case n%2 == 0:
		d.diags.warnf(
			at,
			"An even number of members",
			"%d members survive the loss of %d, but %d members survive the same loss. So the last "+
				"member brings no advantage.",
			n,
			(n-1)/2,
			n-1,
		)
	}
	if _, in := e.Members[e.Name]; !in && n > 0 {
		d.diags.errorf(
			at,
			`This member is missing in "members"`,
			"Its name is %q, but the list has %s. %s",
			e.Name,
			quoteAnd(slices.Sorted(maps.Keys(e.Members))),
			didYouMean(e.Name, slices.Sorted(maps.Keys(e.Members))),
		)
	}
}

// checkEmbeddedSchemes checks the URLs to listen on. It also checks that https is used exactly
// where there is a certificate.
func (d *decoder) checkEmbeddedSchemes(e *Embedded, b *decoded) {
	d.checkEmbeddedURL(b, "listen_client", "", e.ListenClient)
	d.checkEmbeddedURL(b, "listen_peer", "", e.ListenPeer)
	d.checkScheme(b, "listen_client", e.ListenClient, e.ClientTLS != nil, "a tls block in dcs")
	d.checkScheme(b, "listen_peer", e.ListenPeer, e.PeerTLS != nil, "a peer_tls block")
	for _, name := range slices.Sorted(maps.Keys(e.Members)) {
		d.checkScheme(b, "members", e.Members[name], e.PeerTLS != nil, "a peer_tls block")
	}
}

func (d *decoder) checkEmbeddedURL(b *decoded, attribute, key, text string) {
	if !b.isSet(attribute) {
		return
	}
	at := b.placeOf(attribute)
	if v, _ := b.value(attribute); key != "" {
		if r, ok := v.items[key]; ok {
			at = r
		}
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "":
		d.diags.errorf(at, "Not a URL of etcd", "Write scheme, host and port, such as \"http://10.0.0.1:2380\".")
	case u.Port() == "":
		d.diags.errorf(at, "The port is missing",
			"Write the port. Usually clients use port 2379, and members use port 2380.")
	case strings.Trim(u.Path, "/") != "" || u.User != nil:
		d.diags.errorf(at, "Too much in the URL", "Write only scheme, host and port.")
	case key != "" && isAnyHost(u.Hostname()):
		d.diags.errorf(
			at,
			"Other members cannot reach this address",
			`Write the address or the name of the host. Only "listen_client" and "listen_peer" can mean all addresses.`,
		)
	}
}

func (d *decoder) checkScheme(b *decoded, attribute, text string, tls bool, block string) {
	switch {
	case strings.HasPrefix(text, "https://") && !tls:
		d.diags.errorf(
			b.placeOf(attribute),
			"https without a certificate",
			"%s needs %s.",
			fmt.Sprintf("%q", attribute),
			block,
		)
	case strings.HasPrefix(text, "http://") && tls:
		d.diags.errorf(b.placeOf(attribute), "http with a certificate", "There is %s, so write https.", block)
	}
}

// restrictHosts makes the embedded etcd accept only certificates of the given hosts. The authority
// of a site also signs certificates for hosts that have nothing to do with the cluster. The
// authority that pgvigil makes signs only for the hosts of the cluster, so there is no restriction.
func (c *Config) restrictHosts(tls *EmbeddedTLS, hosts []string) {
	if tls == nil || tls.CAFile == "" {
		return
	}
	if c.Certificates == nil || tls.CAFile != filepath.Join(c.Certificates.Directory, authority.TrustedFile) {
		tls.Hosts = hosts
	}
}

// memberHosts returns the hosts of all members, sorted by the members' names.
func memberHosts(e *Embedded) []string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(e.Members)) {
		if u, err := url.Parse(e.Members[name]); err == nil {
			out = append(out, u.Hostname())
		}
	}
	return out
}

// clientEndpoints returns the client URLs of all members. A URL has the host from the member's peer
// URL. The scheme and port are those at which this member listens for clients.
func clientEndpoints(e *Embedded) []string {
	client, err := url.Parse(e.ListenClient)
	if err != nil {
		return nil
	}
	var out []string
	for _, name := range slices.Sorted(maps.Keys(e.Members)) {
		peer, err := url.Parse(e.Members[name])
		if err != nil {
			continue
		}
		out = append(out, client.Scheme+"://"+net.JoinHostPort(peer.Hostname(), client.Port()))
	}
	return out
}

// readClientTLS reads the tls block of dcs and returns the certificate files that an etcd server
// needs. The plugin reads the other attributes of that block.
func (d *decoder) readClientTLS(c *Config) *EmbeddedTLS {
	return tlsOf(d.decodeBody(serverTLSSchema(), c.DCS.pluginBody(), c.DCS.header, "").firstBlock("tls"))
}

func tlsOf(b *decoded) *EmbeddedTLS {
	if b == nil {
		return nil
	}
	return &EmbeddedTLS{CertFile: b.text("cert_file"), KeyFile: b.text("key_file"), CAFile: b.text("ca_file")}
}
