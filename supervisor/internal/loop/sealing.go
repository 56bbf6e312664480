// SPDX-License-Identifier: Apache-2.0

package loop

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
func (r *reader) sealFromStart() {
	if len(r.seals) == 0 || !r.Store.New {
		return
	}
	r.strict = true
	if err := r.Store.DemandSeals(); err != nil {
		r.Log.Warn("mark for sealed records not stored", "error", err)
	}
}

// allSealed reports whether every record has a seal. If so, it stores that seals are required from
// now on.
func (r *reader) allSealed(p dcsdata.ReadResult) bool {
	if slices.ContainsFunc(p.Keys, r.lacksSeal) {
		return false
	}
	if err := r.Store.DemandSeals(); err != nil {
		r.Log.Warn("mark for sealed records not stored", "error", err)
		return false
	}
	return true
}

// mustSealAgain reports whether there may be records that the leader must seal again.
func (r *reader) mustSealAgain() bool { return len(r.seals) > 1 || len(r.seals) == 1 && !r.strict }

// sealAgain writes records again that do not have the seal of the first secret. Otherwise nobody
// would believe these records when the former secret is removed. Only the leader does this, because
// only the leader changes most of them. Members write their own records again by themselves.
//
// With strict, a record without a seal is foreign and does not get one.
func (r *reader) sealAgain(life context.Context, p dcsdata.ReadResult, strict bool) {
	ctx, cancel := context.WithTimeout(life, r.dcsTimeout())
	defer cancel()
	var leadership, others []dcsdata.KeyValue
	outdated := false
	for _, kv := range p.Keys {
		former := r.seals.isFormerSeal(kv.Key, kv.Value)
		switch key := strings.TrimPrefix(kv.Key, r.prefix); {
		case key == cluster.KeyEpoch || key == cluster.KeyLeader || key == cluster.KeyCohort:
			leadership, outdated = append(leadership, kv), outdated || former
		case strings.HasPrefix(key, cluster.KeyMembers):
		case former || !strict && r.lacksSeal(kv) && !strings.HasPrefix(key, cluster.KeyBallots):
			others = append(others, kv)
		}
	}
	changed := false
	if outdated {
		// The revisions of these records prove the leadership. The leader notices that its record
		// has a new revision, and then also takes the new revision of the epoch.
		changed = r.writeSealed(ctx, leadership...)
	}
	for _, kv := range others {
		changed = r.writeSealed(ctx, kv) || changed
	}
	if changed || ctx.Err() != nil {
		r.requestRead() // a record has changed, or there were too many records, so the next read goes on
	}
}

// Resealed reports whether the former secrets can be removed without the loss of a record. If it
// cannot tell so yet, it asks for a read of the DCS.
func (l *Loop) Resealed() bool {
	done := l.reader.resealed.Load()
	if !done && len(l.Seals) > 1 {
		l.reader.requestRead()
	}
	return done
}

func (r *reader) hasFormerSeal(kv dcsdata.KeyValue) bool {
	return r.seals.isFormerSeal(kv.Key, kv.Value)
}

// lacksSeal reports whether a record that the core reads has no seal.
func (r *reader) lacksSeal(kv dcsdata.KeyValue) bool {
	return isKnownKey(strings.TrimPrefix(kv.Key, r.prefix)) &&
		errors.Is(r.seals.checkSeal(kv.Key, kv.Value), errUnsealed)
}

// writeSealed writes records again with a new seal. It reports whether somebody has changed them in
// the meantime. Then nothing was written.
func (r *reader) writeSealed(ctx context.Context, records ...dcsdata.KeyValue) bool {
	var compares []cluster.Compare
	var writes []dcsdata.KeyValue
	for _, kv := range records {
		value := withoutSeal(kv.Value)
		if hasSeen(strings.TrimPrefix(kv.Key, r.prefix)) {
			value = addSeen(value, kv.Rev)
		}
		compares = append(compares, cluster.Compare{Key: kv.Key, Rev: kv.Rev})
		writes = append(writes, dcsdata.KeyValue{Key: kv.Key, Value: r.seals.addSeal(kv.Key, value)})
	}
	a := r.DCS.Commit(ctx, compares, writes)
	if a.Outcome != core.OutcomeDone {
		r.Log.Debug("record not sealed yet", "key", records[0].Key, "outcome", a.Outcome, "message", a.Message)
	}
	return a.Conflict
}
