// SPDX-License-Identifier: Apache-2.0

package cluster

import "fmt"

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
	KeySettings  = "settings"
	KeyMembers   = "members/"
	KeyHistory   = "history/"
	// KeyEvents contains what each member has recorded about changes of the leader. The core does not
	// read these records, so AllKeys does not have this key.
	KeyEvents = "events/"
)

// AllKeys returns all keys that the core reads. A key that ends with a slash is a directory.
func AllKeys() []string {
	return []string{
		KeyIdentity,
		KeyConfig,
		KeyEpoch,
		KeyLeader,
		KeyCohort,
		KeyBallots,
		KeyOperation,
		KeyReinits,
		KeyRestart,
		KeySchedule,
		KeyPast,
		KeySettings,
		KeyMembers,
		KeyHistory,
	}
}

// KeyMember is the key of a member's record.
func KeyMember(name string) string { return KeyMembers + name }

// KeyBallot is the key of a member's ballot.
func KeyBallot(name string) string { return KeyBallots + name }

// KeyOfHistory returns the key of an epoch's history record. The number is padded, so that keys
// sort by epoch.
func KeyOfHistory(e Epoch) string { return fmt.Sprintf("%s%020d", KeyHistory, e) }
