// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/observe"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/rewind"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/selftest"
	"github.com/pgvigil/pgvigil/plugins/sdk"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Server implements the Postgres service. It does nothing until Configure is called.
type Server struct {
	pluginv1.UnimplementedPostgresServer
	log      *slog.Logger
	observer *observe.Observer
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
	// siteUse is locked from the check of the operator's settings until the result is in use.
	// Otherwise the result for an earlier configuration could replace the result for a later one.
	siteUse sync.Mutex
	// files is locked while the intent and the configuration files change.
	files sync.Mutex

	mu             sync.Mutex
	config         *config.Config
	intent         pgconf.Intent
	site           *pgconf.Site // the operator's settings from which the files are written
	checkedSite    *pgconf.Site // the result of the last check; the checked body may never have been activated
	epochs         *sdk.Epochs
	syncProof      latestSyncProof
	detachedStart  *detachedStart
	trouble        string
	logStart       int64
	adoptedPID     int // the PID of the last server that was found running without the launcher
	lastRoleRepair roleRepair
	delaySuspended time.Time // when the replay delay was last suspended

	cancel context.CancelFunc
	wait   sync.WaitGroup
}

// New allocates a Server.
func New(log *slog.Logger) *Server {
	s := &Server{log: log, longCall: make(chan struct{}, 1)}
	s.observer = observe.New(observerSource{s})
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
type observerSource struct{ s *Server }

// Config implements observe.Source.
func (o observerSource) Config() *config.Config {
	o.s.mu.Lock()
	defer o.s.mu.Unlock()
	return o.s.config
}

// Intent implements observe.Source.
func (o observerSource) Intent() pgconf.Intent {
	o.s.mu.Lock()
	defer o.s.mu.Unlock()
	return o.s.intent
}

// StartFailure implements observe.Source.
func (o observerSource) StartFailure() (string, int64) {
	o.s.mu.Lock()
	defer o.s.mu.Unlock()
	return o.s.trouble, o.s.logStart
}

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

// setTrouble notes why a start failed, and where PostgreSQL's log ended before that start.
func (s *Server) setTrouble(message string, logStart int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trouble, s.logStart = message, logStart
}

// currentConfig returns the configuration in force.
func (s *Server) currentConfig() *config.Config { return observerSource{s}.Config() }

// changeIntent changes the intent, stores it, and updates the files of the data directory. It
// reports whether a file changed. The data directory must exist.
func (s *Server) changeIntent(c *config.Config, f func(*pgconf.Intent)) (changed bool, err error) {
	s.files.Lock()
	defer s.files.Unlock()
	in := observerSource{s}.Intent()
	f(&in)
	if err := in.Save(c); err != nil {
		return false, err
	}
	if err := s.updateDetachedStart(c, in); err != nil {
		return false, err
	}
	s.mu.Lock()
	s.intent, in.Site = in, s.site
	s.mu.Unlock()
	// c may be older than the configuration in force, for example during a start.
	if err := pgconf.WritePasswords(s.currentConfig()); err != nil {
		return false, err
	}
	return pgconf.WriteConfigFiles(c, c.DataDir, in)
}

// writePasswords writes the password file by the configuration in force.
func (s *Server) writePasswords() error {
	s.files.Lock()
	defer s.files.Unlock()
	return pgconf.WritePasswords(s.currentConfig())
}

// AddFindings implements observe.Source.
func (o observerSource) AddFindings(state *pluginv1.ObserveResponse) {
	addVerdict(o.Config(), o.Intent().Claim, state)
}
