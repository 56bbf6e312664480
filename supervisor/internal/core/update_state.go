// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// updateState updates the state with what the observation proves. It decides nothing.
func updateState(s State, o Observation, p Policy) State {
	s.Retries = slices.Clone(s.Retries)
	if s.Awake == 0 {
		s.Awake = o.Now
	}
	inForce := s.Hold.Valid(o.Now)
	for _, f := range o.Finished {
		s = s.recordActionEnd(f, p)
	}
	for _, c := range o.Committed {
		s = s.recordCommit(c, p)
	}
	s = s.observedPostgres(o).observedWork(o).observedReach(o)
	if o.View != nil {
		s = s.observedView(o, p)
	}
	s = s.observedMemory(o).observedLadder(o, p).observedComplete(o, p).observedCohort(o, p)
	if inForce { // promises must not bring back a leadership that has expired
		s = s.promisedLonger(o, p)
	}
	s.StoppingSince = trueSince(o.Stopping, s.StoppingSince, o.Now)
	return s.observedTTL(o, p).observedUnreached(o, p).observedDefects(o, p)
}

// recordActionEnd records the end of an action of PostgreSQL.
func (s State) recordActionEnd(f Finished, p Policy) State {
	s.LastJobEnd = max(s.LastJobEnd, f.At)
	if f.Outcome == OutcomeDone {
		s.Retries = slices.DeleteFunc(s.Retries, func(r Retry) bool { return r.Kind == f.Kind })
		return s.recordSuccess(f)
	}
	r := s.retryOf(f.Kind)
	r.Failures++
	r.Message = f.Message
	r.NotBefore = f.At.Add(retryDelay(r.Failures))
	if f.Kind == ActApply {
		s.Applied = ""
	}
	s.Retries = append(slices.DeleteFunc(s.Retries, func(r Retry) bool { return r.Kind == f.Kind }), r)
	slices.SortFunc(s.Retries, func(a, b Retry) int { return strings.Compare(string(a.Kind), string(b.Kind)) })
	if f.Kind == ActRewind {
		s.LackedNothing = s.LackedNothing && f.Outcome == OutcomeRefused && !f.Hopeless
		s.MayLackWAL = s.MayLackWAL && !s.LackedNothing
	}
	switch {
	case f.Kind == ActStop:
		s.Ladder.Rung = RungFollow // PostgreSQL keeps running: nothing has proven that its data cannot follow the leader
	case f.Kind == ActRewind && f.Hopeless:
		s.Ladder.Rung, s.Ladder.Since = RungClone, f.At
	case f.Kind == ActStart && f.Hopeless:
		s.Ladder = s.Ladder.nextStep()
		s.Ladder.Since = f.At
	}
	return s
}

// recordSuccess records what a successful action changed.
func (s State) recordSuccess(f Finished) State {
	s.Ladder.Since = f.At
	switch f.Kind {
	case ActRewind:
		s.Ladder.Rung, s.Ladder.Rewound, s.LackedNothing = RungFollow, true, false
	case ActClone:
		s.Ladder.Rung, s.Ladder.Rewound = RungFollow, true
		s.Recloned = true
		s.WalEpoch = 0
	case ActDetach:
		s.Detached, s.Held = f.Epoch, furthestPosition(s.Held, f.Received)
	case ActPromote:
		s.WalEpoch = f.Epoch
		s = s.lackingNothing()
	case ActCheckpoint:
		s.Operation.Checkpointed = true
	case ActStart, ActStop, ActBootstrap:
		if f.Kind == ActStart {
			s.StartedAt = f.At
		}
		s.Applied = ""
		// Failures with an earlier server say nothing about the new one.
		s.Retries = slices.DeleteFunc(
			s.Retries,
			func(r Retry) bool { return r.Kind == ActApply || r.Kind == ActFollow },
		)
	}
	return s
}

// retryDelay returns the pause after n failures: 0.5 s after the first one, then twice as long each
// time, 30 s at most.
func retryDelay(n int) cluster.Span {
	return min(500*cluster.Millisecond<<min(n-1, 10), 30*cluster.Second)
}

// retryAtOnce returns the retries without the pause of one kind of action. The message of the last
// failure remains until the action succeeds.
func retryAtOnce(retries []Retry, k ActionKind) []Retry {
	out := slices.Clone(retries)
	for i := range out {
		if out[i].Kind == k {
			out[i].Failures, out[i].NotBefore = 0, 0
		}
	}
	return out
}

// retryOf returns the pending retry of a kind of action. It is zero if the action did not fail.
func (s State) retryOf(k ActionKind) Retry {
	for _, r := range s.Retries {
		if r.Kind == k {
			return r
		}
	}
	return Retry{Kind: k}
}

