// SPDX-License-Identifier: Apache-2.0

package events

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Reasons why a leader is suspected: the details of LeaderSuspected.
const (
	Silent        = "silent"
	RestartedHost = "host restarted"
	NoSupervisor  = "supervisor ended"
	HangingDisk   = "disk hangs"
	NoPostgres    = "PostgreSQL ended"
	ReachesNobody = "reaches nobody"
)

// Other details of events.
const (
	// KilledByDeadman is a detail of PrimaryKilled, in the place of a rule.
	KilledByDeadman = "deadman"
	// ShutDown is a detail of PrimaryCrashed: somebody else has shut PostgreSQL down.
	ShutDown = "shut down"
	// Reconnected is a detail of CameBack: the member was only cut off. RestartedHost is another one.
	Reconnected = "reconnected"
)

// lifeSign is the last sign of life of the leader of an epoch.
type lifeSign struct {
	epoch cluster.Epoch
	at    cluster.Instant
}

// update takes a snapshot into account.
func (l lifeSign) update(s *status.Snapshot) lifeSign {
	leader := s.View.Leader.Value
	if l.epoch != leader.Epoch {
		l = lifeSign{epoch: leader.Epoch}
	}
	if h := lastHeartbeat(s, leader); h.At != 0 {
		l.at = max(l.at, h.At)
	} else {
		l.at = max(l.at, s.LeaderRenewed)
	}
	if s.Probe.Name == leader.Holder {
		l.at = max(l.at, s.Probe.AnsweredAt)
	}
	if p := s.Postgres; p != nil && p.Receiver != nil && p.Upstream == leader.Holder {
		l.at = max(l.at, p.At.Add(-p.Receiver.Silence))
	}
	return l
}

// comparison compares two snapshots of one member.
type comparison struct {
	was, now *status.Snapshot
	leader   lifeSign
	found    []Event
}

// detect returns what happened between two snapshots that follow each other. Both must have a view
// of the DCS. The argument leader is the last sign of life of the leader that the snapshot now
// names.
func detect(was, now *status.Snapshot, leader lifeSign) []Event {
	c := &comparison{was: was, now: now, leader: leader}
	c.compareLeader()
	c.compareBallot()
	c.compareRequest()
	c.compareDCS()
	c.comparePrimary()
	c.compareLeadership()
	c.compareStandby()
	return c.found
}

// add records an event. Its time is this tick, unless the event has another one.
func (c *comparison) add(e Event) {
	if e.At.IsZero() {
		e.At = wallClock(c.now, c.now.At)
	}
	e.Member = c.now.Name
	e.About = cmp.Or(e.About, e.Member)
	e.Text = cmp.Or(e.Text, e.Sentence(e.Member))
	c.found = append(c.found, e)
}

// wallClock converts an instant to the time by the wall clock of this host.
func wallClock(s *status.Snapshot, at cluster.Instant) time.Time {
	return time.Unix(0, s.Wall-int64(s.At.Sub(at))).UTC().Truncate(time.Microsecond)
}

// compareLeader notes when another member's leadership comes into doubt, when the doubt is over,
// and when a leader gives up.
func (c *comparison) compareLeader() {
	was, now := c.was.View.Leader.Value, c.now.View.Leader.Value
	next := now.Epoch + 1
	if !c.now.View.Leader.Exists() || was.Epoch != now.Epoch {
		return
	}
	if now.Released && !was.Released {
		c.add(Event{Kind: GaveUp, Epoch: next, About: now.Holder, Detail: string(now.Cause)})
	}
	if now.Released || now.Holder == c.now.Name {
		return
	}
	isFine := func(s *status.Snapshot) bool { return s.LeaderLive && !s.LeaderSuspected }
	switch {
	case c.now.LeaderSuspected && !c.was.LeaderSuspected:
		c.addLastSign()
		c.add(Event{Kind: LeaderSuspected, Epoch: next, About: now.Holder, Detail: suspicion(c.now)})
	case !c.now.LeaderLive && isFine(c.was):
		c.addLastSign()
		c.add(Event{Kind: LeaseExpired, Epoch: next, About: now.Holder})
	case isFine(c.now) && !isFine(c.was):
		c.add(Event{Kind: LeaderBack, Epoch: next, About: now.Holder})
	}
}

// addLastSign notes when the last sign of life of the leader arrived.
func (c *comparison) addLastSign() {
	if leader := c.now.View.Leader.Value; c.leader.at != 0 {
		c.add(Event{Kind: LeaderSilent, Epoch: leader.Epoch + 1, About: leader.Holder, At: wallClock(c.now, c.leader.at)})
	}
}

// suspicion returns why a leader is suspected.
func suspicion(s *status.Snapshot) string {
	leader := s.View.Leader.Value
	said, token := lastHeartbeat(s, leader).Heartbeat, s.View.Member(leader.Holder).Value.Token
	switch {
	case token != "" && token != leader.Token:
		return RestartedHost
	case s.Probe.Name == leader.Holder && s.Probe.RefusedSince != 0:
		return NoSupervisor
	case said.Stalled:
		return HangingDisk
	case said.Gone:
		return NoPostgres
	case said.Alone:
		return ReachesNobody
	}
	return Silent
}

