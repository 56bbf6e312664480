// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"fmt"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// Router is the typed client of a router plugin.
type Router struct{ plugin *Plugin }

// Routers returns the clients of the router plugins, in the order of their specs.
func (h *Host) Routers() []*Router {
	var routers []*Router
	for _, p := range h.plugins {
		if p.spec.Kind == KindRouter {
			routers = append(routers, &Router{p})
		}
	}
	return routers
}

// Name returns the label of the router's block.
func (r *Router) Name() string { return r.plugin.spec.Name }

// Apply makes the router use the routes. After an error the router may or may not use them: call
// Apply again.
func (r *Router) Apply(ctx context.Context, routes core.Routes) error {
	request, err := routesToWire(routes)
	if err != nil {
		return fmt.Errorf("routes for plugin %s: %w", r.plugin.spec.Name, err)
	}
	s, err := r.plugin.configuredSession()
	if err != nil {
		return err
	}
	if _, err := pluginv1.NewRouterClient(s.conn).Apply(ctx, request); err != nil {
		return fmt.Errorf("routes for plugin %s: %w", r.plugin.spec.Name, err)
	}
	return nil
}

// IsPooler reports whether the plugin is running and can hold the transactions of clients back.
func (r *Router) IsPooler() bool {
	s, err := r.plugin.configuredSession()
	return err == nil && s.info.HasCapability("router.pause")
}

// Pause makes the pooler hold the transactions of clients back. It returns when no transaction is
// running any more, or returns an error after wait. The pause ends by itself after hold. After an
// error the pooler may or may not hold transactions back: call Resume.
func (r *Router) Pause(ctx context.Context, epoch cluster.Epoch, wait, hold cluster.Span) error {
	s, err := r.plugin.configuredSession()
	if err != nil {
		return err
	}
	// The pooler waits for clients. A late answer does not mean that the plugin hangs.
	_, err = pluginv1.NewRouterClient(s.conn).
		Pause(withoutSuspicion(ctx),
			&pluginv1.PauseRequest{Epoch: uint64(epoch), WaitNs: int64(wait), HoldNs: int64(hold)})
	return messageError(err)
}

// Resume ends a pause. It may be called more than once.
func (r *Router) Resume(ctx context.Context, epoch cluster.Epoch) error {
	s, err := r.plugin.configuredSession()
	if err != nil {
		return err
	}
	_, err = pluginv1.NewRouterClient(s.conn).Resume(ctx, &pluginv1.ResumeRequest{Epoch: uint64(epoch)})
	return messageError(err)
}
