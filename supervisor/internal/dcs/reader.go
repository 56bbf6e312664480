// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// RequestRead starts a read soon.
func (c *Client) RequestRead() {
	select {
	case c.due <- struct{}{}:
	default:
	}
}

// SetUrgent sets whether the DCS is read again and again.
func (c *Client) SetUrgent(yes bool) {
	if before := c.urgent.Swap(yes); yes && !before {
		c.RequestRead()
	}
}

// readInterval returns how long the watch may be silent before the DCS is read. The watch may be
// stuck. Even in an idle cluster, member records and renewals change more often than this.
func (c *Client) readInterval() time.Duration {
	if c.urgent.Load() {
		return 100 * time.Millisecond
	}
	return max(time.Duration(c.TTL()/2), time.Second)
}

// maxReadInterval returns the time after which the DCS is read even though changes arrive.
func (c *Client) maxReadInterval() time.Duration { return 10 * c.readInterval() }

// Run keeps the view of the cluster's records up to date until ctx ends. It passes every new view
// to viewChanged, which must neither block nor call the client.
//
// It reads all records on request, after some time without any change, and at regular intervals. In
// between, a watch delivers the changes. A change from the watch is as reliable as a read. Only
// later changes can be missing, and a transaction decided on an old view fails at its compares.
func (c *Client) Run(ctx context.Context, viewChanged func(*cluster.View)) {
	defer c.running.Wait()
	c.viewChanged = viewChanged
	c.sealFromStart()
	if c.PatroniPrefix != "" {
		c.running.Go(func() { c.patroni.follow(ctx) })
	}
	c.timer = time.NewTimer(0)
	defer c.timer.Stop()
	watching := make(chan struct{}, 1)
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.timer.C:
		case <-c.due:
		}
		next := retryPause
		if from, ok := c.readAll(ctx); ok {
			next = c.readInterval()
			select {
			case watching <- struct{}{}:
				c.running.Go(func() {
					c.watchChanges(ctx, from+1)
					<-watching
					c.RequestRead()
				})
			default:
			}
		}
		c.timer.Reset(next)
	}
}

// readAll reads all records and returns their revision. It returns false when the DCS did not
// answer.
func (c *Client) readAll(life context.Context) (cluster.Revision, bool) {
	ctx, cancel := context.WithTimeout(life, c.timeout())
	defer cancel()
	asked, known := c.Clock(), c.currentView().Revision
	picture, err := c.Store.Read(ctx, c.Prefix, cluster.AllKeys()...)
	if life.Err() != nil {
		return 0, false
	}
	var view *cluster.View
	if err == nil {
		err = c.patroni.ensureKnown(ctx)
	}
	if err == nil {
		view, err = c.decodeRecords(ctx, life, picture)
	}
	// allSealed may wait for the disk, so it is called before mu is locked: the loop needs mu. Only
	// this goroutine changes strict.
	sealed := err == nil && len(c.Seals) > 0 && !c.strict && c.allSealed(picture)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noteHealth(err)
	if err != nil {
		return 0, false
	}
	c.strict = c.strict || sealed
	c.resealed.Store(len(c.Seals) < 2 || !slices.ContainsFunc(picture.Keys, c.Seals.isFormer))
	if c.mustSealAgain() && view.Leader.Value.Holder == c.Self.Name {
		strict := c.strict
		c.running.Go(func() { c.sealAgain(life, picture, strict) })
	}
	if picture.Revision < known {
		c.startNewEra(known, picture.Revision)
	}
	view.Era = c.era
	view.AskedAt, view.SeenAt, c.readAt = asked, c.Clock(), asked
	c.latencies.addCall(view.SeenAt.Sub(asked))
	if c.view != nil && c.view.Era == c.era && view.Revision < c.view.Revision {
		// The watch has delivered later changes in the meantime. The current view is newer than
		// this read. But the read proves that the DCS answers.
		newer := *c.view
		newer.SeenAt = max(newer.SeenAt, view.SeenAt)
		view = &newer
	}
	c.setView(view)
	return picture.Revision, true
}

