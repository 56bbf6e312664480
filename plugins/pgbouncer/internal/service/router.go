// SPDX-License-Identifier: Apache-2.0

// Package service implements pluginv1.Router for any number of PgBouncers.
package service

import (
	"context"
	"log/slog"
	"path/filepath"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/pgbouncer/internal/config"
	"github.com/pgvigil/pgvigil/plugins/pgbouncer/internal/console"
	"github.com/pgvigil/pgvigil/plugins/sdk"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// consoleTimeout is the longest time for a console command that need not wait for clients.
const consoleTimeout = time.Second

// Router is the router of one plugin process.
type Router struct {
	pluginv1.UnimplementedRouterServer
	log *slog.Logger

	applyLock contextLock // only one Apply runs at a time
	pauseLock contextLock // only one Pause, one Resume or one end of a pause runs at a time; the lock protects hold

	hold *pauseState // nil while nothing is paused

	mu            sync.Mutex // protects the following fields
	body          config.Body
	instances     []*instance
	epochs        *sdk.Epochs
	stateDir      string
	cancelRunning context.CancelFunc // cancels the running Pause
	examine       bool               // the plugin only examines its surroundings

	// noneRuns says that the last health check found no PgBouncer running.
	noneRuns atomic.Bool
}

// New returns a router without a configuration.
func New(log *slog.Logger) *Router {
	return &Router{log: log, applyLock: newContextLock(), pauseLock: newContextLock(), cancelRunning: func() {}}
}

// instance is one PgBouncer. Only Apply uses its fields, unless their comments say something else.
type instance struct {
	console *console.Console // safe for concurrent use
	// configError is the problem that Apply has found in PgBouncer's configuration. Health reports
	// it.
	configError atomic.Pointer[setupError]
	// reloadDue reports whether PgBouncer may not know the current content of the databases_file.
	// It is true when the content has changed, and when the plugin was started.
	reloadDue bool
	// primary identifies the primary for which PgBouncer has made its connections. It is empty if
	// this is not known.
	primary string
	// waitingSince is when Health first saw clients that wait in vain. Only Health uses it.
	waitingSince time.Time
}

// contextLock is a mutex. A caller can stop waiting for it when its context ends.
type contextLock chan struct{}

func newContextLock() contextLock { return make(contextLock, 1) }

func (t contextLock) lock(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t contextLock) unlock() { <-t }

// Validate finds what is wrong with a body.
func (r *Router) Validate(_ context.Context, c sdk.Config) []*pluginv1.Diagnostic {
	body, err := config.Decode(c)
	if err != nil {
		return []*pluginv1.Diagnostic{sdk.Errorf(sdk.Path(), "body cannot be read", "%v.", err)}
	}
	return config.Validate(body)
}

// Configure activates a body. It connects to PgBouncer only for an examination. The first call
// continues a pause that an earlier process has left.
func (r *Router) Configure(ctx context.Context, c sdk.Config) []*pluginv1.Diagnostic {
	body, err := config.Decode(c)
	if err != nil {
		return []*pluginv1.Diagnostic{sdk.Errorf(sdk.Path(), "body cannot be read", "%v.", err)}
	}
	if s := r.takeSnapshot(); s.epochs != nil && reflect.DeepEqual(s.body, body) {
		return nil
	}
	instances, err := openInstances(body)
	if err != nil {
		return []*pluginv1.Diagnostic{sdk.Errorf(sdk.Path("consoles"), "invalid console", "%v.", err)}
	}
	if err := r.restoreState(c.Host.GetStateDir(), body); err != nil {
		return []*pluginv1.Diagnostic{sdk.NotNow("state cannot be read: %v", err)}
	}
	r.mu.Lock()
	old := r.instances
	r.body, r.instances, r.examine = body, instances, c.Examine
	r.mu.Unlock()
	go closeAll(old) // closeAll waits for calls that still use them
	if c.Examine {
		return r.takeSnapshot().adviseRetry(ctx)
	}
	return nil
}

func openInstances(body config.Body) ([]*instance, error) {
	var all []*instance
	for _, conninfo := range body.Consoles {
		c, err := console.Open(conninfo, body.ReadPassword)
		if err != nil {
			return nil, err
		}
		all = append(all, &instance{console: c, reloadDue: true})
	}
	return all, nil
}

// restoreState reads what an earlier process has left on disk. It does so only once.
func (r *Router) restoreState(stateDir string, body config.Body) error {
	if r.takeSnapshot().epochs != nil {
		return nil
	}
	r.pauseLock <- struct{}{}
	defer r.pauseLock.unlock()
	epochs, err := sdk.OpenEpochs(filepath.Join(stateDir, "epoch"))
	if err != nil {
		return err
	}
	if err := r.restorePause(filepath.Join(stateDir, pauseFileName), body); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.epochs, r.stateDir = epochs, stateDir
	return nil
}

func closeAll(instances []*instance) {
	for _, i := range instances {
		i.console.Close()
	}
}

// snapshot is a copy of the configuration for the duration of one call.
type snapshot struct {
	body      config.Body
	instances []*instance
	epochs    *sdk.Epochs
	stateDir  string
	examine   bool
}

func (r *Router) takeSnapshot() snapshot {
	r.mu.Lock()
	defer r.mu.Unlock()
	return snapshot{r.body, r.instances, r.epochs, r.stateDir, r.examine}
}

// Stop ends a pause and closes the connections.
func (r *Router) Stop(ctx context.Context) error {
	r.cancelPause()
	if err := r.pauseLock.lock(ctx); err != nil {
		return err
	}
	defer r.pauseLock.unlock()
	defer closeAll(r.takeSnapshot().instances)
	return r.resumeAll(ctx)
}
