// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/loop"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// PluginSpecs returns the plugins that a configuration needs, and how the plugin host runs them.
func PluginSpecs(c *config.Config) []pluginhost.Spec {
	context := pluginhost.Context{
		Member: c.Cluster.Member, Cluster: c.Cluster.Name, Launcher: LauncherPath(),
		NoFailover: c.Tags.NoFailover,
		TTL:        func() cluster.Span { return cluster.Span(c.Timing.TTL) },
	}
	var specs []pluginhost.Spec
	for _, b := range c.Plugins() {
		specs = append(specs, pluginhost.Spec{
			Kind: pluginhost.Kind(b.Kind), Name: b.Name, Command: b.Command, Args: b.Args, Env: formatEnv(b.Env),
			SHA256: b.SHA256, Transport: pluginhost.Transport(b.Transport), RunDir: c.RunDir, StateDir: c.StateDir,
			Context: context, Optional: b.Kind == string(pluginhost.KindRouter),
		})
	}
	return specs
}

// checkInstalled returns an error that names the plugins that are required and not installed.
func checkInstalled(specs []pluginhost.Spec) error {
	var errs []error
	for _, s := range specs {
		if _, err := os.Stat(s.Command); errors.Is(err, fs.ErrNotExist) && !s.Optional {
			errs = append(
				errs,
				fmt.Errorf(
					"plugin %s is not installed: there is no %s (plugin_dir, or command in its plugin block, "+
						"says where it is)",
					s.Name,
					s.Command,
				),
			)
		}
	}
	return errors.Join(errs...)
}

func formatEnv(env map[string]string) []string {
	var out []string
	for k, v := range env {
		out = append(out, k+"="+v)
	}
	return out
}

// LauncherPath returns the path of pgvigil-launcher.
func LauncherPath() string { return FindProgram("pgvigil-launcher") }

// FindProgram returns the path of a program that only pgvigil itself starts. The program is in the
// directory of this binary, or else where the packages install it.
func FindProgram(program string) string {
	if self, err := os.Executable(); err == nil {
		beside := filepath.Join(filepath.Dir(self), program)
		if _, err := os.Stat(beside); err == nil {
			return beside
		}
	}
	return filepath.Join("/usr/libexec/pgvigil", program)
}

// bodyChecker can validate the body of a plugin's block. It is a supervised plugin, or a plugin
// that was started only for this check.
type bodyChecker interface {
	Schema() (config.Block, error)
	Validate(ctx context.Context, body []byte) ([]pluginhost.Diagnostic, error)
}

// ProbedPlugin is a plugin that was started only to validate its body, in the form that CheckBody
// needs. Its schema is already known.
type ProbedPlugin struct{ *pluginhost.Probe }

// Schema returns the schema of the plugin's block.
func (a ProbedPlugin) Schema() (config.Block, error) { return a.Probe.Schema(), nil }

// CheckBody decodes the body of a plugin's block by the plugin's schema, and lets the plugin
// validate it. The body is usable if the diagnostics contain no error.
func CheckBody(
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
	diags.Append(locateFindings(found, paths)...)
	return body, paths, diags, nil
}

// locateFindings adds the place in the configuration file to the findings of a plugin.
func locateFindings(found []pluginhost.Diagnostic, paths config.PathIndex) []config.Diagnostic {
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

func listRouters(h *pluginhost.Host) []loop.Router {
	var out []loop.Router
	for _, r := range h.Routers() {
		out = append(out, r)
	}
	return out
}

// pluginStatus returns the list of plugins for a snapshot.
func pluginStatus(h *pluginhost.Host) []status.Plugin {
	var out []status.Plugin
	for _, s := range h.Status() {
		out = append(out, status.Plugin{
			Name: s.Name, Kind: string(s.Kind), Version: s.Version, PID: s.PID, Up: s.Up && s.Configured,
			Healthy: s.Up && s.Configured && s.Healthy, Restarts: s.Restarts, Message: s.Message, Remark: s.Remark,
			Servers: s.Servers, ServersAnswering: s.ServersAnswering, Voters: s.Voters,
			Blocked: s.Blocked, Passing: s.Passing,
		})
	}
	return out
}
