// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/observe"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/rewind"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/roles"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/selftest"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/slots"
	"github.com/pgvigil/pgvigil/plugins/sdk"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Server implements the Postgres service. It does nothing until Configure is called.
type Server struct {
	pluginv1.UnimplementedPostgresServer
	log      *slog.Logger
	observer *observe.Observer
	settings *settings.Keeper
	roles    *roles.Keeper
	slots    *slots.Keeper
	// epochs is set by the first Configure, before any call that has an epoch.
	epochs *sdk.Epochs
	// longCall contains a token while a long call runs.
	longCall chan struct{}
	// rewinding is true while the long call is a rewind.
	rewinding atomic.Bool
	// rehearsed is true if systemd has proven that it can start PostgreSQL's unit. Only the long
	// call uses this field.
	rehearsed bool
	// loginRefusedSince is the time since which the source has refused every login for a rewind.
	// Only the long call uses this field.
	loginRefusedSince time.Time
	spare             instance.Spare
	// testing is locked while a self-test uses tester.
	testing sync.Mutex
	tester  selftest.Tester
	// adoptedPID is the last server that was found running without the launcher.
	adoptedPID atomic.Int64

	cancel context.CancelFunc
	wait   sync.WaitGroup
}

// New allocates a Server.
func New(log *slog.Logger) *Server {
	s := &Server{log: log, longCall: make(chan struct{}, 1)}
	source := &observerSource{s: s}
	s.observer = observe.New(source)
	s.settings = settings.New(log, s.observer)
	s.roles = roles.New(log, s.settings.Config, &s.spare, s.observer.Wake)
	s.slots = slots.New(log, s.settings, s.observer, &s.spare)
	source.Keeper = s.settings
	return s
}

// Capabilities returns the capabilities that the plugin offers.
func Capabilities() []string {
	var out []string
	for _, verb := range []string{"observe", "bootstrap", "clone", "start", "stop", "promote", "follow", "detach", "rewind", "checkpoint", "apply", "hindrances", "previewadoption", "endsessions", "examine", "selftest"} {
		out = append(out, "postgres."+verb)
	}
	return out
}

// observerSource tells the observer what it needs to know about the server.
type observerSource struct {
	*settings.Keeper
	s *Server
}

// RoleRepair implements observe.Source.
func (o observerSource) RoleRepair() string { return o.s.roles.RoleRepair() }

// WhyUnusable implements observe.Source.
func (o observerSource) WhyUnusable() (why string, halfRewound bool) {
	broken, err := datadir.Rewinding.IsSet(o.Config())
	switch {
	case err != nil:
		return err.Error(), false
	case !broken:
		return "", false
	case o.s.rewinding.Load():
		return "a rewind is under way", false
	}
	return rewind.InterruptedMessage, true
}

// AddFindings implements observe.Source.
func (o observerSource) AddFindings(state *pluginv1.ObserveResponse) {
	addVerdict(o.Config(), o.Intent().Claim, state)
}
