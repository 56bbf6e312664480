// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sockets"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
)

const (
	defaultConfig   = "/etc/pgvigil"
	defaultEndpoint = "http://127.0.0.1:8008"
)

// connection contains the command line flags that say how to reach supervisors.
type connection struct {
	endpoints                 []string
	config                    string
	caFile, certFile, keyFile string
	insecure                  bool
}

func (c *connection) addFlags(f *pflag.FlagSet) {
	f.StringArrayVar(
		&c.endpoints,
		"endpoint",
		nil,
		"URL of a supervisor's REST interface; repeat the flag for several supervisors (default: PGVIGIL_ENDPOINT)",
	)
	f.StringVarP(
		&c.config,
		"config",
		"c",
		"",
		"configuration file or directory (default: PGVIGIL_CONFIG, or else "+defaultConfig+")",
	)
	f.StringVar(&c.caFile, "ca-file", "", "PEM file with the authorities that sign the supervisors' certificates")
	f.StringVar(&c.certFile, "cert-file", "", "PEM file with the client certificate")
	f.StringVar(&c.keyFile, "key-file", "", "PEM file with the key of the client certificate")
	f.BoolVar(&c.insecure, "insecure", false, "do not check the supervisors' certificates")
}

// supervisorClient returns a client for the supervisors that are named by flags. If there are none,
// it uses the environment, then the configuration.
func (a *App) supervisorClient() (*client, error) {
	c := &a.connection
	endpoints := c.endpoints
	if len(endpoints) == 0 && c.config == "" {
		endpoints = splitList(a.Getenv("PGVIGIL_ENDPOINT"))
	}
	if len(endpoints) == 0 {
		return a.configuredClient()
	}
	cl := newClient("given with --endpoint or PGVIGIL_ENDPOINT")
	cl.username, cl.password = a.Getenv("PGVIGIL_USERNAME"), a.Getenv("PGVIGIL_PASSWORD")
	for _, e := range endpoints {
		if err := cl.addEndpoint(e); err != nil {
			return nil, err
		}
	}
	return cl, c.configureTLS(cl, nil)
}

// watchingClient returns a client for a command that only looks, also while the supervisor of this
// host is down. Then the client asks the hosts of the embedded etcd, because supervisors usually
// run there.
func (a *App) watchingClient() (*client, error) {
	c, err := a.supervisorClient()
	if err != nil || c.config == nil {
		return c, err
	}
	embedded, diags := c.config.DecodeEmbedded()
	own, err := url.Parse(c.endpoints[len(c.endpoints)-1].String())
	if embedded == nil || diags.HasErrors() || err != nil {
		return c, nil //nolint:nilerr // the supervisor of this host can be asked
	}
	ownEndpoints := len(c.endpoints)
	for _, member := range embedded.Members {
		if u, err := url.Parse(member); err == nil {
			other := url.URL{Scheme: own.Scheme, Host: net.JoinHostPort(u.Hostname(), own.Port())}
			if err := c.addLearnedEndpoint(other.String()); err != nil {
				return nil, err
			}
		}
	}
	c.substitutes = slices.Clone(c.endpoints[ownEndpoints:])
	return c, nil
}

// readingClient returns a watchingClient for a command that prints one answer. If another host
// answers in place of this one, the client says so.
func (a *App) readingClient() (*client, error) {
	c, err := a.watchingClient()
	if err != nil {
		return nil, err
	}
	c.tellSubstitute = func(substitute *url.URL, own error) {
		fmt.Fprintln(a.Err, "pgvigil: "+makeLinesPrintable(own.Error())+"\npgvigil: "+c.displayName(substitute)+" answers instead.")
	}
	return c, nil
}

// configPath returns the path of the configuration, and whether the user chose this path.
func (a *App) configPath() (string, bool) {
	if path := a.connection.config; path != "" {
		return path, true
	}
	if path := a.Getenv("PGVIGIL_CONFIG"); path != "" {
		return path, true
	}
	return defaultConfig, false
}

// configuredClient returns a client for the supervisor of this host. A user who may not read the
// configuration gets a client for the default address, which is enough to look.
func (a *App) configuredClient() (*client, error) {
	path, asked := a.configPath()
	if err := tryOpen(path); !asked && err != nil {
		cl := newClient(fmt.Sprintf("the default address, because %s %s", path, describeFileError(err)))
		return cl, errors.Join(cl.addEndpoint(defaultEndpoint), a.connection.configureTLS(cl, nil))
	}
	loader := &config.Loader{}
	cfg, diags := loader.Load(path)
	if cfg == nil {
		if err := diags.WriteText(a.Err, a.useColour()); err != nil {
			return nil, err
		}
		return nil, usageErrorf("the configuration %s has errors; with --endpoint URL, pgvigil does not need it", path)
	}
	return a.clientOf(cfg, path)
}

