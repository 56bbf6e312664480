// SPDX-License-Identifier: Apache-2.0

package cluster

import "slices"

// ClusterSettings contains the PostgreSQL parameters for the whole cluster. Key "settings".
type ClusterSettings struct {
	// Revisions are the last revisions, the oldest first. Only the newest one can be pending.
	Revisions []SettingsRevision `json:"revisions"`
	// Files contains a short hash of each setting in the leader's configuration files that should be
	// the same on every host.
	Files map[string]string `json:"files,omitempty"`
}

// SettingsRevision is one state of the parameters for the whole cluster. It is pending until every
// live member has checked it with its own PostgreSQL. The last revision that is done is in force.
type SettingsRevision struct {
	// Number is for people. After the DCS has lost its records, two revisions can have the same
	// number, but never the same ID.
	Number     uint64            `json:"number"`
	ID         string            `json:"id"`
	Parameters map[string]string `json:"parameters"`
	State      OperationState    `json:"state"`
	// Result says why the revision failed.
	Result string `json:"result,omitempty"`
	By     string `json:"by,omitempty"`
	// Reason is what the operator said about the change.
	Reason string `json:"reason,omitempty"`
	// At is a wall clock in Unix nanoseconds. It is for people only.
	At int64 `json:"at"`
}

const (
	// settingsLimit is how many revisions the DCS keeps. maxSettingsBytes limits their total size.
	settingsLimit    = 50
	maxSettingsBytes = 64 << 10
)

// InForce returns the last revision that all members have accepted. It is zero if there is none.
func (s ClusterSettings) InForce() SettingsRevision {
	for _, r := range slices.Backward(s.Revisions) {
		if r.State == Done {
			return r
		}
	}
	return SettingsRevision{}
}

// Pending returns the revision that the members are checking. It is zero if there is none.
func (s ClusterSettings) Pending() SettingsRevision {
	if n := len(s.Revisions); n > 0 && s.Revisions[n-1].State == Pending {
		return s.Revisions[n-1]
	}
	return SettingsRevision{}
}

// LastNumber returns the number of the newest revision. It is 0 if there is none.
func (s ClusterSettings) LastNumber() uint64 {
	if len(s.Revisions) == 0 {
		return 0
	}
	return s.Revisions[len(s.Revisions)-1].Number
}

// With returns the settings with a new revision, or with a new state of the newest one. It forgets
// the oldest revisions when there are too many, but never the one in force.
func (s ClusterSettings) With(r SettingsRevision) ClusterSettings {
	isSame := func(x SettingsRevision) bool { return x.ID == r.ID }
	s.Revisions = append(slices.DeleteFunc(slices.Clone(s.Revisions), isSame), r)
	inForce := s.InForce().ID
	for s.isTooLarge() {
		oldest := slices.IndexFunc(s.Revisions, func(x SettingsRevision) bool { return x.ID != inForce })
		if oldest < 0 || oldest == len(s.Revisions)-1 {
			break
		}
		s.Revisions = slices.Delete(s.Revisions, oldest, oldest+1)
	}
	return s
}

func (s ClusterSettings) isTooLarge() bool {
	size := 0
	for _, r := range s.Revisions {
		size += r.Size()
	}
	return size > maxSettingsBytes || len(s.Revisions) > settingsLimit
}

// Size returns about how many bytes the revision needs in the DCS.
func (r SettingsRevision) Size() int {
	size := 200 + len(r.Result) + len(r.By) + len(r.Reason)
	for name, value := range r.Parameters {
		size += len(name) + len(value) + len(`"":"",`)
	}
	return size
}
