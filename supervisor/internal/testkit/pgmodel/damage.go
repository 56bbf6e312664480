// SPDX-License-Identifier: Apache-2.0

package pgmodel

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// Replayable returns how far PostgreSQL can replay its WAL.
func (s *Server) Replayable() cluster.LSN {
	if s.UnreadableFrom != 0 {
		return s.UnreadableFrom
	}
	return s.WAL.End
}

// DropUnreadable ends the WAL where PostgreSQL can no longer replay it.
func (s *Server) DropUnreadable() { s.WAL, s.UnreadableFrom = s.WAL.UpTo(s.Replayable()), 0 }

// CheckClaim compares the claim of a promotion with what PostgreSQL replays, and reports whether
// the promotion goes on. Without a session it always does, because only the new timeline shows the
// result. If it fell short, nobody can log in or stream afterwards.
func (s *Server) CheckClaim(claim cluster.Position, session bool) bool {
	s.FellShort, s.Confirmed = s.Replayable() < claim.LSN, claim.LSN
	s.ForkedShort = s.FellShort && !session
	return !s.FellShort || !session
}

// Follow sets the upstream of a standby. Streaming repairs unreadable WAL, but not a timeline that
// began too early.
func (s *Server) Follow(upstream string) {
	s.Upstream = upstream
	if upstream != "" {
		s.FellShort = s.ForkedShort
	}
}
