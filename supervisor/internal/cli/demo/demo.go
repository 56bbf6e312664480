// SPDX-License-Identifier: Apache-2.0

// Package demo shows what pgvigil does. It runs a real cluster of three nodes on loopback addresses
// of this machine, with clients that write. The user can break things with a key press. Without a
// user, the demo plays a fixed story and checks the result.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/pgbin"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// Demo says what to show, and where.
type Demo struct {
	// Script plays the story. Otherwise there is a live view, which needs Terminal.
	Script bool
	// Dir is the directory for everything. It must be empty or not exist. If Dir is not set, the
	// demo makes a new directory below /tmp.
	Dir string
	// PGBin is the directory of PostgreSQL's programs. If it is not set, the demo uses the newest
	// version on this machine.
	PGBin string
	// Bin is the directory of pgvigil's programs. If it is not set, the demo uses the directory of
	// the running program.
	Bin string
	// Durability of commits is quorum (the default) or async.
	Durability string
	// TTL is the length of the lease. The default is 3 s.
	TTL time.Duration
	// Keep says that Dir is kept at the end.
	Keep bool

	// In and Out are the terminal. Without a terminal, Out is where the story is printed.
	In  io.Reader
	Out io.Writer
	// Terminal says that In and Out belong to a person at a terminal.
	Terminal bool
	// Environ is the environment. TERM and NO_COLOR in it matter.
	Environ []string
}

// ErrNoTerminal says that the live view has no terminal.
var ErrNoTerminal = errors.New("the live view needs a terminal. Without a terminal, run pgvigil demo --script")

// ErrUsage says that the demo was asked for something that it cannot do.
var ErrUsage = errors.New("cannot be used")

// ErrFailed means that a result in the story was not as expected. The details have been printed.
var ErrFailed = errors.New("the cluster did not pass all checks")

// The kinds of durability, as in the configuration.
const (
	quorum = "quorum"
	async  = "async"
)

const (
	defaultTTL = 3 * time.Second
	minTTL     = time.Second
	maxTTL     = 30 * time.Second
)

// Run shows the demo until the user quits, the story is over, or ctx ends. Then it removes the
// cluster and its files. With Keep, the files stay. If the story failed, the logs stay.
func (d *Demo) Run(ctx context.Context) (err error) {
	if err := d.applyDefaults(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	t := &printer{out: d.Out}
	pg, err := d.findPostgres(ctx)
	if err != nil {
		return err
	}
	t.say("PostgreSQL %s in %s", pg.Version, pg.Bin)
	p := &workDirectory{wanted: d.Dir, keep: d.Keep}
	defer func() { err = errors.Join(err, p.close(t)) }()
	if err := p.open(d.Bin); err != nil {
		return err
	}
	cluster, err := lab.New(
		lab.Options{Dir: p.dir, Name: "demo", Bin: p.bin, PGBin: pg.Bin, TTL: d.TTL, Durability: d.Durability},
	)
	if err != nil {
		return fmt.Errorf("lay out the cluster: %w", err)
	}
	s := newDemoCluster(cluster, pg.Version, d.TTL)
	defer func() { err = errors.Join(err, s.close(t)) }()
	return d.runCluster(ctx, t, s, p)
}

// findPostgres returns the PostgreSQL installation that was asked for. The default is the newest
// one.
func (d *Demo) findPostgres(ctx context.Context) (pgbin.Installation, error) {
	if d.PGBin != "" {
		p, err := pgbin.Inspect(ctx, d.PGBin)
		if err != nil {
			err = fmt.Errorf("--pg-bin %s %w: %w", d.PGBin, ErrUsage, err)
		}
		return p, err
	}
	found, err := pgbin.Find(ctx)
	if err != nil {
		return pgbin.Installation{}, err
	}
	return found[0], nil
}

func (d *Demo) applyDefaults() error {
	if !d.Script && !d.Terminal {
		return ErrNoTerminal
	}
	if d.TTL == 0 {
		d.TTL = defaultTTL
	}
	if d.Durability == "" {
		d.Durability = quorum
	}
	if d.Durability != quorum && d.Durability != async {
		return fmt.Errorf("durability %q %w: it must be %s or %s", d.Durability, ErrUsage, quorum, async)
	}
	if d.TTL < minTTL || d.TTL > maxTTL {
		return fmt.Errorf("ttl %s %w: in the demo it must be from %s to %s", d.TTL, ErrUsage, minTTL, maxTTL)
	}
	return nil
}

// runCluster starts the cluster. It then plays the story or runs the live view. After a failure it
// prints the ends of the logs, and saves the logs before they are removed.
func (d *Demo) runCluster(ctx context.Context, t *printer, s *demoCluster, p *workDirectory) error {
	err := s.startCluster(ctx, t)
	switch {
	case err != nil:
		err = fmt.Errorf("start the cluster: %w", err)
	case d.Script:
		err = playStory(ctx, t, s)
	default:
		err = d.runLiveView(ctx, t, s)
	}
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	if err != nil {
		return errors.Join(err, p.saveLogs(t, s.Nodes))
	}
	return nil
}
