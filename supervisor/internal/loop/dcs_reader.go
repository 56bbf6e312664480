// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// reader keeps the loop's copy of the cluster's records up to date. It reads all records on
// request, after some time without any change, and at regular intervals. In between, a watch
// delivers the changes. A change from the watch is as reliable as a read. Only later changes can be
// missing, and a transaction that was decided on an old copy fails at its compares.
type reader struct {
	*Loop
	codec
	due chan struct{}
	// timer starts the next regular read. Every change postpones it.
	timer *time.Timer

	mu   sync.Mutex
	view *cluster.View // a view never changes after it was published
	// era counts how often the DCS went back to older revisions. endWatch ends the watch of this
	// era.
	era      uint64
	endWatch context.CancelFunc
	// readAt is when the last successful read was sent.
	readAt cluster.Instant
	// everBelieved says that this supervisor has once verified the records that decide who leads.
	// This proves that it has the right secret.
	everBelieved bool
	// urgent says that the DCS is read again and again, even if the watch reports changes.
	urgent atomic.Bool
	// resealed says that the last read showed no record with the seal of a former secret.
	resealed atomic.Bool
	// patroni knows whether Patroni leads the database cluster.
	patroni *patroniLock
	// failing is the reason why the last read failed, and loggedAt is when the log said so. Only
	// changes are logged.
	failing  string
	loggedAt cluster.Instant
}

func newReader(l *Loop) *reader {
	r := &reader{
		Loop: l,
		codec: codec{
			l.Namespace + "/" + l.Cluster + "/",
			l.Seals,
			l.Log,
			l.Store.Sealed,
			l.Policy.Self.Name,
			&complaints{},
			&believed{},
		},
		due: make(chan struct{}, 1),
	}
	r.patroni = &patroniLock{Loop: l, prefix: PatroniPrefix(l.Namespace, l.Cluster), publish: r.publishAgain}
	return r
}

// requestRead starts a read soon.
func (r *reader) requestRead() {
	select {
	case r.due <- struct{}{}:
	default:
	}
}

// setUrgent sets whether the DCS is read again and again.
func (r *reader) setUrgent(yes bool) {
	if before := r.urgent.Swap(yes); yes && !before {
		r.requestRead()
	}
}

// readInterval returns how long the watch may be silent before the DCS is read. The watch may be
// stuck. Even in an idle cluster, member records and renewals change more often than this.
func (r *reader) readInterval() time.Duration {
	if r.urgent.Load() {
		return 100 * time.Millisecond
	}
	return max(time.Duration(r.ttl.Load()/2), time.Second)
}

// maxReadInterval returns the time after which the DCS is read even though changes arrive.
func (r *reader) maxReadInterval() time.Duration { return 10 * r.readInterval() }

// dcsTimeout returns how long one call of the DCS may take.
func (l *Loop) dcsTimeout() time.Duration {
	return min(max(time.Duration(l.ttl.Load()/4), 500*time.Millisecond), 3*time.Second)
}

// run reads until ctx ends. After each successful read it makes sure that a watch is running.
func (r *reader) run(ctx context.Context) {
	r.sealFromStart()
	if r.patroni.prefix != "" {
		r.lanes.start(func() { r.patroni.follow(ctx) })
	}
	r.timer = time.NewTimer(0)
	defer r.timer.Stop()
	watching := make(chan struct{}, 1)
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.timer.C:
		case <-r.due:
		}
		next := retryPause
		if from, ok := r.readAll(ctx); ok {
			next = r.readInterval()
			select {
			case watching <- struct{}{}:
				r.lanes.start(func() {
					r.watchChanges(ctx, from+1)
					<-watching
					r.requestRead()
				})
			default:
			}
		}
		r.timer.Reset(next)
	}
}

// readAll reads all records and returns their revision. It returns false when the DCS did not
// answer.
func (r *reader) readAll(life context.Context) (cluster.Revision, bool) {
	ctx, cancel := context.WithTimeout(life, r.dcsTimeout())
	defer cancel()
	asked, known := r.Clock(), r.knownRevision()
	picture, err := r.DCS.Read(ctx, r.prefix, cluster.AllKeys()...)
	if life.Err() != nil {
		return 0, false
	}
	var view *cluster.View
	if err == nil {
		err = r.patroni.ensureKnown(ctx)
	}
	if err == nil {
		view, err = r.decodeRecords(ctx, life, picture)
	}
	// allSealed may wait for the disk, so it is called before mu is locked: the loop needs mu. Only
	// this goroutine changes strict.
	sealed := err == nil && len(r.seals) > 0 && !r.strict && r.allSealed(picture)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noteHealth(err)
	if err != nil {
		return 0, false
	}
	r.strict = r.strict || sealed
	r.resealed.Store(len(r.seals) < 2 || !slices.ContainsFunc(picture.Keys, r.hasFormerSeal))
	if r.mustSealAgain() && view.Leader.Value.Holder == r.Policy.Self.Name {
		strict := r.strict
		r.lanes.start(func() { r.sealAgain(life, picture, strict) })
	}
	if picture.Revision < known {
		r.startNewEra(known, picture.Revision)
	}
	view.Era = r.era
	view.AskedAt, view.SeenAt, r.readAt = asked, r.Clock(), asked
	r.dcsLatencies.addCall(view.SeenAt.Sub(asked))
	if r.view != nil && r.view.Era == r.era && view.Revision < r.view.Revision {
		// The watch has delivered later changes in the meantime. The current view is newer than
		// this read. But the read proves that the DCS answers.
		newer := *r.view
		newer.SeenAt = max(newer.SeenAt, view.SeenAt)
		view = &newer
	}
	r.setView(view)
	return picture.Revision, true
}

