// SPDX-License-Identifier: Apache-2.0

// Package dcsmodel is the part of a simulated DCS that sim and modelcheck have in common: it finds
// and writes the records of a view.
package dcsmodel

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// RevisionOf returns the revision of a key. It returns 0 if the key does not exist.
func RevisionOf(v *core.View, key string) core.Revision {
	switch key {
	case core.KeyIdentity:
		return v.Identity.Rev
	case core.KeyConfig:
		return v.Config.Rev
	case core.KeyEpoch:
		return v.Epoch.Rev
	case core.KeyLeader:
		return v.Leader.Rev
	case core.KeyCohort:
		return v.Cohort.Rev
	case core.KeyOperation:
		return v.Operation.Rev
	case core.KeyReinits:
		return v.Reinits.Rev
	case core.KeyRestart:
		return v.Restart.Rev
	case core.KeySchedule:
		return v.Schedule.Rev
	case core.KeyPast:
		return v.Past.Rev
	case core.KeySettings:
		return v.Settings.Rev
	}
	if name, ok := strings.CutPrefix(key, core.KeyMembers); ok {
		return v.Member(name).Rev
	}
	if name, ok := strings.CutPrefix(key, core.KeyBallots); ok {
		return v.Ballot(name).Rev
	}
	for _, h := range v.History {
		if core.KeyOfHistory(h.Value.Epoch) == key {
			return h.Rev
		}
	}
	return 0
}

// PutRecord writes a record into a view, with the revision of the view. A deleted record, which is
// nil, stays in the view.
func PutRecord(v *core.View, r core.Record) {
	rev := v.Revision
	switch x := r.(type) {
	case core.Identity:
		v.Identity = versioned(x, rev)
	case core.Config:
		v.Config = versioned(x, rev)
	case core.EpochRecord:
		v.Epoch = versioned(x, rev)
	case core.Leader:
		v.Leader = versioned(x, rev)
	case core.Cohort:
		v.Cohort = versioned(x, rev)
	case core.Operation:
		v.Operation = versioned(x, rev)
	case core.Reinits:
		v.Reinits = versioned(x, rev)
	case core.PastOperations:
		v.Past = versioned(x, rev)
	case core.Schedule:
		v.Schedule = versioned(x, rev)
	case core.ClusterSettings:
		v.Settings = versioned(x, rev)
	case core.RollingRestart:
		v.Restart = versioned(x, rev)
	case core.History:
		v.History = append(slices.Clone(v.History), versioned(x, rev))
	case core.Ballot:
		v.Ballots = putByName(v.Ballots, versioned(x, rev), func(b core.Ballot) string { return b.Name })
	case core.Member:
		v.Members = putByName(v.Members, versioned(x, rev), func(m core.Member) string { return m.Name })
	case nil:
	default:
		panic(fmt.Sprintf("unknown record %T", r))
	}
}

// putByName returns a copy of a list, which is sorted by name, with a new or changed record.
func putByName[T any](
	list []core.Versioned[T], record core.Versioned[T], nameOf func(T) string,
) []core.Versioned[T] {
	list = slices.Clone(list)
	i, found := slices.BinarySearchFunc(list, nameOf(record.Value),
		func(e core.Versioned[T], name string) int { return strings.Compare(nameOf(e.Value), name) })
	if !found {
		return slices.Insert(list, i, record)
	}
	list[i] = record
	return list
}

func versioned[T any](value T, rev core.Revision) core.Versioned[T] {
	return core.Versioned[T]{Value: value, Rev: rev}
}
