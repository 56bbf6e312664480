// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"strings"
)

// Keys below "/<namespace>/<cluster>/".
const (
	KeyIdentity  = "identity"
	KeyConfig    = "config"
	KeyEpoch     = "epoch"
	KeyLeader    = "leader"
	KeyCohort    = "cohort"
	KeyBallots   = "ballots/"
	KeyOperation = "operation"
	KeyReinits   = "reinits"
	KeyRestart   = "restart"
	KeySchedule  = "schedule"
	KeyPast      = "past"
	KeyProcedure = "procedure"
	KeySettings  = "settings"
	KeyMembers   = "members/"
	KeyHistory   = "history/"
	// KeyEvents contains what each member has recorded about changes of the leader. The core does not
	// read these records, so AllKeys does not have this key.
	KeyEvents = "events/"
)

// KeyClass says how the records of a key are protected against other writers.
type KeyClass int

const (
	// UnknownKey is a key that the core does not read.
	UnknownKey KeyClass = iota
	// PlainKey is a known key of no other class.
	PlainKey
	// DecidingKey has a record that decides who leads. No view is used if it cannot be verified.
	DecidingKey
	// RequestKey has what operators asked for. An old copy that is written again is removed.
	RequestKey
)

// Slot is the field of a View that holds one record.
type Slot interface {
	// Reset empties the field and gives it a revision. It returns a pointer to the record.
	Reset(Revision) any
}

// Reset implements Slot.
func (v *Versioned[T]) Reset(rev Revision) any {
	*v = Versioned[T]{Rev: rev}
	return &v.Value
}

// Key describes a key that the core reads. A directory ends with a slash and has no Slot.
type Key struct {
	Name  string
	Class KeyClass
	Slot  func(*View) Slot
}

var keys = []Key{
	{KeyIdentity, DecidingKey, func(v *View) Slot { return &v.Identity }},
	{KeyConfig, DecidingKey, func(v *View) Slot { return &v.Config }},
	{KeyEpoch, DecidingKey, func(v *View) Slot { return &v.Epoch }},
	{KeyLeader, DecidingKey, func(v *View) Slot { return &v.Leader }},
	{KeyCohort, DecidingKey, func(v *View) Slot { return &v.Cohort }},
	{KeyBallots, PlainKey, nil},
	{KeyOperation, RequestKey, func(v *View) Slot { return &v.Operation }},
	{KeyReinits, RequestKey, func(v *View) Slot { return &v.Reinits }},
	{KeyRestart, RequestKey, func(v *View) Slot { return &v.Restart }},
	{KeySchedule, RequestKey, func(v *View) Slot { return &v.Schedule }},
	{KeyPast, PlainKey, func(v *View) Slot { return &v.Past }},
	{KeyProcedure, RequestKey, func(v *View) Slot { return &v.Procedure }},
	{KeySettings, RequestKey, func(v *View) Slot { return &v.Settings }},
	{KeyMembers, PlainKey, nil},
	{KeyHistory, PlainKey, nil},
}

// FindKey returns the description of a key or of its directory. It is zero for an unknown key.
func FindKey(name string) Key {
	for _, k := range keys {
		if name == k.Name || k.Slot == nil && strings.HasPrefix(name, k.Name) {
			return k
		}
	}
	return Key{}
}

// AllKeys returns all keys that the core reads. A key that ends with a slash is a directory.
func AllKeys() (names []string) {
	for _, k := range keys {
		names = append(names, k.Name)
	}
	return names
}

// KeyMember is the key of a member's record.
func KeyMember(name string) string { return KeyMembers + name }

// KeyBallot is the key of a member's ballot.
func KeyBallot(name string) string { return KeyBallots + name }

// KeyOfHistory returns the key of an epoch's history record. The number is padded, so that keys
// sort by epoch.
func KeyOfHistory(e Epoch) string { return fmt.Sprintf("%s%020d", KeyHistory, e) }

// PatroniPrefix returns where Patroni keeps the keys of the cluster, or "" if pgvigil did not get
// its configuration from Patroni. pgvigil import patroni puts the records of pgvigil into the
// namespace "pgvigil" below Patroni's namespace.
func PatroniPrefix(namespace, cluster string) string {
	above, below := strings.CutSuffix(namespace, "/pgvigil")
	if !below || above == "" {
		return ""
	}
	return above + "/" + cluster + "/"
}
