// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/schema"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// Probe runs one plugin for a few calls. It does not restart the plugin. It changes nothing in the
// directories of a running supervisor, and does not disturb the supervisor's plugins.
type Probe struct {
	spec    Spec
	log     *slog.Logger
	spawner *spawner
	session *session
	scratch string
	// runDir is the directory that a supervisor would use instead of scratch.
	runDir string
}

// NewProbe returns a probe that has not started. It uses temporary directories instead of RunDir
// and StateDir of the Spec.
func NewProbe(log *slog.Logger, spec Spec) *Probe { return &Probe{spec: spec, log: log} }

// Open starts the plugin. The context limits the start. Close must be called, even after an error.
func (p *Probe) Open(ctx context.Context) error {
	scratch, err := os.MkdirTemp("", "pgvigil-")
	if err != nil {
		return fmt.Errorf("temporary directory of probe: %w", err)
	}
	p.scratch, p.runDir = scratch, p.spec.RunDir
	p.spec.RunDir, p.spec.StateDir = scratch, scratch
	if err := p.spec.check(); err != nil {
		return err
	}
	if err := prepareDirectories(p.spec); err != nil {
		return err
	}
	p.spawner = startSpawner()
	p.session, err = startSession(ctx, p.spec, p.spawner, p.log)
	return err
}

// Info returns what the plugin says about itself. Open must have succeeded.
func (p *Probe) Info() Info { return p.session.info }

// Schema returns the schema of the plugin's block. Open must have succeeded.
func (p *Probe) Schema() schema.Block { return p.session.schema }

// Validate lets the plugin check a body. Open must have succeeded.
func (p *Probe) Validate(ctx context.Context, body []byte) ([]Diagnostic, error) {
	return p.session.validateBody(ctx, body, p.session.hostContext())
}

// CanExamine reports whether the plugin supports Examine. Open must have succeeded.
func (p *Probe) CanExamine() bool { return p.Info().HasCapability(string(p.spec.Kind) + ".examine") }

// Examine sends the plugin a body, lets it examine the host without any change, and returns its
// health. CanExamine must be true. If one of the diagnostics is an error, the plugin is not asked
// for its health.
func (p *Probe) Examine(
	ctx context.Context,
	body []byte,
) (found []Diagnostic, healthy bool, message string, err error) {
	found, err = p.session.applyBody(ctx, body, true)
	if err != nil || HasErrors(found) {
		return found, false, "", err
	}
	answer, err := p.session.askHealth(ctx)
	return found, answer.GetHealthy(), answer.GetMessage(), err
}

// Read reads keys from a DCS, like DCS.Read. Examine must have succeeded.
func (p *Probe) Read(ctx context.Context, prefix string, only ...string) (dcsdata.ReadResult, error) {
	answer, err := pluginv1.NewDCSClient(p.session.conn).Read(ctx, &pluginv1.ReadRequest{Prefix: prefix, Only: only})
	if err != nil {
		return dcsdata.ReadResult{}, messageError(err)
	}
	return viewFromWire(answer, prefix)
}

// Close stops the plugin.
func (p *Probe) Close() error {
	var errs []error
	if p.session != nil && !p.session.stopProcess() {
		errs = append(errs, fmt.Errorf("process %d of plugin %s does not end", p.session.processID(), p.spec.Name))
	}
	if p.spawner != nil {
		p.spawner.close()
	}
	if p.scratch != "" {
		errs = append(errs, os.RemoveAll(p.scratch))
	}
	return errors.Join(errs...)
}
