// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// ErrDeparts is the error of Run when this member has to leave the cluster, because an operator
// dismantles it. The caller then calls Depart.
var ErrDeparts = errors.New("this member leaves the cluster")

// errStays says that this member must not leave the cluster any more.
var errStays = errors.New("the cluster is not being dismantled any more, or another member leads")

// departTimeout is how long Depart tries to remove the records.
const departTimeout = 30 * time.Second

// maxRemovals limits the number of history records that one transaction removes. etcd allows 128
// changes in a transaction.
const maxRemovals = 100

// beginDismantling asks all members to leave the cluster. With DryRun it only checks whether that
// is possible.
func (l *Loop) beginDismantling(ctx context.Context, v *cluster.View, r status.Request) error {
	s, o, p := l.lastDecisionInput()
	c, refusal := core.BeginDismantling(s, o, p)
	switch {
	case v.Config.Value.Dismantling:
		return nil
	case refusal != nil:
		return refusal
	case r.DryRun:
		return nil
	}
	l.Log.Warn("cluster is being dismantled", "by", r.By)
	return l.sendRequest(ctx, c.Compares, c.Writes, cluster.KeyConfig)
}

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

// Depart removes this member from the DCS after Run has returned ErrDeparts. The last member
// removes all records of the cluster. If Depart returns an error, a new supervisor may continue: it
// finds the cluster as it is.
func (l *Loop) Depart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, departTimeout)
	defer cancel()
	for {
		left, err := l.removeNext(ctx)
		switch {
		case errors.Is(err, errStays):
			return err
		case err == nil && left:
			continue
		case err == nil:
			l.publishDeparture()
			return nil
		case !sleep.WithContext(ctx, retryPause):
			return fmt.Errorf("records not removed from the DCS: %w", err)
		}
	}
}

// publishDeparture says in the snapshot that the last member has left.
func (l *Loop) publishDeparture() {
	if s := l.Snapshot(); s != nil && l.departure == core.DepartRunning {
		last := *s
		last.Dismantled = true
		l.snapshot.Store(&last)
	}
}

// removeNext sends one transaction that removes records. It reports whether there were any. The
// next call shows whether the transaction was applied.
func (l *Loop) removeNext(ctx context.Context) (found bool, err error) {
	read, cancel := context.WithTimeout(ctx, l.dcsTimeout())
	defer cancel()
	all, err := l.DCS.Read(read, l.reader.prefix)
	if err != nil {
		return false, err
	}
	t, err := l.removal(all)
	if err != nil || len(t.writes) == 0 {
		return false, err
	}
	if a := l.sendEncoded(ctx, t); a.Outcome != core.OutcomeDone {
		return true, errors.New(a.Message)
	}
	return true, nil
}

// removal returns the next transaction by which this member leaves. It is empty if the member has
// left.
func (l *Loop) removal(all dcsdata.ReadResult) (transaction, error) {
	v, foreign := l.reader.buildView(all)
	self := l.Policy.Self
	leads := v.Leader.Value.Holder == self.Name && v.Leader.Value.Token == self.Token
	switch {
	case foreign != nil:
		return transaction{}, fmt.Errorf("somebody else wrote the record %s", foreign.Key)
	case len(all.Keys) == 0:
		return transaction{}, nil
	case l.onlyEventsLeft(all.Keys):
		return removalOf(all.Keys), nil
	case !v.Config.Value.Dismantling, leads != (l.departure == core.DepartRunning):
		return transaction{}, errStays
	case leads:
		return l.removalOfCluster(v, all.Keys), nil
	case !v.Member(self.Name).Exists():
		return transaction{}, nil
	}
	c := core.RemoveMember(v, self.Name)
	return l.encodeTransaction(c.Compares, c.Writes)
}

// onlyEventsLeft reports whether the cluster is gone, except for the events that a member has
// published just before the last transaction removed the other records.
func (l *Loop) onlyEventsLeft(keys []dcsdata.KeyValue) bool {
	return !slices.ContainsFunc(keys, func(k dcsdata.KeyValue) bool {
		return !strings.HasPrefix(k.Key, l.reader.prefix+cluster.KeyEvents)
	})
}

// removalOf returns the transaction that removes records if they have not changed.
func removalOf(keys []dcsdata.KeyValue) (t transaction) {
	for _, k := range keys {
		t.compares = append(t.compares, cluster.Compare{Key: k.Key, Rev: k.Rev})
		t.writes = append(t.writes, dcsdata.KeyValue{Key: k.Key})
	}
	return t
}

// removalOfCluster returns the transaction that removes all records. The history may be too long
// for one transaction, so it is removed first. The other records are removed together. Otherwise a
// supervisor that starts in between would find half a cluster.
func (l *Loop) removalOfCluster(v *cluster.View, keys []dcsdata.KeyValue) transaction {
	var history, others []dcsdata.KeyValue
	for _, k := range keys {
		gone := dcsdata.KeyValue{Key: k.Key}
		if strings.HasPrefix(k.Key, l.reader.prefix+cluster.KeyHistory) {
			history = append(history, gone)
		} else {
			others = append(others, gone)
		}
	}
	t := transaction{writes: others, compares: []cluster.Compare{
		{Key: l.reader.prefix + cluster.KeyLeader, Rev: v.Leader.Rev},
		{Key: l.reader.prefix + cluster.KeyConfig, Rev: v.Config.Rev},
	}}
	if len(history) > 0 {
		t.writes = history[:min(len(history), maxRemovals)]
	}
	return t
}