// lastHeartbeat returns the last heartbeat of a leader. It is zero if none has arrived.
func lastHeartbeat(s *status.Snapshot, leader cluster.Leader) core.Heard {
	for _, h := range s.Heard {
		if h.Name == leader.Holder && h.Heartbeat.Epoch == leader.Epoch {
			return h
		}
	}
	return core.Heard{}
}

// compareBallot notes a vote of this member.
func (c *comparison) compareBallot() {
	was, now := c.was.View.Ballot(c.now.Name), c.now.View.Ballot(c.now.Name)
	wasCast := !was.Value.Withdrawn && was.Value.Epoch == now.Value.Epoch
	if !now.Exists() || now.Value.Withdrawn || wasCast {
		return
	}
	leader := ""
	if c.was.View.Leader.Value.Epoch == now.Value.Epoch {
		leader = c.was.View.Leader.Value.Holder
	}
	c.add(Event{Kind: Voted, Epoch: now.Value.Epoch + 1, About: leader})
}

// compareRequest notes that an operator asked for another leader. The leader records this, or else
// the member that is to lead.
func (c *comparison) compareRequest() {
	op, leader := c.now.View.Operation.Value, c.now.View.Leader.Value.Holder
	if op.ID == c.was.View.Operation.Value.ID || op.Kind != cluster.Switchover && op.Kind != cluster.Failover {
		return
	}
	if leader == c.now.Name || op.To == c.now.Name && !c.now.LeaderLive {
		c.add(Event{
			Kind: HandoverRequested, Epoch: c.now.View.Epoch.Value.Epoch + 1, About: cmp.Or(op.From, leader), Detail: op.By,
			Text: fmt.Sprintf("%s asked for a %s.", cmp.Or(op.By, "An operator"), op),
		})
	}
}

// compareDCS notes when a leader loses the DCS, and when the DCS answers again.
func (c *comparison) compareDCS() {
	patience := c.now.TTL * 3 / 4
	lost := func(s *status.Snapshot) bool { return s.Hold.Epoch != 0 && s.At.Sub(s.DCSSeen) > patience }
	was, now := c.was.View.Epoch.Value.Epoch, c.now.View.Epoch.Value.Epoch
	switch {
	case lost(c.now) && !lost(c.was):
		c.add(Event{Kind: DCSLost, Epoch: c.now.Hold.Epoch + 1, At: wallClock(c.now, c.now.DCSSeen)})
	case c.now.DCSSeen.Sub(c.was.DCSSeen) <= patience || c.was.View.Leader.Value.Holder != c.now.Name:
	case now > was:
		c.add(Event{Kind: CameBack, Epoch: now, Detail: Reconnected})
	default:
		c.add(Event{Kind: DCSBack, Epoch: now + 1})
	}
}

// comparePrimary notes how the PostgreSQL of a leader ends.
func (c *comparison) comparePrimary() {
	if !isPrimary(c.was.Postgres) {
		return
	}
	epoch, timer := c.was.Hold.Epoch+1, c.was.Deadman.ArmedUntil
	switch {
	case isPrimary(c.now.Postgres) && c.begins(core.ActFence):
		if leader := c.now.View.Leader.Value; leader.Holder == c.now.Name {
			epoch = leader.Epoch + 1 // in a pause, PostgreSQL may have run without a leadership
		} else {
			epoch = max(epoch, leader.Epoch) // another member leads already
		}
		c.add(Event{Kind: PrimaryKilled, Epoch: epoch, Detail: string(c.now.Reason.Rule)})
	case c.was.Hold.Epoch == 0:
	case isPrimary(c.now.Postgres) && c.begins(core.ActStop):
		c.add(Event{Kind: PrimaryStopping, Epoch: epoch})
	case !isDown(c.now.Postgres) || endsPostgres(c.was) || endsPostgres(c.now):
	case timer != 0 && c.now.At >= timer:
		c.add(Event{Kind: PrimaryKilled, Epoch: epoch, Detail: KilledByDeadman, At: wallClock(c.now, timer)})
	default:
		e := Event{Kind: PrimaryCrashed, Epoch: epoch, At: wallClock(c.now, c.now.Postgres.At)}
		if c.now.Postgres.Status == cluster.StatusStopped {
			e.Detail = ShutDown
		}
		c.add(e)
	}
}

// begins reports whether the supervisor begins an action with this tick.
func (c *comparison) begins(kind core.ActionKind) bool {
	return slices.Contains(c.now.Plan, kind) && !slices.Contains(c.was.Plan, kind)
}

// endsPostgres reports whether the supervisor is ending PostgreSQL.
func endsPostgres(s *status.Snapshot) bool {
	return slices.Contains(s.Plan, core.ActFence) || slices.Contains(s.Plan, core.ActStop) ||
		s.Job != nil && s.Job.Kind == core.ActStop
}

func isPrimary(p *core.Postgres) bool {
	return p != nil && p.Status == cluster.StatusRunning && p.Role == cluster.RolePrimary
}

