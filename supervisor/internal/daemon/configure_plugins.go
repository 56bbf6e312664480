// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
)

// minRetryWait and maxRetryWait bound the time between two attempts to configure a router. The time
// doubles with every failure.
const minRetryWait, maxRetryWait = time.Second, 30 * time.Second

// configurer sends the plugins the bodies of their configuration blocks. Its methods are not safe
// for concurrent use, except waitForEnd.
type configurer struct {
	host *pluginhost.Host
	log  *slog.Logger

	running sync.WaitGroup
	// currentBodies contains the body that each plugin uses now, by the plugin's name. ttl is the
	// TTL that the plugins get together with their bodies.
	currentBodies map[string][]byte
	ttl           atomic.Int64
	late          lateRouters
}

// newConfigurer returns a configurer with a new plugin host. The host is not open yet.
func newConfigurer(log *slog.Logger, specs []pluginhost.Spec) *configurer {
	c := &configurer{log: log}
	for i := range specs {
		specs[i].Context.TTL = func() cluster.Span { return cluster.Span(c.ttl.Load()) }
	}
	c.host = pluginhost.New(log, specs...)
	return c
}

// lateRouters contains the routers that were down or refused their configuration, and the running
// attempts to configure them.
type lateRouters struct {
	cfg     *config.Config
	blocks  []config.PluginBlock
	cancel  context.CancelFunc // nil before the first attempt
	running sync.WaitGroup
}

// validBody is a block whose body was accepted by its plugin.
type validBody struct {
	block config.PluginBlock
	body  []byte
	paths config.PathIndex
}

// applyConfig lets every plugin validate its body. If all bodies are valid, applyConfig configures
// the plugins with them. The diagnostics contain the findings of all plugins.
//
// Two cases are not errors: a router is down, or a router accepts its body but cannot use it now.
// Then the supervisor tries again in the background, and PostgreSQL does not wait for the router.
func (c *configurer) applyConfig(ctx context.Context, cfg *config.Config) (*config.Diagnostics, error) {
	c.stopLateAttempts()
	diags, err := c.configureAll(ctx, cfg)
	c.configureLateRouters(ctx)
	return diags, err
}

func (c *configurer) configureAll(ctx context.Context, cfg *config.Config) (*config.Diagnostics, error) {
	well, late, diags, err := c.validateBodies(ctx, cfg)
	if err != nil || diags.HasErrors() {
		return diags, err
	}
	bodies, before := map[string][]byte{}, c.ttl.Swap(int64(cfg.Timing.TTL))
	for _, j := range well {
		found, err := c.host.Plugin(j.block.Name).Configure(ctx, j.body)
		switch {
		case isOptional(j.block) && (err != nil || pluginhost.HasErrors(found)):
			late = append(late, j.block) // the next attempt follows at once and logs the reason
			continue
		}
		diags.Append(blocks.Locate(found, j.paths)...)
		switch {
		case err != nil:
			err = fmt.Errorf("%s: %w", j.block, err)
		}
		if err != nil || diags.HasErrors() {
			c.ttl.Store(before)
			c.restoreBodies(ctx, bodies)
			return diags, err
		}
		bodies[j.block.Name] = j.body
	}
	c.currentBodies, c.late.cfg, c.late.blocks = bodies, cfg, late
	return diags, nil
}

// validateBodies lets every plugin validate its body. It also returns the routers that cannot be
// asked.
func (c *configurer) validateBodies(
	ctx context.Context,
	cfg *config.Config,
) (well []validBody, late []config.PluginBlock, all *config.Diagnostics, err error) {
	all = cfg.Diagnostics()
	for _, b := range cfg.Plugins() {
		p := c.host.Plugin(b.Name)
		if p == nil || string(p.Kind()) != b.Kind {
			continue // the plugin was added after the start, so it needs a restart
		}
		body, paths, diags, err := blocks.Check(ctx, cfg, b, p)
		all.Merge(diags)
		switch {
		case err != nil && isOptional(b):
			c.log.Warn("router plugin is down, and is configured when the plugin runs again",
				"plugin", b.Name, "error", err)
			late = append(late, b)
		case err != nil:
			return nil, nil, all, fmt.Errorf("%s: %w", b, err)
		case !diags.HasErrors():
			well = append(well, validBody{b, body, paths})
		}
	}
	return well, late, all, nil
}

func isOptional(b config.PluginBlock) bool { return b.Kind == string(pluginhost.KindRouter) }

// restoreBodies configures the changed plugins with their earlier bodies again.
func (c *configurer) restoreBodies(ctx context.Context, changed map[string][]byte) {
	for name := range changed {
		body, ok := c.currentBodies[name]
		if !ok {
			continue
		}
		if found, err := c.host.Plugin(name).Configure(ctx, body); err != nil || pluginhost.HasErrors(found) {
			c.log.Error("plugin refused its earlier configuration", "plugin", name, "error", err)
		}
	}
}

// configureLateRouters starts the attempts to configure the late routers. Each attempt waits until
// its router is up. The attempts continue until the router accepts its configuration.
func (c *configurer) configureLateRouters(ctx context.Context) {
	ctx, c.late.cancel = context.WithCancel(ctx)
	for _, b := range c.late.blocks {
		cfg := c.late.cfg
		c.late.running.Go(func() {
			told := ""
			for wait := minRetryWait; ctx.Err() == nil; wait = min(2*wait, maxRetryWait) {
				err := c.configureRouter(ctx, cfg, b)
				if err == nil || ctx.Err() != nil {
					return
				}
				if err.Error() != told {
					told = err.Error()
					c.log.Warn("router not configured, the supervisor tries again", "plugin", b.Name, "error", err)
				}
				sleep.WithContext(ctx, wait)
			}
		})
	}
}

// stopLateAttempts cancels the attempts to configure late routers, and waits until they have ended.
func (c *configurer) stopLateAttempts() {
	if c.late.cancel != nil {
		c.late.cancel()
	}
	c.late.running.Wait()
}

// configureRouter waits until a router is up, and configures it. After an error the caller tries
// again.
func (c *configurer) configureRouter(ctx context.Context, cfg *config.Config, b config.PluginBlock) error {
	p := c.host.Plugin(b.Name)
	if err := p.WaitUntilReady(ctx); err != nil {
		return err
	}
	body, paths, diags, err := blocks.Check(ctx, cfg, b, p)
	if err == nil && !diags.HasErrors() {
		var found []pluginhost.Diagnostic
		found, err = p.Configure(ctx, body)
		diags.Append(blocks.Locate(found, paths)...)
	}
	if err == nil {
		err = diags.Err()
	}
	if err != nil {
		p.SetConfigError(err)
		return err
	}
	c.log.Info("router configured", "plugin", b.Name)
	return nil
}

// waitForEnd returns when all goroutines of the configurer have ended, and all that others added to
// the wait group running. The caller must have cancelled their context.
func (c *configurer) waitForEnd() {
	c.running.Wait()
	c.stopLateAttempts()
}
