// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"errors"

	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// ErrDeparts is the error of Run when this member has to leave the cluster, because an operator
// dismantles it. The caller then calls Depart.
var ErrDeparts = errors.New("this member leaves the cluster")

// departIfDue begins to leave the cluster as soon as this member has to.
func (l *Loop) departIfDue(o core.Observation) {
	due := core.DepartureDue(l.state, o, l.policy)
	switch {
	case due == core.NoDeparture || l.departure != core.NoDeparture:
		return
	case due == core.DepartStopped:
		l.Stop()
	case l.Watchdog.Status().Armed:
		return // the device would reset the host
	default:
		l.ended = errExit
	}
	l.Log.Warn("leaving the cluster, which is being dismantled", "postgresql", due)
	l.departure = due
}

// Depart removes this member from the DCS after Run has returned ErrDeparts.
func (l *Loop) Depart(ctx context.Context) error {
	err := l.DCS.Depart(ctx, l.departure == core.DepartRunning)
	if err == nil {
		l.publishDeparture()
	}
	return err
}

// publishDeparture says in the snapshot that the last member has left.
func (l *Loop) publishDeparture() {
	if s := l.Snapshot(); s != nil && l.departure == core.DepartRunning {
		last := *s
		last.Dismantled = true
		l.snapshot.Store(&last)
	}
}
