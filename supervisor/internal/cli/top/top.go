// SPDX-License-Identifier: Apache-2.0

// Package top shows a running cluster in the terminal until the user quits. It only looks. Its
// caller asks the supervisors.
package top

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"syscall"
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli/terminal"
)

// Source asks the supervisors of a cluster. Its texts contain no control characters. Several
// goroutines may use it.
type Source interface {
	// Look returns what the supervisors say now. The error says why none of them answers.
	Look(ctx context.Context) (Snapshot, error)
	// Describe says what a member does, and why.
	Describe(ctx context.Context, member string) (string, error)
	// Explain says why the leader changed last.
	Explain(ctx context.Context) (string, error)
}

// Snapshot is the state of a cluster at one moment.
type Snapshot struct {
	At      time.Time
	Cluster string
	Epoch   uint64
	// Leader is empty if nobody leads. Since says since when the leader accepts writes. It is zero
	// if that is not known. Lease says how long the leadership lasts without a renewal.
	Leader string
	Since  time.Time
	Lease  string
	// Commits says what a commit waits for.
	Commits string
	// WAL is the end of the leader's WAL. It is 0 if it is not known.
	WAL     uint64
	Members []Member
	// Problems are the things that need attention. Events are what happened last, the newest at the
	// end.
	Problems []string
	Events   []Event
}

// Member is one row of the table.
type Member struct {
	Name, Role, State string
	// Answers says that the supervisor of the member answers.
	Answers  bool
	Timeline uint32
	LSN      string
	// Lag is how many bytes of the leader's WAL the member has not replayed. It is nil if it is not
	// known.
	Lag *uint64
	// Sync says which part the member has in acknowledging commits.
	Sync string
	// Routers is the number of the routers of the member's host. RoutersUp of them work.
	Routers, RoutersUp int
}

// Event is something that happened.
type Event struct {
	At   time.Time
	Text string
}

// View says where to show the cluster.
type View struct {
	Source  Source
	In      io.Reader
	Out     io.Writer
	Environ []string
}

// Run shows the cluster until the user quits or the context ends. Then the terminal is as it was
// before. Signals that end the program end the view first.
func (v *View) Run(ctx context.Context) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	defer stop()
	m := newModel(ctx, v.Source)
	_, err := tea.NewProgram(m, terminal.Options(ctx, v.In, v.Out, v.Environ)...).Run()
	switch {
	case ctx.Err() != nil:
		return errors.New("interrupted")
	case err != nil:
		return fmt.Errorf("live view: %w", err)
	}
	return nil
}
