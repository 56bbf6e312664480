// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// A member is elected with the WAL that it has received, or that the plugin has found in its files.
// That is a claim: PostgreSQL ends its recovery at the first page that it cannot read, and opens
// without the rest. So PostgreSQL must confirm the claim. With a session, its replay position does
// this before the promotion. Without a session, only the history file of the new timeline can, and
// standbys and clients are kept out until then.

// claimOf returns the claim of a request, or nil if there is none.
func claimOf(req *pluginv1.PromoteRequest) *pgconf.Claim {
	if req.GetClaimedLsn() == 0 {
		return nil
	}
	return &pgconf.Claim{Timeline: req.GetClaimedTimeline(), LSN: wal.LSN(req.GetClaimedLsn())}
}

// confirmByReplay waits until a standby that was cut off has replayed the claimed WAL. It returns
// OUT_OF_RANGE if the standby comes to rest before that.
func (s *Server) confirmByReplay(ctx context.Context, i *instance.Session, req *pluginv1.PromoteRequest) error {
	claim := claimOf(req)
	if claim != nil {
		replayed, err := s.awaitReplay(ctx, i, claim.LSN)
		if err != nil {
			return err
		}
		if err := s.checkReach(ctx, i.Config, claim, replayed); err != nil {
			return err
		}
		claim.NewTimeline, claim.Verdict = nextTimeline(i.Config, req.GetMinTimeline()), pgconf.Confirmed
	}
	_, err := s.settings.Change(i.Config, func(in *pgconf.Intent) { in.Claim = claim })
	return errors.Join(err, s.letStandbysIn(i.Config))
}

// awaitReplay waits until a standby that was cut off has replayed the WAL up to a position, or is
// at rest. It returns the end of the last replayed record.
func (s *Server) awaitReplay(ctx context.Context, i *instance.Session, until wal.LSN) (wal.LSN, error) {
	var blockers replayBlockers
	look, err := pollReplay(ctx, i, func(look replayState, _ time.Duration) (bool, error) {
		if look.atRest || look.replayed >= until {
			return true, nil
		}
		return false, blockers.remove(ctx, s, i, look)
	})
	return look.replayed, err
}

// checkReach checks that the complete records, which end at end, are all that the claim contains.
// Otherwise it stores that the claim fell short, and returns OUT_OF_RANGE.
func (s *Server) checkReach(ctx context.Context, c *config.Config, claim *pgconf.Claim, end wal.LSN) error {
	claim.LastRecordEnd = min(end, claim.LSN)
	if end >= claim.LSN {
		return nil
	}
	k, err := datadir.ReadControl(ctx, c, c.DataDir)
	if err != nil {
		return err
	}
	history, _ := wal.ReadHistory(c.WALDir(), claim.Timeline) // without it, the reader finds less
	r := wal.Reader{Dir: c.WALDir(), SegmentSize: k.SegmentSize, Timeline: claim.Timeline, History: history}
	defer r.Close()
	if r.IsFragmentEnd(end, claim.LSN) {
		return nil
	}
	return s.noteFellShort(c, *claim, end)
}

// noteFellShort stores that PostgreSQL replays the WAL only up to end, and returns OUT_OF_RANGE.
func (s *Server) noteFellShort(c *config.Config, claim pgconf.Claim, end wal.LSN) error {
	claim.Verdict = pgconf.FellShort
	s.log.Error("postgresql replays less wal than this member was elected with", "claimed", claim.LSN, "replayed", end)
	if _, err := s.settings.Change(c, func(in *pgconf.Intent) { in.Claim = &claim }); err != nil {
		return err
	}
	return status.Errorf(codes.OutOfRange, "PostgreSQL replays the WAL only up to %s, not up to %s", end, claim.LSN)
}

// noteUnconfirmedClaim stores the claim for a promotion without a session, which keeps clients out.
// end is where the complete records end in the files.
func (s *Server) noteUnconfirmedClaim(ctx context.Context, c *config.Config, req *pluginv1.PromoteRequest, end wal.LSN) error {
	claim, before := claimOf(req), s.settings.Intent().Claim
	if claim != nil && before != nil && before.LSN == claim.LSN && before.NewTimeline > req.GetMinTimeline() {
		return nil // an earlier call has begun this promotion
	}
	if claim != nil {
		if end == 0 {
			end = claim.LSN
		}
		if err := s.checkReach(ctx, c, claim, end); err != nil {
			return err
		}
		claim.NewTimeline = nextTimeline(c, req.GetMinTimeline())
	}
	return s.settings.ChangeAndReload(c, func(in *pgconf.Intent) { in.Claim = claim })
}