// recordCommit records the end of a commit.
func (s State) recordCommit(c Committed, p Policy) State {
	s.LastCommit = max(s.LastCommit, c.Revision)
	if c.Cohort != nil {
		s = s.wroteCohort(c)
	}
	if c.Leader == nil {
		return s
	}
	if c.Outcome == OutcomeDone {
		return s.wroteLeader(*c.Leader, c, p)
	}
	// An unknown outcome proves nothing. After a conflict, it is not known who wrote the record:
	// another leader, this process, or an earlier process of this member. The next view of the DCS
	// shows the writer. Until then the deadline does not change.
	return s
}

// wroteLeader records that this member's leader record is in the DCS.
func (s State) wroteLeader(l cluster.Leader, c Committed, p Policy) State {
	if l.Released {
		s.Hold = Hold{}
		return s
	}
	epochRev := c.Revision
	if l.Epoch == s.Hold.Epoch {
		epochRev = s.Hold.EpochRev
	} else {
		s.LedSince = l.SentAt
	}
	return s.withLeadership(newHold(l, epochRev, c.Revision, p))
}

// withLeadership records a leadership. If this member already led and began a new epoch, PostgreSQL
// is open in the new epoch, too.
func (s State) withLeadership(h Hold) State {
	if s.Hold.Epoch != 0 && s.Hold.Epoch != h.Epoch && s.Promoted == s.Hold.Epoch {
		s.Promoted = h.Epoch
	}
	s.Hold = h
	return s
}

// newHold returns the leadership that is proven by a leader record of this member.
func newHold(l cluster.Leader, epochRev, leaderRev cluster.Revision, p Policy) Hold {
	return Hold{
		Epoch: l.Epoch, EpochRev: epochRev, LeaderRev: leaderRev, Record: l, RenewedAt: l.SentAt,
		Deadline: l.SentAt.Add(l.TTL.ShorterByDrift(p.DriftPPM)), Indefinite: l.Paused,
	}
}

// observedPostgres records what the last report proves about the local PostgreSQL.
func (s State) observedPostgres(o Observation) State {
	s.Writable = s.Writable || s.PromotedPID != 0 // also if a previous process promoted it
	pg := o.Postgres
	if pg == nil {
		return s
	}
	down := pg.Status == cluster.StatusStopped || pg.Status == cluster.StatusCrashed
	if down {
		s.LastPosition = cluster.Position{Timeline: pg.Timeline, LSN: pg.LSN}
		s.Applied, s.SyncProven = "", SyncSet{} // the next server may be started with other settings
	}
	s.HungSince = trueSince(pg.Status == cluster.StatusHung, s.HungSince, o.Now)
	s.PositionUnknownSince = trueSince(hidesPosition(pg), s.PositionUnknownSince, o.Now)
	s.LeftoversSince = trueSince(down && !pg.Empty, s.LeftoversSince, o.Now)
	s.EndUnknownSince = trueSince(pg.Empty && pg.LSN == 0, s.EndUnknownSince, o.Now)
	if pg.Status == cluster.StatusRunning && pg.At >= s.LastJobEnd && o.Job == nil {
		s.EndedInPause = false // if PostgreSQL ends now, somebody else has ended it
		s.EndedPrimary = s.EndedPrimary && pg.Role != cluster.RolePrimary
	}
	return s.observedEarlyCrash(o).observedWritable(o)
}

// startProof is how long a standby must run after its start, so that a later crash is not the
// start's failure.
const startProof = 10 * cluster.Second

// observedEarlyCrash counts crashes of a standby soon after its start. A start can succeed, and
// PostgreSQL then crashes each time it replays a certain record. From the second crash on, there is
// a pause before the next start, as after a failed start.
func (s State) observedEarlyCrash(o Observation) State {
	pg := o.Postgres
	switch {
	case s.StartedAt == 0, o.Job != nil, pg.At < s.LastJobEnd:
	case o.Now.Sub(s.StartedAt) >= startProof:
		s.StartedAt, s.EarlyCrashes = 0, 0
	case pg.Status == cluster.StatusCrashed && pg.Role == cluster.RoleStandby:
		s.StartedAt, s.EarlyCrashes = 0, s.EarlyCrashes+1
		if again := s.EarlyCrashes - 1; again > 0 {
			s.Retries = append(s.Retries, Retry{
				Kind: ActStart, Failures: again, NotBefore: o.Now.Add(retryDelay(again)),
				Message: "PostgreSQL crashed soon after each of its last starts",
			})
		}
	}
	return s
}

// trueSince returns the instant since which a condition has been true, or 0 if the condition is
// false.
func trueSince(holds bool, before, now cluster.Instant) cluster.Instant {
	switch {
	case !holds:
		return 0
	case before == 0:
		return now
	}
	return before
}

