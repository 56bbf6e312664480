// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"sync"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// writeHealth records whether the DCS accepts what this member writes. Reads may work all the time,
// so only this record shows the problem.
type writeHealth struct {
	mu sync.Mutex
	// failingSince is when the first write failed since the last successful one; 0 when the last
	// write succeeded.
	failingSince cluster.Instant
	// problem is the reason why writes fail while reads work. It is empty if writes work, and if
	// reads fail as well.
	problem string
}

// recordWrite records the result of a write. A failed write shows a problem with writes only if
// reads worked between two failures: the first write failed, then a read succeeded, then this write
// failed. Otherwise the whole DCS was unavailable.
func (l *Loop) recordWrite(sent cluster.Instant, a dcsdata.CommitResult) {
	readAt := l.reader.lastRead()
	w := &l.writeHealth
	w.mu.Lock()
	defer w.mu.Unlock()
	if a.Outcome == core.OutcomeDone || a.Conflict {
		if w.problem != "" {
			l.Log.Info("dcs accepts writes again")
		}
		w.failingSince, w.problem = 0, ""
		return
	}
	switch {
	case w.failingSince == 0:
		w.failingSince = l.Clock()
	case w.failingSince < readAt && readAt < sent:
		if w.problem == "" {
			l.Log.Warn("dcs can be read, but accepts no writes", "error", a.Message)
		}
		w.problem = a.Message
	}
}

// dcsProblem returns why the DCS cannot be read, or else why it accepts no writes. It is empty when
// the DCS works.
func (l *Loop) dcsProblem() string {
	if why := l.reader.readProblem(); why != "" {
		return "the DCS cannot be read: " + why
	}
	l.writeHealth.mu.Lock()
	defer l.writeHealth.mu.Unlock()
	if l.writeHealth.problem != "" {
		return "the DCS accepts no writes: " + l.writeHealth.problem
	}
	return ""
}
