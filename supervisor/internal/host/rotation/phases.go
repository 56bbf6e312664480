// SPDX-License-Identifier: Apache-2.0

// Package rotation replaces the secret of a running cluster. Each host does its own part. It learns
// from the other supervisors when its turn has come, so the hosts need no access to each other.
package rotation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
)

// Phase says which secrets a running supervisor uses.
type Phase int

// A host may only get one phase ahead of the others. So every host trusts what any other signs with.
const (
	OldOnly Phase = iota
	TrustsNew
	SignsWithNew
	NewOnly
)

func (p Phase) String() string {
	return [...]string{"uses the old secret", "trusts the new secret", "signs with the new secret", "uses only the new secret"}[p]
}

// phaseOf returns the phase of a supervisor on its way to the secret with a fingerprint.
func phaseOf(s api.Secrets, fingerprint string) (Phase, error) {
	switch at := slices.Index(s.Fingerprints, fingerprint); {
	case at < 0 && len(s.Fingerprints) > 1:
		return OldOnly, errAnotherSecret
	case at < 0:
		return OldOnly, nil
	case at > 0:
		return TrustsNew, nil
	case len(s.Fingerprints) > 1:
		return SignsWithNew, nil
	}
	return NewOnly, nil
}

// checkTurn returns nil if a member may take its next step. The members take each step in the order of
// their names, so that only one etcd restarts at a time. The last step, after NewOnly, changes the
// passwords. All members take it at once, because PostgreSQL knows only one password for a role.
func checkTurn(self string, phases map[string]Phase) error {
	own := phases[self]
	for _, name := range slices.Sorted(maps.Keys(phases)) {
		needed := own
		if name < self {
			needed = min(own+1, NewOnly)
		}
		if phases[name] < needed {
			return fmt.Errorf("the turn of %s, which %s", name, phases[name])
		}
	}
	return nil
}
