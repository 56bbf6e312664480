// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// checkWatch compares the result of `pgvigil list --check` with what clients see.
type checkWatch struct {
	cancel context.CancelFunc
	group  sync.WaitGroup
	lies   []string
}

const (
	allWell  = 0
	noLeader = 4
	// believed is how long the two may differ. A failover takes some time, and the supervisors
	// notice it a moment later.
	believed = 2 * ttl
)

// watchCheck runs the command on one node after the other, once a second, until stop is called.
func (h *hostile) watchCheck() *checkWatch {
	ctx, cancel := context.WithCancel(h.Context())
	w := &checkWatch{cancel: cancel}
	w.group.Go(func() {
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		var wrong boottime.Instant // since when the two have differed; 0 if they agree
		for i := 0; ; i++ {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
			acked := h.book.Totals().Acknowledged
			code, ok := h.check(i)
			if !ok {
				continue
			}
			idle := boottime.Now().Sub(h.book.LastAck())
			writes := h.book.Totals().Acknowledged > acked
			differ := code == noLeader && writes || code == allWell && idle > time.Second
			switch now := boottime.Now(); {
			case !differ:
				wrong = 0
			case wrong == 0:
				wrong = now
			case now.Sub(wrong) > machine.StretchLimit(believed, wrong):
				w.lies = append(w.lies, fmt.Sprintf(
					"pgvigil list --check has returned %d for %s while clients could write: %t",
					code,
					now.Sub(wrong),
					writes,
				))
				return
			}
		}
	})
	return w
}

// check returns the exit code of `pgvigil list --check` on one of the nodes. It returns false if
// that node does not answer.
func (h *hostile) check(turn int) (code int, ok bool) {
	_, err := h.Nodes[turn%len(h.Nodes)].RunPgvigil("list", "--check")
	var exit *exec.ExitError
	switch {
	case err == nil:
		return allWell, true
	case errors.As(err, &exit) && bytes.Contains(exit.Stderr, []byte("cannot serve: ")):
		return 3, true // only new clients fail, so the writers may go on in their old sessions
	case errors.As(err, &exit) && (exit.ExitCode() == noLeader || exit.ExitCode() == 3):
		return exit.ExitCode(), true
	}
	return 0, false
}

func (w *checkWatch) stop() []string {
	w.cancel()
	w.group.Wait()
	return w.lies
}
