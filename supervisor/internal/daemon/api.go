// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/loop"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation/desk"
)

// openAPI starts the REST interface. This happens before the plugins start, so that an address that
// cannot be used is reported first.
func (d *Daemon) openAPI(ctx context.Context, l *loop.Loop, postgres desk.Postgres, n *notifier) (*api.Server, error) {
	server, err := d.newAPI(l, postgres, n)
	if err != nil {
		return nil, err
	}
	socket, err := d.listenAPI(ctx)
	if err != nil {
		return nil, fmt.Errorf("listen of block api: %w", err)
	}
	if err := server.Serve(socket); err != nil {
		return server, err
	}
	return server, server.ServeLocal(filepath.Join(d.Config.RunDir, api.SocketFile))
}

// closeAPI gives running requests one second to end.
func closeAPI(s *api.Server) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.Close(ctx) // Close ends the remaining requests
}

func (d *Daemon) newAPI(l *loop.Loop, postgres desk.Postgres, n *notifier) (*api.Server, error) {
	c := d.Config.API
	requests := &desk.Desk{Situation: l.Situation, DCS: l.DCS, Postgres: postgres, Log: d.Log}
	out := api.Config{
		Ready: n.informed, Source: l, Operator: requests, Settings: d.settings, Events: d.events.Records, Log: d.Log, Now: bootNow,
		PlainText: d.Config.PlainTextServices(), Certificates: d.certificates.validUntil, Hindrances: requests.Hindrances,
	}
	fingerprints := []string{}
	for _, secret := range l.DCS.Seals {
		fingerprints = append(fingerprints, api.Fingerprint(secret))
	}
	out.Secrets = func() api.Secrets {
		secrets := api.Secrets{Fingerprints: fingerprints, Resealed: l.DCS.Resealed()}
		if next, err := secretfile.ReadFirstLine(d.Config.Heartbeats.SecretFile + api.NewSecretSuffix); err == nil {
			secrets.Next = api.Fingerprint([]byte(next))
		}
		return secrets
	}
	out.Start = api.Start{Hold: l.Store.Durable.Hold, Until: bootNow().Add(cluster.Span(d.Config.Timing.TTL))}
	networks, err := c.ChangeNetworks()
	if err != nil {
		return nil, err
	}
	out.Auth = api.Auth{Users: apiUsers(c), ReadersMustLogIn: c.Readers == config.ReadersUsers, ChangesFrom: networks}
	if c.TLS != nil {
		out.TLS = &api.TLS{
			CertFile:     c.TLS.CertFile,
			KeyFile:      c.TLS.KeyFile,
			ClientCAFile: c.TLS.CAFile,
			Verify:       api.Verify(c.TLS.VerifyClient),
			PlainText:    c.TLS.PlainText,
		}
		out.Auth.Verify = out.TLS.Verify
	}
	return api.New(out), nil
}

func apiUsers(c config.API) []api.User {
	var out []api.User
	if c.Auth != nil {
		out = append(out, api.User{Name: c.Auth.Username, Role: api.Admin, Password: passwordOf(*c.Auth)})
	}
	for _, u := range c.Users {
		user := api.User{Name: u.Username, Role: api.Role(u.Role)}
		if u.Password != "" || u.PasswordFile != "" {
			user.Password = passwordOf(u.APIAuth)
		}
		out = append(out, user)
	}
	return out
}

func passwordOf(a config.APIAuth) func() (string, error) {
	return func() (string, error) {
		p, err := a.ReadPassword()
		return string(p), err
	}
}
