// SPDX-License-Identifier: Apache-2.0

// Package blocks connects the plugin blocks of a configuration with the plugin host: it says how to run
// each plugin, and lets the plugin check its block.
package blocks

import (
	"context"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost"
)

// Specs returns the plugins that a configuration needs, and how the plugin host runs them.
func Specs(c *config.Config) (specs []pluginhost.Spec) {
	for _, b := range c.Plugins() {
		specs = append(specs, specOf(c, b))
	}
	return specs
}

func specOf(c *config.Config, b config.PluginBlock) pluginhost.Spec {
	spec := pluginhost.Spec{
		Kind: pluginhost.Kind(b.Kind), Name: b.Name, Command: b.Command, Args: b.Args,
		SHA256: b.SHA256, Transport: pluginhost.Transport(b.Transport), RunDir: c.RunDir, StateDir: c.StateDir,
		Optional: b.Kind == string(pluginhost.KindRouter),
		Context: pluginhost.Context{
			Member: c.Cluster.Member, Cluster: c.Cluster.Name, Launcher: platform.LauncherPath(),
			NoFailover: c.Tags.NoFailover,
			TTL:        func() cluster.Span { return cluster.Span(c.Timing.TTL) },
		},
	}
	for name, value := range b.Env {
		spec.Env = append(spec.Env, name+"="+value)
	}
	return spec
}

// bodyChecker can validate the body of a plugin's block. It is a supervised plugin, or a plugin
// that was started only for this check.
type bodyChecker interface {
	Schema() (config.Block, error)
	Validate(ctx context.Context, body []byte) ([]pluginhost.Diagnostic, error)
}

// Check decodes the body of a plugin's block by the plugin's schema, and lets the plugin
// validate it. The body is usable if the diagnostics contain no error.
func Check(
	ctx context.Context,
	c *config.Config,
	b config.PluginBlock,
	p bodyChecker,
) ([]byte, config.PathIndex, *config.Diagnostics, error) {
	schema, err := p.Schema()
	if err != nil {
		return nil, config.PathIndex{}, nil, err
	}
	body, paths, diags := c.DecodePlugin(b, schema)
	if diags.HasErrors() {
		return nil, paths, diags, nil
	}
	found, err := p.Validate(ctx, body)
	if err != nil {
		return nil, paths, diags, err
	}
	diags.Append(Locate(found, paths)...)
	return body, paths, diags, nil
}

// Locate adds the place in the configuration file to the findings of a plugin.
func Locate(found []pluginhost.Diagnostic, paths config.PathIndex) []config.Diagnostic {
	var out []config.Diagnostic
	for _, d := range found {
		severity := config.Warning
		if d.Severity == pluginhost.SeverityError {
			severity = config.Error
		}
		out = append(out, paths.Diagnostic(severity, d.Summary, d.Detail, d.Path))
	}
	return out
}
