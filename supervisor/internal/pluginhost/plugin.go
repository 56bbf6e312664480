// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"

	"github.com/pgvigil/pgvigil/supervisor/internal/config/schema"
)

// ErrDown is wrapped by the error of every call that was not sent because the plugin is not running
// or not configured.
var ErrDown = errors.New("plugin is down")

// Plugin is a plugin that the host keeps running.
type Plugin struct {
	spec    Spec
	log     *slog.Logger
	spawner *spawner
	backoff backoff

	// bodyMutex is held while the plugin gets a new body, and while its process is being restarted.
	bodyMutex sync.Mutex

	mu            sync.Mutex
	session       *session // nil while the plugin is down
	status        Status
	loggedProblem string // the last logged problem of a router
	failure       error  // why the last start or run ended; nil while the plugin is up
	body          []byte
	hasBody       bool   // says that the plugin was given a body
	configError   string // why the plugin does not use the last body
	changed       chan struct{}
}

func newPlugin(spec Spec, log *slog.Logger) *Plugin {
	return &Plugin{
		spec: spec, log: log, changed: make(chan struct{}),
		status: Status{Kind: spec.Kind, Name: spec.Name, Message: "not started yet"},
	}
}

// Kind returns the kind of the plugin.
func (p *Plugin) Kind() Kind { return p.spec.Kind }

// WaitUntilReady waits until the plugin runs and has sent its name and its schema. If the plugin
// was refused, it returns that error immediately. If the plugin fails for another reason, it keeps
// waiting until ctx ends, and then returns the last failure.
func (p *Plugin) WaitUntilReady(ctx context.Context) error {
	for {
		p.mu.Lock()
		s, failure, changed := p.session, p.failure, p.changed
		p.mu.Unlock()
		if s != nil {
			return nil
		}
		var refused *RefusedError
		if errors.As(failure, &refused) {
			return failure
		}
		select {
		case <-changed:
		case <-ctx.Done():
			p.mu.Lock()
			defer p.mu.Unlock()
			return errors.Join(p.failure, fmt.Errorf("plugin %s is not ready: %w", p.spec.Name, ctx.Err()))
		}
	}
}

// Schema returns the schema of the plugin's block. The error is ErrDown while the plugin is not
// running.
func (p *Plugin) Schema() (schema.Block, error) {
	s, err := p.currentSession()
	if err != nil {
		return schema.Block{}, err
	}
	return s.schema, nil
}

// Validate lets the plugin check a body. A body is a JSON object that fits the plugin's schema.
// Nothing is changed.
func (p *Plugin) Validate(ctx context.Context, body []byte) ([]Diagnostic, error) {
	s, err := p.currentSession()
	if err != nil {
		return nil, err
	}
	return s.validateBody(ctx, body, s.hostContext())
}

// ValidateParameters lets the plugin check its present body together with other PostgreSQL
// parameters for the whole cluster. Nothing is changed.
func (p *Plugin) ValidateParameters(ctx context.Context, parameters map[string]string) ([]Diagnostic, error) {
	s, err := p.configuredSession()
	if err != nil {
		return nil, err
	}
	host := s.hostContext()
	host.ClusterParameters = parameters
	return s.validateBody(ctx, p.presentBody(), host)
}

// Reconfigure gives the plugin its present body again, because its surroundings have changed: see
// Context.
func (p *Plugin) Reconfigure(ctx context.Context) ([]Diagnostic, error) {
	p.bodyMutex.Lock()
	defer p.bodyMutex.Unlock()
	if _, err := p.configuredSession(); err != nil {
		return nil, err
	}
	return p.configure(ctx, p.presentBody())
}

func (p *Plugin) presentBody() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.body
}

// Configure gives the plugin a new body. The running process uses it, and every later process gets
// it. If Configure returns an error, or if one of the diagnostics is an error, the plugin keeps the
// earlier body.
func (p *Plugin) Configure(ctx context.Context, body []byte) ([]Diagnostic, error) {
	p.bodyMutex.Lock()
	defer p.bodyMutex.Unlock()
	return p.configure(ctx, body)
}

// configure does the work of Configure. The caller holds bodyMutex.
func (p *Plugin) configure(ctx context.Context, body []byte) ([]Diagnostic, error) {
	s, err := p.currentSession()
	if err != nil {
		return nil, err
	}
	found, err := s.applyBody(ctx, body, false)
	if err != nil || HasErrors(found) {
		return found, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.body, p.hasBody, p.configError = slices.Clone(body), true, ""
	p.notifyWaiters()
	return found, nil
}

// SetConfigError stores the reason why the plugin does not use the configuration that it should
// use. Status shows the reason until Configure succeeds.
func (p *Plugin) SetConfigError(reason error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.configError = oneLine(reason)
}

// Status returns the present state of the plugin.
func (p *Plugin) Status() Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	status := p.status
	status.Configured = p.session != nil && p.session.configured.Load()
	if status.Up && p.configError != "" {
		status.Healthy, status.Message = false, "the configuration is not in force yet: "+p.configError
	}
	return status
}

// currentSession returns the running session, whether it is configured or not.
func (p *Plugin) currentSession() (*session, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.session == nil {
		return nil, p.downError()
	}
	return p.session, nil
}

// configuredSession returns the running session if it is configured.
func (p *Plugin) configuredSession() (*session, error) {
	s, err := p.currentSession()
	if err == nil && !s.configured.Load() {
		return nil, fmt.Errorf("%w: plugin %s is not configured yet", ErrDown, p.spec.Name)
	}
	return s, err
}

// downError returns the error that says why there is no session. The caller holds mu.
func (p *Plugin) downError() error {
	if errors.Is(p.failure, errStopped) {
		return fmt.Errorf("%w: plugin %s was stopped", ErrDown, p.spec.Name)
	}
	if p.failure != nil {
		return fmt.Errorf("%w: plugin %s is restarting: %s", ErrDown, p.spec.Name, oneLine(p.failure))
	}
	return fmt.Errorf("%w: plugin %s is starting", ErrDown, p.spec.Name)
}

// processID returns the process ID; 0 if there is none.
func (s *session) processID() int {
	pid, err := strconv.Atoi(s.process.ID())
	if err != nil {
		return 0
	}
	return pid
}
