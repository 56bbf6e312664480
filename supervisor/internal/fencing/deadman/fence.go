// SPDX-License-Identifier: Apache-2.0

package deadman

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/launcherfiles"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"golang.org/x/sys/unix"
)

// killTimeout is how long Fence waits until the launcher has ended PostgreSQL. fenceInterval is how
// often Fence looks for processes after that.
const (
	killTimeout   = 100 * time.Millisecond
	fenceInterval = 5 * time.Millisecond
)

// Fence ends PostgreSQL with SIGKILL. It returns nil only when it is proven that no process of
// PostgreSQL is left. It first asks the launcher, for at most 100 ms. Then it works without the
// launcher: it kills the launcher, the postmaster, everything below them, and every server process
// in the data directory, until none is found. It needs no plugin and no answer, only the right to
// send signals: root or the owner of the data directory. It may be called again. If nothing is
// running, it returns immediately.
//
// The error wraps ErrNotEmpty or procfs.ErrUnknown, and the error of ctx. A process in an
// uninterruptible disk wait counts as left until the wait ends.
func (c *Client) Fence(ctx context.Context) error {
	targets, err := c.findTargets()
	if err != nil {
		return err
	}
	targets.addFamilies()
	if targets.launcherAlive() {
		c.tryKill(ctx)
	}
	tick := time.NewTicker(fenceInterval)
	defer tick.Stop()
	for {
		err := targets.strike()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("fence PostgreSQL in %v: %w: %w", targets.dirs, err, ctx.Err())
		case <-tick.C:
		}
	}
}

// tryKill asks the launcher to end PostgreSQL. The answer does not matter, because Fence looks at
// the processes itself.
func (c *Client) tryKill(ctx context.Context) {
	short, cancel := context.WithTimeout(ctx, killTimeout)
	defer cancel()
	_, err := c.dialAndCall(short, "kill 0")
	_ = err // if the launcher refused, hung or has ended, strike kills the processes
}

// targets contains the processes that must be gone.
type targets struct {
	dirs      []string
	launchers []launcherfiles.Record
	known     []procfs.Process // all processes found so far; Fence waits until each of them has ended
}

// findTargets collects the last launcher that answered and the launcher of the record. Both are
// needed: the record may be lost, and the last answer may be outdated.
func (c *Client) findTargets() (*targets, error) {
	t := &targets{}
	t.addDir(c.DataDir)
	if r := c.lastRecord(); r.PID != 0 {
		t.launchers = append(t.launchers, r)
	}
	if r, err := launcherfiles.ReadRecord(c.RunDir); err == nil {
		t.launchers = append(t.launchers, r)
	}
	for _, r := range t.launchers {
		t.addDir(r.DataDir)
	}
	if len(t.dirs) == 0 {
		return t, errors.New("data directory unknown: neither configured nor recorded by a launcher")
	}
	return t, nil
}

func (t *targets) addDir(dir string) {
	if dir != "" && !slices.Contains(t.dirs, dir) {
		t.dirs = append(t.dirs, dir)
	}
}

func (t *targets) launcherAlive() bool {
	for _, r := range t.launchers {
		if r.Launcher().Alive() {
			return true
		}
	}
	return false
}

// addFamilies adds the launchers, the postmasters and all their descendants. The launchers come
// first, so that they start nothing more. It must be called while they live, because orphans get
// another parent.
func (t *targets) addFamilies() {
	var heads, rest []procfs.Process
	for _, r := range t.launchers {
		for _, p := range []procfs.Process{r.Launcher(), r.Postmaster()} {
			if !p.Alive() {
				continue
			}
			heads = append(heads, p)
			below, err := procfs.Descendants(p.PID)
			if err == nil { // otherwise the processes are found by their data directory
				rest = append(rest, below...)
			}
		}
	}
	t.addProcesses(heads)
	t.addProcesses(rest)
}

func (t *targets) addProcesses(ps []procfs.Process) {
	for _, p := range ps {
		if !slices.Contains(t.known, p) {
			t.known = append(t.known, p)
		}
	}
}

// strike sends SIGKILL to all processes that are left, and returns nil if none was left. A process
// that is ending leaves the data directory before it is gone. So every known process is waited for.
func (t *targets) strike() error {
	inside, unknown := t.findOccupants()
	t.addProcesses(inside)
	var left []procfs.Process
	var errs []error
	for _, p := range t.known {
		if p.Alive() {
			left = append(left, p)
			errs = append(errs, Signal(p, unix.SIGKILL))
		}
	}
	if len(left) > 0 {
		return errors.Join(append(errs, fmt.Errorf("%w: %v", ErrNotEmpty, left))...)
	}
	if unknown != nil {
		return unknown
	}
	return t.proveEmpty()
}

func (t *targets) findOccupants() ([]procfs.Process, error) {
	var all []procfs.Process
	var errs []error
	for _, dir := range t.dirs {
		found, err := procfs.FindPostgres(dir)
		all, errs = append(all, found...), append(errs, err)
	}
	return all, errors.Join(errs...)
}

func (t *targets) proveEmpty() error {
	for _, dir := range t.dirs {
		left, err := procfs.RemainingPostgres(dir)
		if len(left) > 0 {
			return fmt.Errorf("%w: %v", ErrNotEmpty, left)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
