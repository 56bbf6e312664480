// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/pflag"

	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
)

// connection contains the command line flags that say how to reach supervisors.
type connection struct {
	endpoints []string
	config    string
	tls       rest.TLSFiles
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
		"configuration file or directory (default: PGVIGIL_CONFIG, or else "+platform.ConfigDir+")",
	)
	f.StringVar(&c.tls.CA, "ca-file", "", "PEM file with the authorities that sign the supervisors' certificates")
	f.StringVar(&c.tls.Cert, "cert-file", "", "PEM file with the client certificate")
	f.StringVar(&c.tls.Key, "key-file", "", "PEM file with the key of the client certificate")
	f.BoolVar(&c.tls.Insecure, "insecure", false, "do not check the supervisors' certificates")
}

// supervisorClient returns a client for the supervisors that are named by flags. If there are none,
// it uses the environment, then the configuration.
func (a *App) supervisorClient() (*rest.Client, error) {
	c := &a.connection
	endpoints := c.endpoints
	if len(endpoints) == 0 && c.config == "" {
		endpoints = splitList(a.Getenv("PGVIGIL_ENDPOINT"))
	}
	if len(endpoints) == 0 {
		return a.configuredClient()
	}
	client, err := rest.New("given with --endpoint or PGVIGIL_ENDPOINT", c.tls, endpoints...)
	if err == nil {
		client.Username, client.Password = a.Getenv("PGVIGIL_USERNAME"), a.Getenv("PGVIGIL_PASSWORD")
	}
	return client, err
}

// watchingClient returns a client for a command that only looks, also while the supervisor of this
// host is down.
func (a *App) watchingClient() (*rest.Client, error) {
	c, err := a.supervisorClient()
	if err != nil {
		return nil, err
	}
	return c, c.AddSubstitutes()
}

// readingClient returns a watchingClient for a command that prints one answer. If another host
// answers in place of this one, the client says so.
func (a *App) readingClient() (*rest.Client, error) {
	c, err := a.watchingClient()
	if err != nil {
		return nil, err
	}
	c.TellSubstitute = func(substitute string, own error) {
		fmt.Fprintln(a.Err, "pgvigil: "+makeLinesPrintable(own.Error())+"\npgvigil: "+substitute+" answers instead.")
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
	return platform.ConfigDir, false
}

// configuredClient returns a client for the supervisor of this host. A user who may not read the
// configuration gets a client for the default address, which is enough to look.
func (a *App) configuredClient() (*rest.Client, error) {
	path, asked := a.configPath()
	if err := tryOpen(path); !asked && err != nil {
		source := fmt.Sprintf("the default address, because %s %s", path, describeFileError(err))
		return rest.New(source, a.connection.tls, rest.DefaultEndpoint)
	}
	cfg, diags := config.Load(path)
	if cfg == nil {
		if err := diags.WriteText(a.Err, a.useColour()); err != nil {
			return nil, err
		}
		return nil, usageErrorf("the configuration %s has errors; with --endpoint URL, pgvigil does not need it", path)
	}
	return rest.ForHost(cfg, path, a.connection.tls)
}

// tryOpen returns nil if the caller may read a file, or list a directory.
func tryOpen(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return f.Close()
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

// fetch reads a document with the client that connect returns, and also returns this client.
func fetch[T any](ctx context.Context, connect func() (*rest.Client, error), path string) (*rest.Client, *T, error) {
	client, err := connect()
	if err != nil {
		return nil, nil, err
	}
	document := new(T)
	return client, document, client.Get(ctx, path, document)
}
