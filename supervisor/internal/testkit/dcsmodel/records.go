// SPDX-License-Identifier: Apache-2.0

// Package dcsmodel is the part of a simulated DCS that sim and modelcheck have in common: it finds
// and writes the records of a view.
package dcsmodel

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// RevisionOf returns the revision of a key. It returns 0 if the key does not exist.
func RevisionOf(v *cluster.View, key string) cluster.Revision {
	switch key {
	case cluster.KeyIdentity:
		return v.Identity.Rev
	case cluster.KeyConfig:
		return v.Config.Rev
	case cluster.KeyEpoch:
		return v.Epoch.Rev
	case cluster.KeyLeader:
		return v.Leader.Rev
	case cluster.KeyCohort:
		return v.Cohort.Rev
	case cluster.KeyOperation:
		return v.Operation.Rev
	case cluster.KeyReinits:
		return v.Reinits.Rev
	case cluster.KeyRestart:
		return v.Restart.Rev
	case cluster.KeySchedule:
		return v.Schedule.Rev
	case cluster.KeyProcedure:
		return v.Procedure.Rev
	case cluster.KeyPast:
		return v.Past.Rev
	case cluster.KeySettings:
		return v.Settings.Rev
	}
	if name, ok := strings.CutPrefix(key, cluster.KeyMembers); ok {
		return v.Member(name).Rev
	}
	if name, ok := strings.CutPrefix(key, cluster.KeyBallots); ok {
		return v.Ballot(name).Rev
	}
	for _, h := range v.History {
		if cluster.KeyOfHistory(h.Value.Epoch) == key {
			return h.Rev
		}
	}
	return 0
}

// PutRecord writes a record into a view, with the revision of the view. A deleted record, which is
// nil, stays in the view.
func PutRecord(v *cluster.View, r cluster.Record) {
	rev := v.Revision
	switch x := r.(type) {
	case cluster.Identity:
		v.Identity = versioned(x, rev)
	case cluster.Config:
		v.Config = versioned(x, rev)
	case cluster.EpochRecord:
		v.Epoch = versioned(x, rev)
	case cluster.Leader:
		v.Leader = versioned(x, rev)
	case cluster.Cohort:
		v.Cohort = versioned(x, rev)
	case cluster.Operation:
		v.Operation = versioned(x, rev)
	case cluster.Reinits:
		v.Reinits = versioned(x, rev)
	case cluster.PastOperations:
		v.Past = versioned(x, rev)
	case cluster.Procedure:
		v.Procedure = versioned(x, rev)
	case cluster.Schedule:
		v.Schedule = versioned(x, rev)
	case cluster.ClusterSettings:
		v.Settings = versioned(x, rev)
	case cluster.RollingRestart:
		v.Restart = versioned(x, rev)
	case cluster.History:
		v.History = append(slices.Clone(v.History), versioned(x, rev))
	case cluster.Ballot:
		v.Ballots = putByName(v.Ballots, versioned(x, rev), func(b cluster.Ballot) string { return b.Name })
	case cluster.Member:
		v.Members = putByName(v.Members, versioned(x, rev), func(m cluster.Member) string { return m.Name })
	case nil:
	default:
		panic(fmt.Sprintf("unknown record %T", r))
	}
}

// putByName returns a copy of a list, which is sorted by name, with a new or changed record.
func putByName[T any](
	list []cluster.Versioned[T], record cluster.Versioned[T], nameOf func(T) string,
) []cluster.Versioned[T] {
	list = slices.Clone(list)
	i, found := slices.BinarySearchFunc(list, nameOf(record.Value),
		func(e cluster.Versioned[T], name string) int { return strings.Compare(nameOf(e.Value), name) })
	if !found {
		return slices.Insert(list, i, record)
	}
	list[i] = record
	return list
}

func versioned[T any](value T, rev cluster.Revision) cluster.Versioned[T] {
	return cluster.Versioned[T]{Value: value, Rev: rev}
}
