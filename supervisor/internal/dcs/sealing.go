// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// An existing cluster gets its seals member by member. Some supervisors may not have the secret
// yet, or may run a version without seals. Until a supervisor has seen a seal on every record, it
// also accepts records without one. When a member with the secret becomes the leader, all records
// get a seal: a new leader writes the records of the leadership again, and it adds a seal to the
// others, such as the history. From then on no supervisor accepts a record without a seal, even
// after a restart.
//
// A supervisor that has the secret when it starts for the first time never accepts a record without
// a seal. Otherwise a foreign record that was there before the cluster would keep the seals off for
// ever.
//
// An operator can replace the secret member by member, too. While a leader has two secrets, it
// gives all records the seal of the first one.

// sealFromStart requires seals at once if this supervisor has never run without them.
func (c *Client) sealFromStart() {
	if len(c.Seals) == 0 || !c.FirstStart {
		return
	}
	c.strict = true
	if err := c.DemandSeals(); err != nil {
		c.Log.Warn("mark for sealed records not stored", "error", err)
	}
}

// allSealed reports whether every record has a seal. If so, it stores that seals are required from
// now on.
func (c *Client) allSealed(p dcsdata.ReadResult) bool {
	if slices.ContainsFunc(p.Keys, c.lacksSeal) {
		return false
	}
	if err := c.DemandSeals(); err != nil {
		c.Log.Warn("mark for sealed records not stored", "error", err)
		return false
	}
	return true
}

// mustSealAgain reports whether there may be records that the leader must seal again.
func (c *Client) mustSealAgain() bool { return len(c.Seals) > 1 || len(c.Seals) == 1 && !c.strict }

// sealAgain writes records again that do not have the seal of the first secret. Otherwise nobody
// would believe these records when the former secret is removed. Only the leader does this, because
// only the leader changes most of them. Members write their own records again by themselves.
//
// With strict, a record without a seal is foreign and does not get one.
func (c *Client) sealAgain(life context.Context, p dcsdata.ReadResult, strict bool) {
	ctx, cancel := context.WithTimeout(life, c.timeout())
	defer cancel()
	var leadership, others []dcsdata.KeyValue
	outdated := false
	for _, kv := range p.Keys {
		former := c.Seals.isFormer(kv)
		switch key := strings.TrimPrefix(kv.Key, c.Prefix); {
		case key == cluster.KeyEpoch || key == cluster.KeyLeader || key == cluster.KeyCohort:
			leadership, outdated = append(leadership, kv), outdated || former
		case strings.HasPrefix(key, cluster.KeyMembers):
		case former || !strict && c.lacksSeal(kv) && !strings.HasPrefix(key, cluster.KeyBallots):
			others = append(others, kv)
		}
	}
	changed := false
	if outdated {
		// The revisions of these records prove the leadership. The leader notices that its record
		// has a new revision, and then also takes the new revision of the epoch.
		changed = c.writeSealed(ctx, leadership...)
	}
	for _, kv := range others {
		changed = c.writeSealed(ctx, kv) || changed
	}
	if changed || ctx.Err() != nil {
		c.RequestRead() // a record has changed, or there were too many records, so the next read goes on
	}
}

// Resealed reports whether the former secrets can be removed without the loss of a record. If it
// cannot tell so yet, it asks for a read of the DCS.
func (c *Client) Resealed() bool {
	done := c.resealed.Load()
	if !done && len(c.Seals) > 1 {
		c.RequestRead()
	}
	return done
}

// lacksSeal reports whether a record that the core reads has no seal.
func (c *Client) lacksSeal(kv dcsdata.KeyValue) bool {
	return isKnownKey(strings.TrimPrefix(kv.Key, c.Prefix)) &&
		errors.Is(c.Seals.Check(kv.Key, kv.Value), errUnsealed)
}

// writeSealed writes records again with a new seal. It reports whether somebody has changed them in
// the meantime. Then nothing was written.
func (c *Client) writeSealed(ctx context.Context, records ...dcsdata.KeyValue) bool {
	var compares []cluster.Compare
	var writes []dcsdata.KeyValue
	for _, kv := range records {
		value := withoutSeal(kv.Value)
		if hasSeen(strings.TrimPrefix(kv.Key, c.Prefix)) {
			value = addSeen(value, kv.Rev)
		}
		compares = append(compares, cluster.Compare{Key: kv.Key, Rev: kv.Rev})
		writes = append(writes, dcsdata.KeyValue{Key: kv.Key, Value: c.Seals.Add(kv.Key, value)})
	}
	a := c.Store.Commit(ctx, compares, writes)
	if a.Outcome != core.OutcomeDone {
		c.Log.Debug("record not sealed yet", "key", records[0].Key, "outcome", a.Outcome, "message", a.Message)
	}
	return a.Conflict
}