// confirmByFork checks where the timeline of a new primary begins. If the claim holds, it lets the
// standbys in. Otherwise it returns OUT_OF_RANGE.
func (s *Server) confirmByFork(c *config.Config) error {
	claim := s.settings.Intent().Claim
	fork, forked := findFork(c, claim)
	switch {
	case forked && fork < claim.LastRecordEnd:
		return s.noteFellShort(c, *claim, fork)
	case forked && claim.Verdict == "":
		confirmed := *claim
		confirmed.Verdict = pgconf.Confirmed
		_, err := s.settings.Change(c, func(in *pgconf.Intent) { in.Claim, in.StandbysKeptOut = &confirmed, false })
		return errors.Join(err, instance.Reload(c))
	}
	return s.letStandbysIn(c)
}

// keepStandbysOut is for a standby that votes with WAL that it has not replayed. If it wins, the
// others follow it at once. They stream a segment from its beginning, and so would overwrite their
// own copy of a page that is damaged here.
func (s *Server) keepStandbysOut(c *config.Config) error {
	return s.settings.ChangeAndReload(c, func(in *pgconf.Intent) { in.StandbysKeptOut = true })
}

func (s *Server) letStandbysIn(c *config.Config) error {
	if !s.settings.Intent().StandbysKeptOut {
		return nil
	}
	return s.settings.ChangeAndReload(c, func(in *pgconf.Intent) { in.StandbysKeptOut = false })
}

// findFork returns the position at which the new timeline leaves the history of the claim. It
// returns false if the data directory does not have this timeline.
func findFork(c *config.Config, claim *pgconf.Claim) (fork wal.LSN, forked bool) {
	if claim == nil || claim.NewTimeline == 0 {
		return 0, false
	}
	opened, err := wal.ReadHistory(c.WALDir(), claim.NewTimeline)
	if err != nil || len(opened) == 0 {
		return 0, false
	}
	if end, descends := opened.EndOfTimeline(claim.Timeline); descends {
		return end, true
	}
	claimed, _ := wal.ReadHistory(c.WALDir(), claim.Timeline) // without it, nothing is in common
	fork, _ = wal.FindFork(claim.Timeline, claimed, claim.NewTimeline, opened)
	return fork, true
}

// hasForkedShort reports whether the data directory has a timeline that begins before its claim.
func hasForkedShort(c *config.Config, claim *pgconf.Claim) bool {
	fork, forked := findFork(c, claim)
	return forked && fork < claim.LastRecordEnd
}

// useUpstream changes an intent for a standby that gets an upstream, or none. A standby that
// streams repairs its WAL. But only a rewind or a copy removes a timeline that began too early.
func useUpstream(c *config.Config, in *pgconf.Intent, upstream *pgconf.Peer) {
	in.Upstream = upstream
	switch {
	case hasForkedShort(c, in.Claim):
	case upstream != nil:
		in.Claim, in.StandbysKeptOut = nil, false
	case in.Claim != nil && in.Claim.Verdict == "":
		in.Claim = nil // the promotion is over, and would otherwise keep clients out
	}
}

// addVerdict adds to a state what became of the claim. PostgreSQL writes the history file before it
// opens, so the first state of a new primary has the verdict.
func addVerdict(c *config.Config, claim *pgconf.Claim, state *pluginv1.ObserveResponse) {
	if claim == nil {
		return
	}
	verdict := claim.Verdict
	if verdict == "" {
		switch fork, forked := findFork(c, claim); {
		case forked && fork < claim.LastRecordEnd:
			verdict = pgconf.FellShort
		case forked:
			verdict = pgconf.Confirmed
		}
	}
	state.FellShort = verdict == pgconf.FellShort
	if verdict == pgconf.Confirmed && state.GetRole() == pluginv1.Role_ROLE_PRIMARY {
		state.ConfirmedLsn = uint64(claim.LSN)
	}
}
