// SPDX-License-Identifier: Apache-2.0

package blocks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost"
)

// checkTimeout limits the check of one plugin's block.
const checkTimeout = 20 * time.Second

// Probe runs the plugin of a block for a few calls, without a supervisor.
type Probe struct{ *pluginhost.Probe }

// NewProbe returns a probe that has not started.
func NewProbe(cfg *config.Config, block config.PluginBlock) Probe {
	return Probe{pluginhost.NewProbe(slog.New(slog.DiscardHandler), specOf(cfg, block))}
}

// Schema returns the schema of the plugin's block.
func (p Probe) Schema() (config.Block, error) { return p.Probe.Schema(), nil }

// Use starts the plugin of a block and lets it check the block. If the block is valid, Use calls f
// with the plugin and the body. f may be nil.
func Use(
	ctx context.Context, cfg *config.Config, block config.PluginBlock, f func(context.Context, *pluginhost.Probe, []byte) error,
) (diags *config.Diagnostics, err error) {
	probe := NewProbe(cfg, block)
	defer func() { err = errors.Join(err, probe.Close()) }()
	if err := probe.Open(ctx); err != nil {
		return nil, err
	}
	body, _, diags, err := Check(ctx, cfg, block, probe)
	if err != nil || diags.HasErrors() || f == nil {
		return diags, err
	}
	return diags, f(ctx, probe.Probe, body)
}

// Validate checks configuration files as the supervisor does when it starts. Without plugins, it
// starts no plugin and reads no secrets.
func Validate(ctx context.Context, plugins bool, paths ...string) *config.Diagnostics {
	cfg, diags := config.Load(paths...)
	if cfg == nil || !plugins {
		return diags
	}
	_, found := cfg.ReadSecrets()
	diags.Merge(found)
	diags.Merge(cfg.CheckCertificates(time.Now()))
	for _, block := range cfg.Plugins() {
		limited, cancel := context.WithTimeout(ctx, checkTimeout)
		found, err := Use(limited, cfg, block, nil)
		cancel()
		diags.Merge(found)
		if err != nil {
			diags.Append(config.Diagnostic{
				Severity: config.Error, Summary: "The plugin did not check its block", Range: block.Range,
				Detail: fmt.Sprintf("The plugin for %s is %s: %v.", block, block.Command, err),
			})
		}
	}
	return diags
}