// observedWritable records whether PostgreSQL may be writable.
func (s State) observedWritable(o Observation) State {
	pg := o.Postgres
	if pg.Status == cluster.StatusRunning && pg.Role == cluster.RolePrimary {
		s.Writable = true
		if s.Hold.Epoch != 0 && !pg.FellShort {
			s.WalEpoch = s.Hold.Epoch
			s.Promoted = s.Hold.Epoch // also if PostgreSQL was already open when this member took the leadership
		}
		return s
	}
	promoting := o.Job != nil && o.Job.Kind == ActPromote
	if promoting || pg.At < s.LastJobEnd {
		return s // the report does not show the result of the promotion
	}
	stillStandby := pg.Role == cluster.RoleStandby && pg.PostmasterPID != s.PromotedPID
	if pg.Empty || stillStandby {
		s.Writable, s.PromotedPID = false, 0
	}
	return s
}

// hidesPosition reports whether PostgreSQL runs, is not known to be a primary, and accepts no
// session, so that its position is not known.
func hidesPosition(pg *Postgres) bool {
	switch pg.Status {
	case cluster.StatusHung:
		return pg.Role != cluster.RolePrimary
	case cluster.StatusStarting:
		return pg.Role != cluster.RolePrimary && !pg.Closed
	case cluster.StatusRunning:
		return pg.Role == cluster.RoleUnknown || pg.Role == cluster.RoleStandby && pg.Closed
	}
	return false
}

// observedView records what the last view of the DCS proves.
func (s State) observedView(o Observation, p Policy) State {
	v := o.View
	s = s.observedEra(v)
	written := s.lastWriteSeen()
	if v.Leader.Rev != s.LeaderSeen.Rev || s.LeaderSeen.At == 0 {
		s.LeaderMoved = s.LeaderSeen.At != 0
		s.LeaderSeen = Seen{Rev: v.Leader.Rev, At: v.SeenAt}
	}
	s.Members = seenMembers(s.Members, v, p)
	s.excuseSilence(written, p)
	s = s.observedHold(v, p)
	s.EndedPrimary = s.EndedPrimary && v.Leader.Value.Holder == p.Self.Name
	s = s.observedResume(o, p)
	claimed := s.Claim.Done
	s = s.observedClaim(v, p)
	if s.Claim.Done { // until then, another member may own the records under this name
		s = s.observedOwn(v, p, !claimed)
	}
	if v.Identity.Exists() && o.Postgres != nil && o.Postgres.SystemID == v.Identity.Value.SystemID {
		s.SystemID = v.Identity.Value.SystemID
	}
	s = s.observedOperation(o).observedHandover(o, p)
	return s.observedRace(o, p)
}

// seenMembers keeps for each member record the instant of its last change.
func seenMembers(old []MemberSeen, v *cluster.View, p Policy) []MemberSeen {
	seen := make([]MemberSeen, 0, len(v.Members))
	for _, m := range v.Members {
		i := slices.IndexFunc(old, func(x MemberSeen) bool { return x.Name == m.Value.Name })
		if i >= 0 && old[i].Rev == m.Rev {
			seen = append(seen, old[i])
			continue
		}
		x := MemberSeen{Name: m.Value.Name, Seen: Seen{Rev: m.Rev, At: v.SeenAt}}
		if p.Routers {
			x.Leader = v.Leader.Value.LSN
		}
		seen = append(seen, x)
	}
	return seen
}

// observedHold compares the leader record in the DCS with the leadership that this member
// remembers.
func (s State) observedHold(v *cluster.View, p Policy) State {
	if v.Revision < max(s.Hold.LeaderRev, s.LastCommit) {
		return s // the view is older than this member's own last write
	}
	if s.forgottenBy(v) {
		if !s.Writable {
			s.Hold = Hold{}
		}
		return s // no member took the leadership away, so it lasts until its deadline
	}
	l := v.Leader.Value
	writtenHere := l.Holder == p.Self.Name && l.Token == p.Self.Token
	ours := writtenHere && v.Epoch.Value.Epoch == l.Epoch && !l.Released
	switch {
	case !ours:
		s.Hold = Hold{}
	case v.Leader.Rev == s.Hold.LeaderRev:
	default:
		// This member wrote the record, but the answer to that write is late or was lost, or a
		// previous process sent the write. The record itself contains the time when it was sent.
		return s.withLeadership(newHold(l, v.Epoch.Rev, v.Leader.Rev, p))
	}
	return s
}

// observedResume gives the leadership an end as soon as the cluster is resumed after a pause. This
// member counts down before its record says so: the deadman must be armed before other members may
// count down.
//
// If pgvigil has given the cluster back to Patroni, this leadership never continues.
func (s State) observedResume(o Observation, p Policy) State {
	if o.View.Patroni.Key != "" {
		return s
	}
	if s.Hold.Indefinite && !o.View.Config.Value.Paused {
		s.Hold.Indefinite = false
		s.Hold.Deadline = o.Now.Add(s.Hold.Record.TTL.ShorterByDrift(p.DriftPPM))
		s = s.awaitNewReport(o)
	}
	return s
}