// decodeRecords returns the view that a read shows. It removes records that must not be there:
// records of somebody else, and old copies of records. Beside records of a newer release it removes
// nothing, and the read fails.
func (r *reader) decodeRecords(ctx, life context.Context, picture dcsdata.ReadResult) (*cluster.View, error) {
	for _, kv := range picture.Keys {
		if err := r.checkFormat(kv); err != nil {
			return nil, err
		}
	}
	view, foreign := r.codec.buildView(picture)
	if foreign != nil {
		if err := r.removeRecords(ctx, picture, *foreign); err != nil {
			return nil, err
		}
	}
	r.removeReplayed(life, picture)
	return view, nil
}

// lastRead returns when the last successful read was sent.
func (r *reader) lastRead() cluster.Instant {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.readAt
}

// readProblem returns why the last read failed. It is empty when the read succeeded.
func (r *reader) readProblem() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failing
}

// knownRevision returns the revision of the current copy; 0 before the first read.
func (r *reader) knownRevision() cluster.Revision {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.view == nil {
		return 0
	}
	return r.view.Revision
}

// startNewEra starts a new era. The DCS returned an older revision than one that was seen before
// the read. The caller holds mu.
func (r *reader) startNewEra(from, to cluster.Revision) {
	r.Log.Warn("dcs went back to an older state: somebody rebuilt or restored the dcs", "revision", to, "before", from)
	r.era++
	r.believed.forget()
	if r.endWatch != nil {
		r.endWatch()
	}
}

// setView makes a view the current one. The caller holds mu.
func (r *reader) setView(view *cluster.View) {
	r.everBelieved = r.everBelieved || view.Epoch.Exists()
	taken := r.view != nil && r.view.Leader.Value.Epoch != view.Leader.Value.Epoch
	if taken && view.Leader.Value.Holder == r.Policy.Self.Name && r.mustSealAgain() {
		r.requestRead()
	}
	view.Patroni = r.patroni.state()
	r.view = view
	r.inbox.receiveView(view, r.Policy.Self.Name)
}

// publishAgain publishes the current view once more, because the state of Patroni has changed.
func (r *reader) publishAgain() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.view != nil {
		view := *r.view
		r.setView(&view)
	}
}

// minLogInterval is the least time between two log entries with different reasons why the DCS does
// not answer.
const minLogInterval = 10 * cluster.Second

// noteHealth logs when the DCS stops answering, when the reason changes, and when the DCS answers
// again. The first reason is often not the true one. For example, connections are refused while
// etcd starts, and the real problem appears later. The caller holds mu.
func (r *reader) noteHealth(err error) {
	if err == nil {
		if r.failing != "" {
			r.Log.Info("dcs answers again")
		}
		r.failing = ""
		return
	}
	now, why := r.Clock(), err.Error()
	if r.failing == "" || why != r.failing && now.Sub(r.loggedAt) >= minLogInterval {
		r.Log.Warn("dcs does not answer", "error", err)
		r.failing, r.loggedAt = why, now
	}
}

// watchChanges applies changes until the stream of changes ends.
func (r *reader) watchChanges(life context.Context, from cluster.Revision) {
	ctx, cancel := context.WithCancel(life)
	defer cancel()
	r.mu.Lock()
	era := r.era
	r.endWatch = cancel
	r.mu.Unlock()
	r.noteEvents() // a change may have been missed before the watch began
	err := r.DCS.Watch(ctx, r.prefix, from, func(c dcsdata.Change) {
		if ctx.Err() == nil {
			r.receiveChange(era, c)
		}
	})
	if ctx.Err() == nil {
		r.Log.Debug("watch ended", "error", err)
		sleep.WithContext(ctx, retryPause)
	}
}

// receiveChange processes one change that the watch delivered. It applies the change to the current
// view.
func (r *reader) receiveChange(era uint64, c dcsdata.Change) {
	if len(c.Keys) == 0 {
		return
	}
	if r.containsEvents(c) {
		r.noteEvents()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if era != r.era || c.Revision <= r.view.Revision {
		return // the change belongs to an earlier era, or a read has already returned it
	}
	view, ok := r.applyChange(r.view, c)
	if !ok {
		// Later changes must not be applied without this one. The read after the watch handles the
		// record.
		r.endWatch()
		return
	}
	view.SeenAt = r.Clock()
	r.setView(view)
	switch {
	case time.Duration(view.SeenAt.Sub(r.readAt)) >= r.maxReadInterval():
		r.requestRead()
	case r.failing == "": // otherwise a new attempt is already scheduled
		r.timer.Reset(r.readInterval())
	}
}
