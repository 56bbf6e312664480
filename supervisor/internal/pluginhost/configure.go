// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"fmt"
	"slices"
	"strings"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Severity is the severity of a diagnostic.
type Severity string

// These are the severities of a diagnostic.
const (
	SeverityError   Severity = "error"
	SeverityWarning Severity = "warning"
)

// Diagnostic is one problem that a plugin found in its body.
type Diagnostic struct {
	Severity Severity
	Summary  string
	Detail   string
	// Path contains the steps to a place in the body. It is empty for the body as a whole.
	Path []string
}

// HasErrors reports whether any diagnostic is an error.
func HasErrors(found []Diagnostic) bool {
	return slices.ContainsFunc(found, func(d Diagnostic) bool { return d.Severity == SeverityError })
}

// validateBody lets the plugin check a body for a host. Nothing is changed.
func (s *session) validateBody(ctx context.Context, body []byte, host *pluginv1.HostContext) ([]Diagnostic, error) {
	answer, err := s.base.Validate(ctx, &pluginv1.ValidateRequest{ConfigJson: body, Host: host})
	if err != nil {
		return nil, fmt.Errorf("validation by plugin %s: %w", s.spec.Name, err)
	}
	return diagnosticsFromWire(answer.GetDiagnostics())
}

// applyBody makes this process use a body. With examine, the plugin only examines the host, and
// changes nothing.
func (s *session) applyBody(ctx context.Context, body []byte, examine bool) ([]Diagnostic, error) {
	answer, err := s.base.Configure(ctx, &pluginv1.ConfigureRequest{ConfigJson: body, Host: s.hostContext(), Examine: examine})
	if err != nil {
		return nil, fmt.Errorf("configuration of plugin %s: %w", s.spec.Name, err)
	}
	found, err := diagnosticsFromWire(answer.GetDiagnostics())
	if err == nil && !HasErrors(found) {
		s.configured.Store(true)
	}
	return found, err
}

// restoreBody gives a restarted plugin the body that the previous process used.
func (s *session) restoreBody(ctx context.Context, body []byte) error {
	found, err := s.applyBody(ctx, body, false)
	if err != nil {
		return err
	}
	var summaries []string
	for _, d := range found {
		if d.Severity == SeverityError {
			summaries = append(summaries, d.Summary)
		}
	}
	if len(summaries) > 0 {
		return fmt.Errorf(
			"plugin %s no longer accepts its configuration: %s",
			s.spec.Name,
			strings.Join(summaries, "; "),
		)
	}
	return nil
}

func (s *session) hostContext() *pluginv1.HostContext {
	host := &pluginv1.HostContext{
		Member: s.spec.Context.Member, Cluster: s.spec.Context.Cluster,
		RunDir: s.spec.ownRunDir(), StateDir: s.spec.ownStateDir(),
		Launcher: s.spec.Context.Launcher, TtlNs: int64(s.spec.Context.ttl()),
		Nofailover: s.spec.Context.NoFailover,
	}
	if s.spec.Context.ClusterParameters != nil {
		host.ClusterParameters = s.spec.Context.ClusterParameters()
	}
	return host
}

func diagnosticsFromWire(list []*pluginv1.Diagnostic) ([]Diagnostic, error) {
	var found []Diagnostic
	for _, d := range list {
		severity, err := severityFromWire(d.GetSeverity())
		if err != nil {
			return nil, fmt.Errorf("diagnostic %q: %w", d.GetSummary(), err)
		}
		found = append(found, Diagnostic{severity, d.GetSummary(), d.GetDetail(), d.GetPath()})
	}
	return found, nil
}

func severityFromWire(s pluginv1.Severity) (Severity, error) {
	switch s {
	case pluginv1.Severity_SEVERITY_ERROR:
		return SeverityError, nil
	case pluginv1.Severity_SEVERITY_WARNING:
		return SeverityWarning, nil
	}
	return "", unknownEnum(s)
}
