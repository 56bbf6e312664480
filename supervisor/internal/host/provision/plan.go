// SPDX-License-Identifier: Apache-2.0

// Package provision brings a host into the state that its configuration describes: the files of the
// products around the cluster, the firewall, and running units. It compares that state with the host
// and plans a step for each difference. So a second run changes nothing, and a run after a failure
// does the rest.
package provision

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// The states of a step.
const (
	Planned = "planned"
	Done    = "done"
	Failed  = "failed"
)

// Step is one change of the host.
type Step struct {
	What  string `json:"what"`
	State string `json:"state"`
	// Detail names the copy of a replaced file, or says why the step failed.
	Detail string `json:"detail,omitempty"`

	do func(context.Context) (detail string, err error)
}

// Plan contains the steps that are necessary, in their order.
type Plan struct {
	Steps []Step
	// Notes say what the plan leaves alone, and why.
	Notes []string

	// outdated says what each unit needs after the planned steps.
	outdated map[string]refresh
	errs     []error
}

// Err returns the reasons why the plan must not run.
func (p *Plan) Err() error { return errors.Join(p.errs...) }

func (p *Plan) refuse(format string, args ...any) {
	p.errs = append(p.errs, fmt.Errorf(format, args...))
}

// Add appends a step.
func (p *Plan) Add(what string, do func(context.Context) (detail string, err error)) {
	p.Steps = append(p.Steps, Step{What: what, State: Planned, do: do})
}

// AddCommand appends a step that runs a command.
func (p *Plan) AddCommand(what string, command ...string) {
	p.Add(what, func(ctx context.Context) (string, error) {
		_, err := run(ctx, command...)
		return "", err
	})
}

// Run runs the steps until one fails, and reports each step when it has ended.
func (p *Plan) Run(ctx context.Context, report func(Step)) error {
	for i := range p.Steps {
		s := &p.Steps[i]
		detail, err := s.do(ctx)
		s.State, s.Detail = Done, detail
		if err != nil {
			s.State, s.Detail = Failed, err.Error()
		}
		report(*s)
		if err != nil {
			return fmt.Errorf("%s: %w", s.What, err)
		}
	}
	return nil
}

// run runs a command and returns what it printed.
func run(ctx context.Context, command ...string) (string, error) {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir = "/"
	text, err := cmd.CombinedOutput()
	out := strings.TrimSpace(string(text))
	if err != nil {
		return out, fmt.Errorf("%s: %w\n%s", phrase.Command(command...), err, out)
	}
	return out, nil
}

func succeeds(ctx context.Context, command ...string) bool {
	_, err := run(ctx, command...)
	return err == nil
}
