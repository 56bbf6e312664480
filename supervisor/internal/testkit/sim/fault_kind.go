// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// faultKind is what a fault does. The files in testdata use the same names.
type faultKind string

// These faults last for a while on one host. The function isLasting lists them.
const (
	faultCut         faultKind = "cut"          // the host reaches nobody
	faultCutDCS      faultKind = "cut-dcs"      // the host does not reach the DCS
	faultStale       faultKind = "stale"        // views of the DCS arrive late
	faultSlow        faultKind = "slow"         // requests to the DCS arrive late
	faultLose        faultKind = "lose"         // answers to transactions are lost
	faultFlaky       faultKind = "flaky"        // calls of the plugin fail, or have a late effect
	faultFull        faultKind = "full"         // the disk is full
	faultLag         faultKind = "lag"          // the standby flushes WAL late
	faultPlugin      faultKind = "plugin"       // the plugin of PostgreSQL does not run
	faultNoSave      faultKind = "nosave"       // the supervisor cannot store its state
	faultSlowReports faultKind = "slow-reports" // reports of PostgreSQL arrive late
	faultSlowNet     faultKind = "slow-net"     // packets arrive late
	faultLossy       faultKind = "lossy"        // datagrams are lost or doubled
	faultSlowReread  faultKind = "slow-reread"  // processes of PostgreSQL read new settings late
	faultReplayLag   faultKind = "replay-lag"   // the standby replays WAL slowly
	faultNoLogin     faultKind = "no-login"     // PostgreSQL accepts no new session
	faultNoReload    faultKind = "no-reload"    // PostgreSQL ignores changes of its settings
	faultFirewall    faultKind = "firewall"     // health checks of other hosts do not reach the host
	faultHang        faultKind = "hang"         // the disk of PostgreSQL hangs
	faultDefect      faultKind = "defect"       // self-tests find that PostgreSQL cannot serve new clients
	faultSlowStop    faultKind = "slow-stop"    // the plugin reports late that PostgreSQL has stopped
	faultCannotFence faultKind = "cannot-fence" // a supervisor that starts now cannot fence
)

// These faults concern the network, whole hosts, the DCS and the supervisor.
const (
	faultCutPeer   faultKind = "cut-peer" // the host and its peer do not reach each other
	faultMute      faultKind = "mute"     // packets of the host do not reach its peer
	faultDeaf      faultKind = "deaf"     // all others receive the messages of the host, and the host receives none
	faultPauseHost faultKind = "pause-host"
	faultPower     faultKind = "power"
	faultRollback  faultKind = "rollback" // the disk is replaced by an older copy
	faultDCSDown   faultKind = "dcs-down"
	faultForget    faultKind = "forget"  // somebody deletes the records in the DCS
	faultRebuild   faultKind = "rebuild" // the DCS is replaced by an empty one
	// Somebody deletes one record in the DCS.
	faultDeleteLeader faultKind = "delete-leader"
	faultDeleteCohort faultKind = "delete-cohort"

	faultFreeze  faultKind = "freeze"  // the supervisor does not run for a while
	faultAbandon faultKind = "abandon" // the supervisor stays away for longer than a restart takes
	faultRestart faultKind = "restart"
	faultCrash   faultKind = "crash" // the supervisor ends in the middle of a tick
	faultStop    faultKind = "stop"  // the supervisor is asked to stop PostgreSQL and to exit
	faultRetime  faultKind = "retime"
)

// These faults concern PostgreSQL. See stubborn.go and lower.go.
const (
	faultKillPG      faultKind = "kill-pg"
	faultOrphanPG    faultKind = "orphan-pg" // the postmaster is killed and its backends live on
	faultBatch       faultKind = "batch"
	faultOverrule    faultKind = "overrule"
	faultPauseReplay faultKind = "pause-replay"
	faultLock        faultKind = "lock"
	faultLower       faultKind = "lower"
	faultOutgrow     faultKind = "outgrow"    // the standby ends, because its primary has higher settings
	faultUnreadable  faultKind = "unreadable" // a standby cannot replay the WAL that it receives from now on
	faultLoseTail    faultKind = "lose-tail"  // PostgreSQL is killed, and its files lose the newest WAL
	// Somebody starts the stopped PostgreSQL of a paused cluster's leader.
	faultStartByHand faultKind = "start-by-hand"
	// Somebody promotes a standby. This has an effect only with quorum durability.
	faultPromoteByHand faultKind = "promote-by-hand"
)