// tryOpen returns nil if the caller may read a file, or list a directory.
func tryOpen(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return f.Close()
}

func (a *App) clientOf(cfg *config.Config, path string) (*client, error) {
	cl := newClient("api.connect in " + path)
	cl.config = cfg
	if err := cl.useSocket(filepath.Join(cfg.RunDir, api.SocketFile)); err != nil {
		return nil, err
	}
	scheme := "http"
	if cfg.API.TLS != nil {
		scheme = "https"
	}
	if auth := cfg.API.Auth; auth != nil {
		password, err := auth.ReadPassword()
		if err != nil && cl.socket == "" { // callers at the Unix socket need no password
			return nil, codedErrorf(ExitPermission, "%w", err)
		}
		cl.username, cl.password = auth.Username, string(password)
	}
	if err := cl.addEndpoint(scheme + "://" + cfg.API.Connect); err != nil {
		return nil, err
	}
	if why := strangerListening(cfg); why != "" {
		cl.distrusted[cfg.API.Connect] = why
	}
	return cl, a.connection.configureTLS(cl, cfg.API.TLS)
}

// localStatus asks the supervisor of a configuration for its status.
func (a *App) localStatus(ctx context.Context, cfg *config.Config, path string) (*api.Status, error) {
	client, err := a.clientOf(cfg, path)
	if err != nil {
		return nil, err
	}
	return client.fetchStatus(ctx)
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

// useSocket makes the client ask this host's supervisor over its Unix socket first. If the caller
// cannot connect to the socket, nothing changes.
func (c *client) useSocket(path string) error {
	conn, err := net.DialTimeout("unix", path, dialTimeout)
	if err != nil {
		return nil //nolint:nilerr // the other endpoints are asked
	}
	c.socket = path
	return errors.Join(conn.Close(), c.addEndpoint(localEndpoint))
}

// configureTLS sets up TLS for a client. For files without a flag, it uses the certificate files of
// this host's REST interface.
func (c *connection) configureTLS(cl *client, own *config.APITLS) error {
	settings, err := c.tlsConfig(own)
	if err != nil {
		return err
	}
	cl.useTLS(settings)
	return nil
}

// tlsConfig reads the certificate files.
func (c *connection) tlsConfig(own *config.APITLS) (*tls.Config, error) {
	files := *c
	if own != nil && files.caFile == "" {
		files.caFile = own.CAFile
	}
	if own != nil && files.certFile == "" {
		files.certFile, files.keyFile = own.CertFile, own.KeyFile
	}
	settings := &tls.Config{
		MinVersion:         tls.VersionTLS12,
		InsecureSkipVerify: c.insecure,
	} //nolint:gosec // the user chose --insecure
	if files.caFile != "" {
		pem, err := os.ReadFile(files.caFile)
		if err != nil {
			return nil, usageErrorf("authorities: %w", err)
		}
		settings.RootCAs = x509.NewCertPool()
		if !settings.RootCAs.AppendCertsFromPEM(pem) {
			return nil, usageErrorf("authorities: %s contains no certificate", files.caFile)
		}
	}
	if files.certFile != "" {
		pair, err := tls.LoadX509KeyPair(files.certFile, files.keyFile)
		if err != nil {
			return nil, codedErrorf(ExitPermission, "client certificate: %w", err)
		}
		settings.Certificates = []tls.Certificate{pair}
	}
	return settings, nil
}

// parseEndpoint accepts "http://host:port", "https://host:port" and "host:port".
func parseEndpoint(text string) (*url.URL, error) {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" ||
		strings.Trim(u.Path, "/") != "" {
		return nil, usageErrorf("endpoint %q must have the form http://host:port or https://host:port", text)
	}
	if u.Port() == "" {
		u.Host += ":8008"
	}
	u.Path = ""
	return u, nil
}

func splitList(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

func describeFileError(err error) string {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "does not exist"
	case errors.Is(err, fs.ErrPermission):
		return "cannot be read by this user"
	}
	return err.Error()
}