// decodeRecords returns the view that a read shows. It removes records that must not be there:
// records of somebody else, and old copies of records. Beside records of a newer release it removes
// nothing, and the read fails.
func (c *Client) decodeRecords(ctx, life context.Context, picture dcsdata.ReadResult) (*cluster.View, error) {
	for _, kv := range picture.Keys {
		if err := c.checkFormat(kv); err != nil {
			return nil, err
		}
	}
	view, foreign := c.buildView(picture)
	if foreign != nil {
		if err := c.removeRecords(ctx, picture, *foreign); err != nil {
			return nil, err
		}
	}
	c.removeReplayed(life, picture)
	return view, nil
}

// readHealth returns when the last successful read was sent, and the error of the last read.
func (c *Client) readHealth() (readAt cluster.Instant, problem string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.readAt, c.failing
}

// currentView returns the current view. It is empty before the first read.
func (c *Client) currentView() *cluster.View {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cmp.Or(c.view, &cluster.View{})
}

// startNewEra starts a new era. The DCS returned an older revision than one that was seen before
// the read. The caller holds mu.
func (c *Client) startNewEra(from, to cluster.Revision) {
	c.Log.Warn("dcs went back to an older state: somebody rebuilt or restored the dcs", "revision", to, "before", from)
	c.era++
	c.believed.forget()
	if c.endWatch != nil {
		c.endWatch()
	}
}

// setView makes a view the current one. The caller holds mu.
func (c *Client) setView(view *cluster.View) {
	c.everBelieved = c.everBelieved || view.Epoch.Exists()
	taken := c.view != nil && c.view.Leader.Value.Epoch != view.Leader.Value.Epoch
	if taken && view.Leader.Value.Holder == c.Self.Name && c.mustSealAgain() {
		c.RequestRead()
	}
	view.Patroni = c.patroni.state()
	c.view = view
	c.viewChanged(view)
}

// publishAgain publishes the current view once more, because the state of Patroni has changed.
func (c *Client) publishAgain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view != nil {
		view := *c.view
		c.setView(&view)
	}
}

// minLogInterval is the least time between two log entries with different reasons why the DCS does
// not answer.
const minLogInterval = 10 * cluster.Second

// noteHealth logs when the DCS stops answering, when the reason changes, and when the DCS answers
// again. The first reason is often not the true one. For example, connections are refused while
// etcd starts, and the real problem appears later. The caller holds mu.
func (c *Client) noteHealth(err error) {
	if err == nil {
		if c.failing != "" {
			c.Log.Info("dcs answers again")
		}
		c.failing = ""
		return
	}
	now, why := c.Clock(), err.Error()
	if c.failing == "" || why != c.failing && now.Sub(c.loggedAt) >= minLogInterval {
		c.Log.Warn("dcs does not answer", "error", err)
		c.failing, c.loggedAt = why, now
	}
}

// watchChanges applies changes until the stream of changes ends.
func (c *Client) watchChanges(life context.Context, from cluster.Revision) {
	ctx, cancel := context.WithCancel(life)
	defer cancel()
	c.mu.Lock()
	era := c.era
	c.endWatch = cancel
	c.mu.Unlock()
	c.EventsChanged() // a change may have been missed before the watch began
	err := c.Store.Watch(ctx, c.Prefix, from, func(change dcsdata.Change) {
		if ctx.Err() == nil {
			c.receiveChange(era, change)
		}
	})
	if ctx.Err() == nil {
		c.Log.Debug("watch ended", "error", err)
		sleep.WithContext(ctx, retryPause)
	}
}

// receiveChange processes one change that the watch delivered. It applies the change to the current
// view.
func (c *Client) receiveChange(era uint64, change dcsdata.Change) {
	if len(change.Keys) == 0 {
		return
	}
	if slices.ContainsFunc(change.Keys, func(k dcsdata.ChangedKey) bool { return c.isEvents(k.KeyValue) }) {
		c.EventsChanged()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if era != c.era || change.Revision <= c.view.Revision {
		return // the change belongs to an earlier era, or a read has already returned it
	}
	view, ok := c.applyChange(c.view, change)
	if !ok {
		// Later changes must not be applied without this one. The read after the watch handles the
		// record.
		c.endWatch()
		return
	}
	view.SeenAt = c.Clock()
	c.setView(view)
	switch {
	case time.Duration(view.SeenAt.Sub(c.readAt)) >= c.maxReadInterval():
		c.RequestRead()
	case c.failing == "": // otherwise a new attempt is already scheduled
		c.timer.Reset(c.readInterval())
	}
}