func isDown(p *core.Postgres) bool {
	return p != nil && slices.Contains([]cluster.Status{cluster.StatusStopped, cluster.StatusCrashed, cluster.StatusAbsent}, p.Status)
}

// compareLeadership notes when this member takes the leadership and opens its PostgreSQL, when the
// routers know the new primary, and when the poolers let clients continue.
func (c *comparison) compareLeadership() {
	epoch := c.now.Hold.Epoch
	if epoch != 0 && epoch != c.was.Hold.Epoch {
		c.add(Event{Kind: TookOver, Epoch: epoch, Detail: string(c.now.TakenBy), Bytes: missingWAL(c.was)})
	}
	if c.now.Reason.Rule == "P-005" && c.was.Reason.Rule != "P-005" {
		c.add(Event{Kind: FellShort, Epoch: epoch})
	}
	if c.now.Leads() && (!isPrimary(c.was.Postgres) || epoch != c.was.Hold.Epoch) {
		c.add(Event{Kind: Opened, Epoch: epoch})
	}
	if r := routedEpoch(c.now); r != 0 && r != routedEpoch(c.was) {
		c.add(Event{Kind: Routed, Epoch: r, About: c.now.View.Leader.Value.Holder})
	}
	if wait := time.Duration(c.now.Handover.Wait()); wait != 0 && !c.was.Handover.IsOver() && epoch != 0 {
		c.add(Event{Kind: PoolersResumed, Epoch: epoch, Detail: wait.Round(time.Millisecond).String()})
	}
}

// routedEpoch returns the epoch whose leader the routers know as the primary, or 0. A member that
// has just taken over has a new epoch before its view names the new leader.
func routedEpoch(s *status.Snapshot) cluster.Epoch {
	if s.RoutedEpoch != s.View.Leader.Value.Epoch {
		return 0
	}
	return s.RoutedEpoch
}

// missingWAL returns how much WAL of the leader a standby is known to lack.
func missingWAL(s *status.Snapshot) uint64 {
	if s.Postgres == nil || s.View.Leader.Value.Holder == s.Name {
		return 0
	}
	end := s.LeaderEnd()
	return uint64(end - min(end, max(s.Postgres.LSN, s.Postgres.Received)))
}

// compareStandby notes how a member gets back to the leader.
func (c *comparison) compareStandby() {
	leader := c.now.View.Leader.Value
	if leader.Holder == c.now.Name {
		return
	}
	e := Event{Epoch: leader.Epoch, About: leader.Holder}
	switch {
	case c.now.Reason.Rule == "S-085" && c.was.Reason.Rule != "S-085":
		e.Kind, e.Bytes = KeptData, walPastFork(c.now)
		e.Epoch = forkEpoch(c.now)
	case c.begins(core.ActRewind):
		e.Kind, e.Bytes = Rewinding, walPastFork(c.now)
		if walEndsBeforeFork(c.now) {
			e.Detail = EndsBeforeFork
		}
	case c.begins(core.ActClone):
		e.Kind = Copying
	case c.was.Postgres == nil: // the supervisor has just started, and PostgreSQL may have followed for long
		return
	case followedEpoch(c.now) != 0 && followedEpoch(c.now) != followedEpoch(c.was):
		e.Kind = Follows
	default:
		return
	}
	c.add(e)
}

// walPastFork returns how much WAL this member has that does not belong to the history of the
// cluster.
func walPastFork(s *status.Snapshot) uint64 {
	if s.Postgres == nil {
		return 0
	}
	for _, h := range s.View.History {
		if h := h.Value; h.Parent == s.Postgres.Timeline && h.SwitchLSN != 0 && s.Postgres.LSN > h.SwitchLSN {
			return uint64(s.Postgres.LSN - h.SwitchLSN)
		}
	}
	return 0
}

// walEndsBeforeFork reports whether all WAL of this member is known to belong to the history of the
// cluster.
func walEndsBeforeFork(s *status.Snapshot) bool {
	if s.Postgres == nil || s.Postgres.LSN == 0 {
		return false
	}
	return walPastFork(s) == 0 && slices.ContainsFunc(s.View.History, func(h cluster.Versioned[cluster.History]) bool {
		return h.Value.Parent == s.Postgres.Timeline && s.Postgres.LSN <= h.Value.SwitchLSN
	})
}

// forkEpoch returns the epoch whose timeline left the timeline of this member.
func forkEpoch(s *status.Snapshot) (epoch cluster.Epoch) {
	for _, h := range s.View.History {
		if h.Value.Parent == s.Postgres.Timeline {
			epoch = h.Value.Epoch
		}
	}
	return epoch
}

// followedEpoch returns the epoch of the leader from which this member receives WAL, or 0.
func followedEpoch(s *status.Snapshot) cluster.Epoch {
	p, leader := s.Postgres, s.View.Leader.Value
	if p == nil || p.Role != cluster.RoleStandby || p.Receiver == nil || p.Receiver.Status != "streaming" || p.Upstream != leader.Holder {
		return 0
	}
	return leader.Epoch
}
