// SPDX-License-Identifier: Apache-2.0

// Package dcsserver runs a member of the embedded etcd. The member needs a process of its own,
// because it must survive restarts of the supervisor.
package dcsserver

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"time"
)

// Config describes a member. A zero value of an optional setting stands for its default.
type Config struct {
	// Cluster and Namespace are those of the supervisor. Together they keep two clusters on one
	// network apart.
	Cluster, Namespace string
	// Supervisor is the name of this host's member of the pgvigil cluster.
	Supervisor string
	// Name is the name of this member. It is a key of Members.
	Name string
	// DataDir is an absolute path. A missing directory is created with mode 0700.
	DataDir string
	// ListenClient and ListenPeer are URLs to listen on, such as http://10.0.0.1:2379.
	ListenClient, ListenPeer string
	// Members contains the peer URLs of all members by name. There are one to five members, and
	// they are the same on every host.
	Members map[string]string
	// Heartbeat is the time between two heartbeats of the etcd leader. The default is 50 ms.
	Heartbeat time.Duration
	// Election is how long the etcd leader may be silent before the members elect another one. The
	// default is 500 ms, the minimum 5 heartbeats.
	Election time.Duration
	// QuotaBytes limits the size of the database. The default is 512 MiB.
	QuotaBytes int64
	// CompactionRetention is how long etcd keeps old revisions. The default is one hour.
	CompactionRetention time.Duration
	// ClientTLS and PeerTLS are required for https URLs, and must be nil for http URLs.
	ClientTLS, PeerTLS *TLS
	// Ready is called once, when the member serves clients. It may be nil.
	Ready func() `json:"-"`
}

// TLS names PEM files. If CAFile is set, the other side must show a certificate of one of its
// authorities. If Hosts is not empty, the certificate must also be that of one of these hosts.
type TLS struct {
	CertFile, KeyFile, CAFile string
	Hosts                     []string
}

const (
	defaultHeartbeat = 50 * time.Millisecond
	defaultElection  = 500 * time.Millisecond
	defaultQuota     = 512 << 20
	defaultRetention = time.Hour
)

func (c Config) withDefaults() Config {
	c.Heartbeat = cmp.Or(c.Heartbeat, defaultHeartbeat)
	c.Election = cmp.Or(c.Election, defaultElection)
	c.QuotaBytes = cmp.Or(c.QuotaBytes, defaultQuota)
	c.CompactionRetention = cmp.Or(c.CompactionRetention, defaultRetention)
	return c
}

// Validate returns everything that is wrong with the settings. It accesses no files and no network.
func (c Config) Validate() error {
	c = c.withDefaults()
	var all []error
	if c.Cluster == "" {
		all = append(all, errors.New("cluster has no name"))
	}
	if !filepath.IsAbs(c.DataDir) {
		all = append(all, fmt.Errorf("data directory %q: not an absolute path", c.DataDir))
	}
	if n := len(c.Members); n < 1 || n > 5 {
		all = append(all, fmt.Errorf("%d members: not one to five", n))
	}
	if _, ok := c.Members[c.Name]; !ok {
		all = append(all, fmt.Errorf("name %q: not among the members", c.Name))
	}
	if c.Election < 5*c.Heartbeat {
		all = append(all, fmt.Errorf("election %s: less than five heartbeats of %s", c.Election, c.Heartbeat))
	}
	return errors.Join(append(all, c.validateURLs())...)
}

func (c Config) validateURLs() error {
	all := []error{
		checkURL("listen_client", c.ListenClient, c.ClientTLS),
		checkURL("listen_peer", c.ListenPeer, c.PeerTLS),
	}
	for name, peer := range c.Members {
		all = append(all, checkURL("member "+name, peer, c.PeerTLS))
	}
	return errors.Join(all...)
}

// checkURL requires scheme, host and port. It requires a certificate for https and refuses one for
// http.
func checkURL(what, raw string, tls *TLS) error {
	u, err := url.Parse(raw)
	if err != nil || u.Hostname() == "" || u.Port() == "" {
		return fmt.Errorf("%s %q: not a URL with scheme, host and port", what, raw)
	}
	switch {
	case u.Scheme != "http" && u.Scheme != "https":
		return fmt.Errorf("%s %q: scheme is neither http nor https", what, raw)
	case u.Scheme == "https" && tls == nil:
		return fmt.Errorf("%s %q: https without a certificate", what, raw)
	case u.Scheme == "http" && tls != nil:
		return fmt.Errorf("%s %q: http with a certificate", what, raw)
	}
	return nil
}

// clusterToken returns the name of the etcd cluster. Members with different tokens do not join each
// other.
func (c Config) clusterToken() string { return "pgvigil:" + c.Namespace + "/" + c.Cluster }

// clientURL returns the URL at which clients reach a member. The host is that of the member's peer
// URL, scheme and port are those of our own listener. All URLs must have been validated.
func (c Config) clientURL(member string) url.URL {
	listen, peer := mustParse(c.ListenClient), mustParse(c.Members[member])
	return url.URL{Scheme: listen.Scheme, Host: net.JoinHostPort(peer.Hostname(), listen.Port())}
}

// mustParse parses a URL that Validate has accepted.
func mustParse(raw string) url.URL {
	u, err := url.Parse(raw)
	if err != nil {
		panic(fmt.Sprintf("URL %q was validated: %v", raw, err))
	}
	return *u
}
