// SPDX-License-Identifier: Apache-2.0

package dcs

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
)

// ErrStays says that this member must not leave the cluster any more.
var ErrStays = errors.New("the cluster is not being dismantled any more, or another member leads")

// departTimeout is how long Depart tries to remove the records.
const departTimeout = 30 * time.Second

// maxRemovals limits the number of history records that one transaction removes. etcd allows 128
// changes in a transaction.
const maxRemovals = 100

// Depart removes this member from the DCS after Run has ended. The last member removes all records
// of the cluster. If Depart returns an error, a new supervisor may continue: it finds the cluster
// as it is.
func (c *Client) Depart(ctx context.Context, last bool) error {
	ctx, cancel := context.WithTimeout(ctx, departTimeout)
	defer cancel()
	for {
		left, err := c.removeNext(ctx, last)
		switch {
		case errors.Is(err, ErrStays):
			return err
		case err == nil && left:
			continue
		case err == nil:
			return nil
		case !sleep.WithContext(ctx, retryPause):
			return fmt.Errorf("records not removed from the DCS: %w", err)
		}
	}
}

// removeNext sends one transaction that removes records. It reports whether there were any. The
// next call shows whether the transaction was applied.
func (c *Client) removeNext(ctx context.Context, last bool) (found bool, err error) {
	read, cancel := context.WithTimeout(ctx, c.timeout())
	defer cancel()
	all, err := c.Store.Read(read, c.Prefix)
	if err != nil {
		return false, err
	}
	t, err := c.removal(all, last)
	if err != nil || len(t.writes) == 0 {
		return false, err
	}
	if a := c.sendEncoded(ctx, t); a.Outcome != core.OutcomeDone {
		return true, errors.New(a.Message)
	}
	return true, nil
}

// removal returns the next transaction by which this member leaves. It is empty if the member has
// left.
func (c *Client) removal(all dcsdata.ReadResult, last bool) (transaction, error) {
	v, foreign := c.buildView(all)
	leads := v.Leader.Value.Holder == c.Self.Name && v.Leader.Value.Token == c.Self.Token
	switch {
	case foreign != nil:
		return transaction{}, fmt.Errorf("somebody else wrote the record %s", foreign.Key)
	case c.onlyEventsLeft(all.Keys):
		return removalOf(all.Keys), nil
	case !v.Config.Value.Dismantling, leads != last:
		return transaction{}, ErrStays
	case leads:
		return c.removalOfCluster(v, all.Keys), nil
	case !v.Member(c.Self.Name).Exists():
		return transaction{}, nil
	}
	leave := cluster.RemoveMember(v, c.Self.Name)
	return c.encodeTransaction(leave.Compares, leave.Writes)
}

// onlyEventsLeft reports whether the cluster is gone, except for the events that a member has
// published just before the last transaction removed the other records.
func (c *Client) onlyEventsLeft(keys []dcsdata.KeyValue) bool {
	return !slices.ContainsFunc(keys, func(k dcsdata.KeyValue) bool { return !c.isEvents(k) })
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
func (c *Client) removalOfCluster(v *cluster.View, keys []dcsdata.KeyValue) transaction {
	var history, others []dcsdata.KeyValue
	for _, k := range keys {
		gone := dcsdata.KeyValue{Key: k.Key}
		if strings.HasPrefix(k.Key, c.Prefix+cluster.KeyHistory) {
			history = append(history, gone)
		} else {
			others = append(others, gone)
		}
	}
	t := transaction{writes: others, compares: []cluster.Compare{
		{Key: c.Prefix + cluster.KeyLeader, Rev: v.Leader.Rev},
		{Key: c.Prefix + cluster.KeyConfig, Rev: v.Config.Rev},
	}}
	if len(history) > 0 {
		t.writes = history[:min(len(history), maxRemovals)]
	}
	return t
}
