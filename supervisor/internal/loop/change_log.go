// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// logged contains what the log last reported about the cluster.
type logged struct {
	hold cluster.Epoch // the epoch of this member's own leadership
	view *cluster.View
	// differing are the settings that differ from the leader's.
	differing string
	// unreached are the members whose REST interfaces accept no connection from this host.
	unreached []string
	// stalled says that the disk of this primary hangs.
	stalled bool
	// defect is why this member cannot serve.
	defect cluster.DefectCause
}

// logClusterChanges logs what administrators look for: who leads, and how requested operations
// ended.
func (l *Loop) logClusterChanges(v *cluster.View) {
	l.logLeadership()
	if was := l.logged.view; was != nil && v != nil && v != was {
		l.logNewLeader(was.Leader.Value, v.Leader.Value)
		l.logOperation(was.Operation.Value, v.Operation.Value)
		for _, op := range v.Reinits.Value.Operations {
			l.logOperation(was.Reinits.Value.Of(op.To), op)
		}
		l.logOperation(was.Restart.Value.Operation, withMembers(v.Restart.Value))
		l.logOperation(was.Procedure.Value.Operation, v.Procedure.Value.Operation)
		l.logMissed(was.Schedule.Value, v.Schedule.Value)
	}
	if v != nil {
		l.logged.view = v
	}
}

// logSettings logs which settings differ from the leader's, whenever that changes.
func (l *Loop) logSettings(o core.Observation) {
	was, now := l.logged.differing, core.DifferingSettings(l.state, o, l.policy)
	l.logged.differing = now
	switch {
	case was == now:
	case now == "":
		l.Log.Info("settings match the leader's again")
	default:
		l.Log.Warn("settings differ from the leader's", "why", now)
	}
}

// logUnreached logs when the REST interface of a live member does not accept connections from this
// host, and when it does again.
func (l *Loop) logUnreached(o core.Observation) {
	was, now := l.logged.unreached, core.UnreachedMembers(l.state, o, l.policy)
	l.logged.unreached = now
	for _, name := range now {
		if !slices.Contains(was, name) {
			l.Log.Warn("member answers no health checks", "unreached", name, "address", o.View.Member(name).Value.API,
				"effect", "load balancers on this host send no clients to this member",
				"remedy", "open this TCP port in the firewalls")
		}
	}
	for _, name := range was {
		if !slices.Contains(now, name) {
			l.Log.Info("member answers health checks again", "unreached", name)
		}
	}
}

// logStall logs when the disk of this primary begins to hang, and when it works again.
func (l *Loop) logStall(pg *core.Postgres) {
	was, now := l.logged.stalled, pg != nil && pg.Stalled
	l.logged.stalled = now
	switch {
	case was == now:
	case now:
		l.Log.Error("disk of the primary hangs", "why", pg.Message)
	case pg != nil && pg.Status == cluster.StatusRunning: // otherwise PostgreSQL was killed, and the disk may still hang
		l.Log.Info("disk of the primary works again")
	}
}

func (l *Loop) logLeadership() {
	was, now := l.logged.hold, l.state.Hold.Epoch
	l.logged.hold = now
	switch {
	case was == now:
	case now != 0 && l.state.TakenBy == "":
		l.Log.Info("leadership resumed", "epoch", now)
	case now != 0:
		l.Log.Info("leadership taken", "epoch", now, "rule", l.state.TakenBy, "why", l.state.TakenWhy)
	case l.state.GivenUp == was:
		l.Log.Info("leadership given up", "epoch", was)
	default:
		l.Log.Warn("leadership lost", "epoch", was)
	}
}

func (l *Loop) logNewLeader(was, now cluster.Leader) {
	if now.Epoch != was.Epoch && now.Holder != l.Policy.Self.Name {
		l.Log.Info("new leader", "leader", now.Holder, "epoch", now.Epoch, "before", was.Holder)
	}
}

func (l *Loop) logOperation(was, now cluster.Operation) {
	switch {
	case now.ID == was.ID && now.State == was.State:
		if now.Result != was.Result {
			l.Log.Info("operation goes on", "operation", now.Kind, "position", now.Result, "id", now.ID)
		}
	case now.State == cluster.Pending:
		l.Log.Info("operation asked for", "operation", now.Kind, "from", now.From, "to", now.To,
			"by", now.By, "id", now.ID)
	case now.State == cluster.Done:
		l.Log.Info("operation done", "operation", now.Kind, "result", now.Result, "id", now.ID)
	case now.State == cluster.Failed:
		l.Log.Warn("operation failed", "operation", now.Kind, "result", now.Result, "id", now.ID)
	}
}

// withMembers returns a restart with its members in the place of the one member of other
// operations.
func withMembers(r cluster.RollingRestart) cluster.Operation {
	op, names := r.Operation, make([]string, 0, len(r.Targets))
	for _, t := range r.Targets {
		names = append(names, t.Name)
	}
	op.To = strings.Join(names, ", ")
	return op
}

// logMissed logs which scheduled operations were missed.
func (l *Loop) logMissed(was, now cluster.Schedule) {
	for _, x := range now.Operations {
		known := func(y cluster.ScheduledOperation) bool { return y.ID == x.ID && y.State == x.State }
		if x.State == cluster.Missed && !slices.ContainsFunc(was.Operations, known) {
			l.Log.Warn("scheduled operation missed", "operation", x.String(), "due", time.Unix(0, x.Due), "why", x.Result, "id", x.ID)
		}
	}
}