// These are requests of an operator. A kind of operation has the same name as in package core.
const (
	faultSwitchover faultKind = "switchover"
	faultFailover   faultKind = "failover"
	faultReinit     faultKind = "reinit"
	faultCancel     faultKind = "cancel"
	// The fault "restart" restarts a supervisor, so the request to restart PostgreSQL has another
	// name than in package core.
	faultRestartPG      faultKind = "restart-pg"
	faultRestartInPlace faultKind = "restart-in-place" // the leader restarts PostgreSQL and leads again
	faultSchedule       faultKind = "schedule"         // a switchover or a restart begins later
	faultProcedure      faultKind = "procedure"        // stored steps begin, or their question is answered
	faultPause          faultKind = "pause"
	faultResume         faultKind = "resume"
)

// operatorRequests contains all requests of an operator.
var operatorRequests = slices.Concat(
	[]faultKind{faultSwitchover, faultFailover, faultReinit}, plannedWork, []faultKind{faultCancel, faultPause, faultResume},
)

// otherFaults contains the faults that do not last on one host.
var otherFaults = append([]faultKind{
	faultCutPeer, faultMute, faultDeaf, faultPauseHost, faultPower, faultRollback, faultDCSDown,
	faultForget, faultRebuild,
	faultDeleteLeader, faultDeleteCohort, faultFreeze, faultAbandon, faultRestart, faultCrash, faultStop, faultRetime,
	faultKillPG, faultOrphanPG, faultBatch, faultOverrule, faultPauseReplay, faultLock, faultLower, faultOutgrow,
	faultStartByHand, faultPromoteByHand, faultUnreadable, faultLoseTail,
}, operatorRequests...)

// rareLasting contains the faults that last for a while and that only some seeds draw.
var rareLasting = []faultKind{faultFirewall, faultSlowStop, faultDefect, faultCannotFence}

// isLasting reports whether a fault is in force on one host for a while.
func (k faultKind) isLasting() bool {
	return slices.Contains(rareLasting, k) || slices.Contains(lastingFaults, k) || slices.Contains(quorumLasting, k) || slices.Contains(stubbornLasting, k)
}

// isKnown reports whether there is such a fault.
func (k faultKind) isKnown() bool { return k.isLasting() || slices.Contains(otherFaults, k) }

// hasPeer reports whether a fault is between two hosts.
func (k faultKind) hasPeer() bool { return k == faultCutPeer || k == faultMute }

// reachesPausedHost reports whether a fault comes from outside of the host. Such a fault also hits
// a host that is paused.
func (k faultKind) reachesPausedHost() bool {
	return slices.Contains([]faultKind{
		faultCut, faultCutDCS, faultFirewall, faultCutPeer, faultMute, faultDeaf, faultSlowNet, faultLossy,
		faultPauseHost, faultPower, faultRollback, faultDCSDown, faultForget, faultRebuild,
		faultDeleteLeader, faultDeleteCohort,
	}, k)
}

// activeFault is a fault that is in force on a host. peer is the other host of a fault between two
// hosts.
type activeFault struct {
	kind faultKind
	peer string
}

// has reports whether a fault is in force on the host.
func (h *host) has(k faultKind) bool { return h.faults[activeFault{kind: k}] > 0 }

// hasTowards reports whether a fault between the host and a peer is in force.
func (h *host) hasTowards(k faultKind, peer *host) bool {
	return h.faults[activeFault{k, peer.name}] > 0
}

// startFault puts a fault in force on a host for some time.
func (w *world) startFault(h *host, f activeFault, during cluster.Span) {
	h.faults[f]++
	w.after(during, func() {
		if !w.faultsOver {
			h.faults[f]--
		}
	})
}
