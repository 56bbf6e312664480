// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// syncProof is the proof that a synchronous_standby_names is in force in every process of a server.
// It is in memory only. Another process of the plugin must prove it again, and so must this one for
// another server.
type syncProof struct {
	names      string
	pid        int
	startTicks uint64
	barrier    wal.LSN
	at         time.Time
}

// latestSyncProof holds the latest proof. The proof is forgotten when the value is about to change,
// and when somebody else was seen to have changed it. The zero value is ready for use. The caller
// must hold the lock.
type latestSyncProof struct {
	proof *syncProof
	// changes counts how often a proof was forgotten. A proof that was begun before the last change
	// does not count.
	changes uint64
}

func (s *latestSyncProof) forget() {
	s.proof = nil
	s.changes++
}

// forServer returns the proof for a server, or nil if there is none.
func (s *latestSyncProof) forServer(m datadir.Postmaster) *syncProof {
	if s.proof == nil || s.proof.pid != m.PID || s.proof.startTicks != m.StartTicks {
		return nil
	}
	return s.proof
}

// currentSyncProof returns the proof for the server if the server's session still has the proven
// value. Otherwise it returns nil.
func (s *Keeper) currentSyncProof(m datadir.Postmaster, inSession string) *syncProof {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.syncProof.forServer(m)
	if k == nil || k.names != inSession {
		return nil
	}
	return k
}

// syncChange is a change of synchronous_standby_names that begins.
type syncChange struct {
	// before is what was proven until now, or nil.
	before *syncProof
	// isProven says that the desired value is proven already, so that nothing changes.
	isProven bool
	// count is the number of this change; see forgetSyncProof.
	count uint64
}

// beginSyncChange forgets the proof for the server unless the proof is about the desired value.
func (s *Keeper) beginSyncChange(m datadir.Postmaster, inSession, desired string) syncChange {
	before := s.currentSyncProof(m, inSession)
	if before != nil && before.names == desired {
		return syncChange{before: before, isProven: true}
	}
	return syncChange{before: before, count: s.forgetSyncProof()}
}

// forgetSyncProof forgets the proof. It returns the new count of changes, which a proof that begins
// now must give to storeSyncProof.
func (s *Keeper) forgetSyncProof() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.syncProof.forget()
	return s.syncProof.changes
}

// storeSyncProof stores a proof, and reports whether it did. It refuses if something was forgotten
// since the count of changes was taken.
func (s *Keeper) storeSyncProof(k syncProof, changes uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.syncProof.changes != changes {
		return false
	}
	k.at = time.Now()
	s.syncProof.proof = &k
	return true
}

// SyncNamesInForce implements observe.Source.
func (s *Keeper) SyncNamesInForce(
	m datadir.Postmaster,
	names string,
	asked time.Time,
) (barrier wal.LSN, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.syncProof.forServer(m)
	switch {
	case k == nil:
		return 0, false
	case k.names == names:
		return k.barrier, true
	case asked.After(k.at):
		s.syncProof.forget()
	}
	return 0, false
}
