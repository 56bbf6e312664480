// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"
	"slices"
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// The kinds of worlds, by the durability of their commits.
const (
	Async  = "async"
	Quorum = "quorum"
	// Failsafe is Async with leaders that may go on without the DCS.
	Failsafe = "failsafe"
	// Rollback is Quorum on hosts whose disks are replaced by older copies.
	Rollback = "rollback"
	// Forgetful is Quorum with a DCS that loses the cluster's records.
	Forgetful = "forgetful"
)

// makeQuorum chooses the random properties of a world with quorum durability: the number of
// members, the number of synchronous standbys, the minimum of this number, and whether there is a
// WAL archive.
func (w *world) makeQuorum() (members []string, adapt func(*core.Policy)) {
	w.quorum = true
	w.hasArchive = w.chance(0.3)
	members = slices.Clone(memberNames)
	if w.chance(0.2) {
		members = append(members, "d")
	}
	k := 1
	if w.chance(0.25) {
		k = 2
	}
	least := w.rng.Intn(k + 1)
	suspect := w.randomSpan(300*cluster.Millisecond, cluster.Second)
	w.say("%d members, %d to acknowledge, at least %d, archive %t", len(members), k, least, w.hasArchive)
	return members, func(p *core.Policy) {
		p.Quorum, p.SyncStandbys, p.MinSync, p.SuspectAfter = true, k, least, suspect
	}
}

// quorumLasting contains faults that last for a while and that exist only in worlds with quorum
// durability.
var quorumLasting = []faultKind{faultSlowNet, faultLossy, faultSlowReread, faultReplayLag}

var quorumFaults = slices.Concat(
	allFaults,
	quorumLasting,
	[]faultKind{faultMute, faultMute, faultPauseHost, faultPauseHost, faultKillPG, faultPower},
)

// quorumMovers contains the faults that make the cluster elect a new leader.
var quorumMovers = []faultKind{
	faultKillPG,
	faultOrphanPG,
	faultSwitchover,
	faultPower,
	faultStop,
	faultPauseHost,
	faultCut,
	faultMute,
	faultCutPeer,
}

var quorumMoments = slices.Concat(
	moments,
	[]string{"detach", "vote", "withdraw", "cohort", "promise", "apply", "follow"},
)

// drawQuorumFaults draws the faults of a seed for a world with quorum durability.
func drawQuorumFaults(seed int64, durability string) (faults []fault) {
	r := rand.New(rand.NewSource(seed ^ 0x90_5eed))
	kinds := quorumFaults
	if durability == Rollback {
		kinds = slices.Concat(kinds, slices.Repeat([]faultKind{faultRollback}, len(kinds)/4))
	}
	if durability == Forgetful {
		kinds = slices.Concat(kinds, slices.Repeat([]faultKind{faultForget, faultRebuild,
			faultDeleteLeader, faultDeleteCohort}, len(kinds)/16))
	}
	if seed%4 == 3 {
		return drawLeaderChanges(r)
	}
	if seed%4 == 0 { // only a few kinds of faults, which often coincide
		all := kinds
		kinds = nil
		for range 3 + r.Intn(3) {
			kinds = append(kinds, all[r.Intn(len(all))])
		}
	}
	draw := func(at cluster.Span, kind faultKind) fault {
		f := fault{
			at:       at,
			kind:     kind,
			target:   memberNames[r.Intn(3)],
			duration: cluster.Span(50+r.Intn(700)) * cluster.Millisecond,
		}
		if r.Intn(3) == 0 {
			f.duration = cluster.Span(1+r.Intn(6000)) * cluster.Millisecond
		}
		if r.Intn(2) == 0 {
			f.target = "@" + quorumMoments[r.Intn(len(quorumMoments))]
		}
		if kind == faultCutPeer || kind == faultMute {
			f.peer = memberNames[r.Intn(3)]
		}
		return f
	}
	if seed%4 == 1 { // constant elections, and faults that hit a host during an important step
		for at := faultsBegin; at < faultsEnd; at += cluster.Span(1500+r.Intn(3000)) * cluster.Millisecond {
			for range 1 + r.Intn(3) {
				f := draw(at+cluster.Span(r.Intn(80))*cluster.Millisecond, kinds[r.Intn(len(kinds))])
				f.target = "@" + quorumMoments[r.Intn(len(quorumMoments))]
				faults = append(faults, f)
			}
			f := draw(at+100*cluster.Millisecond, quorumMovers[r.Intn(len(quorumMovers))])
			f.target = "@renew"
			faults = append(faults, f)
		}
		return faults
	}
	for range 3 + r.Intn(12) {
		at := randomFaultTime(r)
		faults = append(faults, draw(at, kinds[r.Intn(len(kinds))]))
		if r.Intn(2) == 0 { // faults often come in groups
			at += cluster.Span(r.Intn(800)) * cluster.Millisecond
			faults = append(faults, draw(at, kinds[r.Intn(len(kinds))]))
		}
	}
	slices.SortStableFunc(faults, func(a, b fault) int { return int(a.at - b.at) })
	return faults
}

// drawLeaderChanges draws a schedule in which one leader after another fails, before the other
// members have recovered.
func drawLeaderChanges(r *rand.Rand) (faults []fault) {
	pick := func(from ...string) string { return from[r.Intn(len(from))] }
	pickKind := func(from ...faultKind) faultKind { return from[r.Intn(len(from))] }
	for at := faultsBegin; at < faultsEnd; at += cluster.Span(200+r.Intn(1800)) * cluster.Millisecond {
		f := fault{
			at:       at + cluster.Span(r.Intn(80))*cluster.Millisecond,
			target:   pick(memberNames...),
			duration: cluster.Span(300+r.Intn(6000)) * cluster.Millisecond,
		}
		switch r.Intn(4) {
		case 0:
			f.kind = pickKind(faultLag, faultLag, faultSlowNet, faultReplayLag, faultSlowReread, faultFlaky)
		case 1:
			f.kind = pickKind(faultStop, faultPower, faultCut, faultPauseHost, faultKillPG)
		default:
			f.kind = pickKind(faultKillPG, faultPower, faultPauseHost, faultCut, faultOrphanPG,
				faultSwitchover, faultCrash)
			f.target = "@" + pick("renew", "renew", "cohort", "apply", "promote", "vote", "take", "start", "rewind")
		}
		faults = append(faults, f)
	}
	return faults
}

// makeZones divides the hosts into two zones.
func (w *world) makeZones() {
	for i, h := range w.hosts {
		h.policy.Self.Tags = map[string]string{"zone": strconv.Itoa(2 * i / len(w.hosts))}
		h.policy.PreferOtherZone = true
		w.say("%s is in zone %s", h.name, h.policy.Self.Tags["zone"])
	}
}

// isCohortComplete reports whether the cohort is as large as the policy asks for. It is also true
// if the primary cannot be told to wait for other standbys.
func (w *world) isCohortComplete() bool {
	h, c := w.currentPrimary(), w.store.view.Cohort.Value
	if !w.quorum || h != nil && w.ignoresSettings(h) {
		return true
	}
	return h != nil && len(c.Members) == w.completeCohort(h) && c.K == min(h.policy.SyncStandbys, len(c.Members)-1)
}

// completeCohort returns how many members the cohort of a leader has when all standbys stream.
func (w *world) completeCohort(leader *host) int {
	elsewhere := 0
	for _, h := range w.hosts {
		if h.policy.Self.Tags["zone"] != leader.policy.Self.Tags["zone"] {
			elsewhere++
		}
	}
	if elsewhere >= leader.policy.SyncStandbys {
		return 1 + elsewhere
	}
	return len(w.hosts)
}