// awaitNewReport ignores an old report that PostgreSQL is down. An administrator may have started
// PostgreSQL in a pause just before somebody resumed the cluster or asked for another leader. This
// member must not give up its leadership then.
func (s State) awaitNewReport(o Observation) State {
	if o.Postgres != nil && slices.Contains([]cluster.Status{cluster.StatusStopped, cluster.StatusCrashed}, o.Postgres.Status) {
		s.LastJobEnd = max(s.LastJobEnd, o.Now)
	}
	return s
}

// observedTTL applies a shorter TTL to this member's own leadership as soon as it is configured,
// before the leader record says so. A renewal may have reached the DCS although its answer was
// lost, so this member does not know how long others wait.
func (s State) observedTTL(o Observation, p Policy) State {
	if h := s.Hold; h.Epoch != 0 && !h.Indefinite && p.TTL < h.Record.TTL {
		s.Hold.Deadline = min(h.Deadline, o.Now.Add(p.TTL.ShorterByDrift(p.DriftPPM)))
	}
	return s
}

// observedOperation records when this member first saw the pending handover.
func (s State) observedOperation(o Observation) State {
	op := o.View.Operation.Value
	switch {
	case op.State != cluster.Pending:
		s.Operation = OperationSeen{}
	case op.ID != s.Operation.ID:
		s.Operation = OperationSeen{ID: op.ID, At: o.Now}
		if s.Hold.Indefinite {
			s = s.awaitNewReport(o)
		}
	}
	return s
}

// observedRace records the time since which there has been no leader.
func (s State) observedRace(o Observation, p Policy) State {
	epoch := o.View.Epoch.Value.Epoch
	switch {
	case leaderLive(s, o, p):
		s.LeaderlessSince, s.LeaderlessEpoch = 0, 0
	case s.LeaderlessSince == 0 || s.LeaderlessEpoch != epoch:
		s.LeaderlessSince, s.LeaderlessEpoch = o.Now, epoch
	}
	if s.LeaderlessSince != 0 && gatherFacts(s, o, p).madeRoomForOther() {
		s.SuccessorAwaited = o.Now
	}
	return s
}

// observedLadder records how far a standby is with following its leader.
func (s State) observedLadder(o Observation, p Policy) State {
	if o.View == nil {
		return s
	}
	if e := o.View.Epoch.Value.Epoch; e != s.Ladder.Epoch {
		s.Ladder = Ladder{Epoch: e, Since: o.Now}
		s.Applied = ""
	}
	pg := o.Postgres
	running := pg != nil && pg.Status == cluster.StatusRunning
	if o.Job != nil || !running || !leaderOpen(s, o, p) {
		s.Ladder.Since = o.Now
		return s
	}
	before, leader := s.Ladder.Streamed, o.View.Leader.Value
	s.Ladder.Streamed = 0
	if !receivesWAL(pg) || pg.Upstream != leader.Holder || pg.Timeline < o.View.Epoch.Value.Timeline {
		return s
	}
	s.Ladder.Streamed, s.WalEpoch = pg.LSN, o.View.Epoch.Value.Epoch
	// A receiver that connects and fails again and again looks like streaming, too.
	caughtUp := pg.LSN >= leader.LSN
	if advanced := before != 0 && pg.LSN > before; !advanced && !caughtUp {
		return s
	}
	s.Ladder = Ladder{Epoch: s.Ladder.Epoch, Since: o.Now, Streamed: pg.LSN}
	if s.Intent.copyOf(p.Self.Name).ID == "" {
		// PostgreSQL was to be stopped because it did not stream. Now it streams.
		s.Retries = slices.DeleteFunc(s.Retries, func(r Retry) bool { return r.Kind == ActStop })
	}
	// After a keepalive, the receiver's End is only what the leader has sent so far.
	hasAll := caughtUp && pg.Receiver.End != 0 && pg.LSN >= pg.Receiver.End
	if hasAll && !(cluster.Position{Timeline: pg.Timeline, LSN: pg.LSN}).Before(furthestPosition(s.MustReach, s.Held)) {
		return s.lackingNothing()
	}
	return s
}

// lackingNothing records that the data has all WAL that this member ever acknowledged.
func (s State) lackingNothing() State {
	s.MayLackWAL, s.MustReach, s.Held = false, cluster.Position{}, cluster.Position{}
	return s
}

// receivesWAL reports whether a standby receives WAL.
func receivesWAL(pg *Postgres) bool {
	return pg.Role == cluster.RoleStandby && pg.Receiver != nil && pg.Receiver.Status == "streaming"
}
