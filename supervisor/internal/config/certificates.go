// SPDX-License-Identifier: Apache-2.0

package config

import (
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/hcl/v2"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
)

func certificatesSchema() Block {
	return Block{Attributes: []Attribute{
		{
			Name:     "secret_file",
			Type:     String,
			Required: true,
			Description: "File with the join secret, which is the same on all hosts. From this " +
				"secret, each host derives the key that signs its certificate.",
		},
		{
			Name:        "directory",
			Type:        String,
			Description: "Directory for ca.pem and host.pem. The default is certificates in state_dir.",
		},
		{
			Name:        "names",
			Type:        StringList,
			Description: "Additional names and addresses by which clients reach this host, such as a virtual address.",
		},
		{
			Name:    "lifetime",
			Type:    Duration,
			Default: nanoseconds(authority.DefaultLifetime),
			Minimum: bound(10 * time.Second),
			Maximum: bound(10 * authority.DefaultLifetime),
			Description: "How long the certificate of this host is valid. The host renews the " +
				"certificate when two thirds of this time are over.",
		},
	}}
}

// Certificates describes the certificates that pgvigil makes and renews for this host.
type Certificates struct {
	// SecretFile is the file with the join secret. Directory is where the certificates are stored.
	SecretFile string `setting:"secret_file"`
	Directory  string `setting:"directory"`
	// Names are all host names and addresses in the certificate.
	Names []string `setting:"names"`
	// Lifetime is how long a certificate is valid.
	Lifetime time.Duration `setting:"lifetime"`

	at hcl.Range
}

// CertificateKeeper returns a Keeper that makes and renews the certificates of this host. It
// returns nil if the configuration has no certificates block.
func (c *Config) CertificateKeeper() *authority.Keeper {
	if c.Certificates == nil {
		return nil
	}
	return &authority.Keeper{
		Cluster: c.Cluster.Name, SecretFile: c.Certificates.SecretFile, Directory: c.Certificates.Directory,
		Host: authority.Host{
			Member:   c.Cluster.Member,
			Names:    c.Certificates.Names,
			Lifetime: c.Certificates.Lifetime,
		},
	}
}

func (d *decoder) readCertificates(c *Config, root *decoded) {
	b := root.firstBlock(blockCertificates)
	if b == nil {
		return
	}
	c.Certificates = &Certificates{at: b.placeOf("secret_file")}
	b.fill(c.Certificates)
	c.Certificates.Directory = d.readDirectory(b, "directory", filepath.Join(c.StateDir, "certificates"))
	d.checkAbsolute(b, "secret_file")
	for _, name := range c.Certificates.Names {
		if !cluster.ValidHost(name) {
			d.diags.errorf(
				b.placeOf("names"),
				"Unusable name in \"names\"",
				"%q is neither the name of a host nor an address.",
				name,
			)
		}
	}
	c.Certificates.Names = d.hostNames(c, c.Certificates.Names)
}

// hostNames returns the names and addresses at which others reach this host.
func (d *decoder) hostNames(c *Config, more []string) []string {
	names := []string{c.Cluster.Member, "localhost", "127.0.0.1", "::1", c.Server.Host}
	if own, err := c.loader.readHostname(); err == nil {
		names = append(names, own)
	}
	if host, _, err := net.SplitHostPort(c.API.Connect); err == nil {
		names = append(names, host)
	}
	if u, err := url.Parse(d.ownPeerURL(c)); err == nil {
		names = append(names, u.Hostname())
	}
	slices.Sort(names)
	for _, name := range more {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !cluster.ValidHost(name) })
}

// ownPeerURL returns the URL at which the other members reach this host's member of the embedded
// etcd. It is empty if there is no such member.
func (d *decoder) ownPeerURL(c *Config) string {
	b := d.withoutFindings().decodeBody(embeddedSchema(), c.DCS.pluginBody(), c.DCS.header, "").firstBlock("embedded")
	if b == nil {
		return ""
	}
	name := b.text("name")
	if name == "" {
		name = c.Cluster.Member
	}
	return b.object("members")[name]
}
