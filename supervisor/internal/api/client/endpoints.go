// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sockets"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// DefaultEndpoint is where a supervisor listens unless it is configured otherwise.
const DefaultEndpoint = "http://127.0.0.1:8008"

// New returns a client for some endpoints. source says in messages where they come from.
func New(source string, files TLSFiles, endpoints ...string) (*Client, error) {
	c := &Client{source: source, distrusted: map[string]string{}}
	for _, e := range endpoints {
		if err := c.addEndpoint(e); err != nil {
			return nil, err
		}
	}
	settings, err := files.Config()
	c.http = &http.Client{Timeout: answerTimeout, Transport: &http.Transport{DialContext: c.dial, TLSClientConfig: settings}}
	return c, err
}

// ForHost returns a client for the supervisor of this host, whose configuration was read from path.
func ForHost(cfg *config.Config, path string, files TLSFiles) (*Client, error) {
	socket, scheme := filepath.Join(cfg.RunDir, api.SocketFile), "http://"
	if cfg.API.TLS != nil {
		scheme = "https://"
	}
	var username, password string
	if auth := cfg.API.Auth; auth != nil {
		secret, err := auth.ReadPassword()
		if err != nil && !accepts(socket) { // callers at the Unix socket need no password
			return nil, failure.Permission.Errorf("%w", err)
		}
		username, password = auth.Username, string(secret)
	}
	c, err := New("api.connect in "+path, files.Or(cfg.API.TLS), scheme+cfg.API.Connect)
	if err != nil {
		return nil, err
	}
	c.config, c.Username, c.Password = cfg, username, password
	c.distrusted[cfg.API.Connect] = strangerListening(cfg)
	c.PreferSocket(socket)
	return c, nil
}

// HostStatus asks the supervisor of this host for its status.
func HostStatus(ctx context.Context, cfg *config.Config, path string, files TLSFiles) (*api.Status, error) {
	c, err := ForHost(cfg, path, files)
	if err != nil {
		return nil, err
	}
	return c.Status(ctx)
}

// strangerListening returns a reason if a process of another user than the supervisor's listens at
// the address of this host's REST interface. While the supervisor is down, every account can do
// that.
func strangerListening(cfg *config.Config) string {
	s, found := sockets.Find("tcp", cfg.API.Connect)
	if !found || s.UID == 0 || s.UID == os.Geteuid() {
		return ""
	}
	if owner, err := account.Find(cfg.Server.User); err == nil && owner.UID == s.UID {
		return ""
	}
	return fmt.Sprintf("%s listens there, and not the supervisor", s.Holder())
}

// PreferSocket makes the client ask this host's supervisor over its Unix socket first. If the caller
// cannot connect to the socket, nothing changes.
func (c *Client) PreferSocket(path string) {
	if accepts(path) {
		c.socket, c.endpoints = path, slices.Insert(c.endpoints, 0, localEndpoint)
	}
}

func accepts(socket string) bool {
	conn, err := net.DialTimeout("unix", socket, dialTimeout)
	return err == nil && conn.Close() == nil
}

// AddSubstitutes lets a client from ForHost also ask the hosts of the embedded etcd, because
// supervisors usually run there. It does nothing for other clients.
func (c *Client) AddSubstitutes() error {
	if c.config == nil {
		return nil
	}
	embedded, diags := c.config.DecodeEmbedded()
	if embedded == nil || diags.HasErrors() {
		return nil // the supervisor of this host can be asked
	}
	count := len(c.endpoints)
	own := c.endpoints[count-1]
	for _, member := range embedded.Members {
		if u, err := url.Parse(member); err == nil {
			if err := c.addLearnedEndpoint(own.Scheme + "://" + net.JoinHostPort(u.Hostname(), own.Port())); err != nil {
				return err
			}
		}
	}
	c.substitutes = slices.Clone(c.endpoints[count:])
	return nil
}

func (c *Client) addEndpoint(text string) error {
	u, err := ParseEndpoint(text)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(c.endpoints, func(e *url.URL) bool { return e.Host == u.Host }) {
		c.endpoints = append(c.endpoints, u)
	}
	return nil
}

// addLearnedEndpoint adds an endpoint that a supervisor named. It is not trustworthy, because
// everybody who may write to the DCS can have put it there.
func (c *Client) addLearnedEndpoint(text string) error {
	before := len(c.endpoints)
	err := c.addEndpoint(text)
	if len(c.endpoints) > before {
		c.distrusted[c.endpoints[before].Host] = "another supervisor named this address"
	}
	return err
}

// ForEndpoint returns a client that uses only one endpoint.
func (c *Client) ForEndpoint(endpoint string) (*Client, error) {
	only := *c
	only.endpoints, only.source = nil, "from the member's record in the DCS"
	return &only, only.addLearnedEndpoint(endpoint)
}

// ParseEndpoint accepts "http://host:port", "https://host:port" and "host:port".
func ParseEndpoint(text string) (*url.URL, error) {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" ||
		strings.Trim(u.Path, "/") != "" {
		return nil, failure.Usage.Errorf("endpoint %q must have the form http://host:port or https://host:port", text)
	}
	if u.Port() == "" {
		u.Host += ":8008"
	}
	u.Path = ""
	return u, nil
}
