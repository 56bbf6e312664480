// SPDX-License-Identifier: Apache-2.0

package core

import "slices"

// The package clustersettings handles the settings for the whole cluster. No rule depends on them.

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

func sameSettings(a, b MemberSettings) bool {
	return a.Revision == b.Revision && a.Checked == b.Checked && a.Refused == b.Refused &&
		slices.Equal(a.Own, b.Own) && slices.Equal(a.InFiles, b.InFiles) && slices.Equal(a.Differing, b.Differing)
}
