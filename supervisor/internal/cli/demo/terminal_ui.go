// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli/terminal"
)

// runLiveView shows the live view until the user quits.
func (d *Demo) runLiveView(ctx context.Context, t *printer, s *demoCluster) error {
	m := &model{
		title: fmt.Sprintf(
			"PostgreSQL %s · three nodes on loopback · %s · ttl %s",
			s.version,
			s.Durability(),
			s.ttl,
		),
		takeSnapshot: func() snapshot { return s.takeSnapshot(ctx) },
		performAction: func(d nodeAction, i int) (string, error) {
			s.setMark()
			return d.do(ctx, s, s.Nodes[i])
		},
	}
	_, err := tea.NewProgram(m, terminal.Options(ctx, d.In, d.Out, d.Environ)...).Run()
	if err != nil && !m.ending && ctx.Err() == nil {
		return fmt.Errorf("live view: %w", err)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return s.reportWrites(ctx, t)
}

// reportWrites prints how many writes were acknowledged, failed or lost, if the cluster can still
// answer.
func (s *demoCluster) reportWrites(ctx context.Context, t *printer) error {
	ctx, cancel := context.WithTimeoutCause(ctx, 5*time.Second, errors.New("not within 5 s"))
	defer cancel()
	if err := s.stopClients(); err != nil {
		return err
	}
	for _, sentence := range s.violations() {
		t.say("%s", sentence)
	}
	report, err := s.verifyLedger(ctx)
	if err != nil {
		t.say("the writes were not verified: %v", err)
		return nil
	}
	t.say("writes: %s", report)
	return nil
}
