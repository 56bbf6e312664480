// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// reloader applies a new configuration to a running supervisor.
type reloader struct {
	*Daemon
	plugins *configurer
	loop    interface {
		SetPolicy(p core.Policy)
		Reapply()
	}
	dog interface {
		Retime(timeout, renewEvery time.Duration) (reserve cluster.Span)
	}
	systemd *notifier
}

// handleReloads handles the requests to reload, from the loop's first tick on.
func (r *reloader) handleReloads(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-r.systemd.started:
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.Reload:
			r.systemd.notifyReloading()
			r.reloadConfig(ctx)
			r.systemd.notifyReloaded()
		}
	}
}

// reloadConfig reads the configuration again and applies what needs no restart. After any error,
// the old configuration stays in force.
func (r *reloader) reloadConfig(ctx context.Context) {
	fresh, diags := r.Load()
	if fresh != nil {
		_, found := fresh.ReadSecrets()
		diags.Merge(found)
	}
	var err error
	if !diags.HasErrors() {
		var found *config.Diagnostics
		found, err = r.plugins.applyConfig(ctx, fresh)
		diags.Merge(found)
	}
	if len(diags.List) > 0 {
		err = errors.Join(err, diags.WriteText(os.Stderr, false))
	}
	if err = errors.Join(err, diags.Err()); err != nil {
		r.Log.Error("configuration not reloaded, the old configuration stays in force", "error", err)
		return
	}
	if r.Level != nil {
		r.Level.Set(fresh.Log.Level)
	}
	policy := fresh.Policy()
	policy.Watchdog = r.dog.Retime(fresh.Watchdog.Timeout, time.Duration(policy.RenewEvery()))
	r.systemd.setWatchdogTimeout(fresh.Timing.TTL)
	r.loop.SetPolicy(policy)
	r.loop.Reapply()
	r.noteFiles(fresh, r.plugins)
	r.Log.Info("configuration reloaded")
	r.keepAccepted(fresh)
	if names := changesNeedingRestart(r.Config, fresh); len(names) > 0 {
		r.Log.Warn("some changes need a restart of the supervisor, postgresql keeps running",
			"changed", strings.Join(names, ", "))
	}
}
