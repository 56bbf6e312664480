// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// fault is something that is done to the cluster at a certain time. Some faults last for a while.
// target is a host, or "@" and the moment that the fault waits for. peer is a host; only faults
// between two hosts have one.
type fault struct {
	at       cluster.Span
	kind     faultKind
	target   string
	peer     string
	duration cluster.Span
}

func (f fault) String() string {
	return fmt.Sprintf(
		"%s %s %s %s %s",
		formatSeconds(f.at),
		f.kind,
		orDash(f.target),
		orDash(f.peer),
		formatSeconds(f.duration),
	)
}

func formatSeconds(d cluster.Span) string {
	return fmt.Sprintf("%d.%03d", d/cluster.Second, d%cluster.Second/cluster.Millisecond)
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// parseFault reads the text that String returns. A fault that would do nothing is an error: one of
// an unknown kind, and one that hits an unknown host or waits for an unknown moment.
func parseFault(line string) (fault, error) {
	x := strings.Fields(line)
	if len(x) != 5 {
		return fault{}, fmt.Errorf("%q: want time kind who whom duration", line)
	}
	at, err1 := strconv.ParseFloat(x[0], 64)
	last, err2 := strconv.ParseFloat(x[4], 64)
	if err1 != nil || err2 != nil {
		return fault{}, fmt.Errorf("%q: a time is not a number", line)
	}
	round := func(s float64) cluster.Span { return cluster.Span(s*1000+0.5) * cluster.Millisecond }
	f := fault{round(at), faultKind(x[1]), x[2], strings.Trim(x[3], "-"), round(last)}
	moment, waits := strings.CutPrefix(f.target, "@")
	switch {
	case !f.kind.isKnown():
		return fault{}, fmt.Errorf("%q: unknown kind of fault %q", line, f.kind)
	case waits && !isMoment(moment):
		return fault{}, fmt.Errorf("%q: unknown moment %q", line, moment)
	case !waits && !slices.Contains(memberNames, f.target):
		return fault{}, fmt.Errorf("%q: unknown host %q", line, f.target)
	case f.kind.hasPeer() != slices.Contains(memberNames, f.peer):
		return fault{}, fmt.Errorf("%q: only faults between two hosts have a second host", line)
	}
	return f, nil
}

// ttls are the values that operators set when they reload another configuration.
var ttls = []cluster.Span{ttl / 2, ttl, 2 * ttl, 4 * ttl}

// inflict carries out a fault, or lets it wait for its moment.
func (w *world) inflict(f fault) {
	if w.faultsOver {
		return
	}
	w.say("----- %s", f)
	if moment, ok := strings.CutPrefix(f.target, "@"); ok {
		w.triggeredFaults = append(w.triggeredFaults, triggeredFault{moment, f})
		return
	}
	h := w.host(f.target)
	if h.paused > 0 && !f.kind.reachesPausedHost() {
		h.held = append(h.held, func() { w.inflict(f) })
		return
	}
	w.inflictOn(h, f)
}

// inflictOn carries out a fault on a host. If the fault lasts for a while, inflictOn also schedules
// its end.
func (w *world) inflictOn(h *host, f fault) {
	switch {
	case f.kind.isLasting():
		w.startFault(h, activeFault{kind: f.kind}, f.duration)
		return
	case slices.Contains(operatorRequests, f.kind):
		w.actAsOperator(h, f.kind)
		return
	}
	switch f.kind {
	case faultCutPeer, faultMute:
		w.startFault(h, activeFault{f.kind, f.peer}, f.duration)
	case faultDeaf:
		w.deafen(h, f.duration)
	case faultPauseHost:
		w.pauseFor(h, f.duration)
	case faultPower:
		if h.up {
			w.powerOff(h)
			w.after(f.duration+200*cluster.Millisecond, func() { w.bootHost(h) })
		}
	case faultRollback:
		w.rollBack(h, f.duration+200*cluster.Millisecond)
	case faultDCSDown:
		w.stopDCS(f.duration)
	case faultForget, faultRebuild, faultDeleteLeader, faultDeleteCohort:
		w.loseRecords(f.kind)
	case faultFreeze, faultAbandon, faultRestart, faultCrash, faultStop, faultRetime:
		w.disturbSupervisor(h, f)
	case faultKillPG, faultOrphanPG:
		w.killPostmaster(h, f.kind == faultOrphanPG)
	case faultBatch, faultOverrule, faultPauseReplay, faultLock:
		w.obstructPostgres(h, f.kind)
	case faultUnreadable, faultLoseTail:
		w.damageWAL(h, f)
	case faultLower:
		w.lowerSettings()
	case faultOutgrow:
		w.outgrowStandby(h)
	case faultStartByHand:
		w.startByHand(h)
	case faultPromoteByHand:
		w.promoteByHand(h)
	default:
		panic(fmt.Sprintf("unknown kind of fault %q", f.kind))
	}
}

// disturbSupervisor carries out a fault of a host's supervisor.
func (w *world) disturbSupervisor(h *host, f fault) {
	l := h.supervisor
	switch f.kind {
	case faultFreeze:
		if l == nil {
			return
		}
		h.frozen++
		w.after(f.duration, func() {
			if !w.faultsOver && h.supervisor == l {
				w.unfreezeSupervisor(h)
			}
		})
	case faultAbandon:
		w.endSupervisor(h)
		w.afterOnHost(h, f.duration, func() { w.startSupervisor(h) })
	case faultRestart:
		w.endSupervisor(h)
		w.afterOnHost(h, f.duration/4, func() { w.startSupervisor(h) })
	case faultCrash:
		if l != nil {
			n := int(f.duration/cluster.Millisecond)%4 - 1
			l.crashAfter = &n
			w.scheduleTick(h)
		}
	case faultStop:
		w.stopOrderly(h, f.duration)
	case faultRetime:
		h.policy.TTL = ttls[int(f.duration/cluster.Millisecond)%len(ttls)]
		w.longestTTL = max(w.longestTTL, h.policy.TTL)
		w.scheduleTick(h)
	}
}

// deafen lets a host hear nobody for some time, neither the other members nor the DCS. The others
// still hear the host.
func (w *world) deafen(h *host, during cluster.Span) {
	for _, m := range w.hosts {
		if m != h {
			w.startFault(m, activeFault{faultMute, h.name}, during)
		}
	}
	w.startFault(h, activeFault{kind: faultCutDCS}, during)
}

// stopDCS stops the DCS for some time.
func (w *world) stopDCS(during cluster.Span) {
	w.store.down++
	w.after(during, func() {
		if !w.faultsOver {
			w.store.down--
		}
	})
}

// pauseFor pauses a host for some time. The pause ends early if the host is switched off.
func (w *world) pauseFor(h *host, during cluster.Span) {
	if !h.up {
		return
	}
	boots := h.boots
	w.pauseHost(h)
	w.after(during, func() {
		if !w.faultsOver && h.boots == boots {
			w.resumeHost(h)
		}
	})
}

// stopOrderly asks a supervisor to stop PostgreSQL and to exit. The supervisor is started again
// some time later.
func (w *world) stopOrderly(h *host, d cluster.Span) {
	l := h.supervisor
	if l == nil {
		return
	}
	l.stopping = true
	w.judge.planned[l.state.Hold.Epoch] = true
	w.scheduleTick(h)
	w.afterOnHost(h, d+3*cluster.Second, func() {
		if h.supervisor == l {
			w.endSupervisor(h)
		}
		w.startSupervisor(h)
	})
}

// endFaults ends all faults, and starts every host and every supervisor that is down.
func (w *world) endFaults() {
	w.faultsOver = true
	w.say("----- all is well again")
	w.store.down = 0
	for _, h := range w.hosts {
		clear(h.faults)
		h.policy.TTL = ttl
		if h.paused > 0 {
			h.paused = 1
			w.resumeHost(h)
		}
		if h.frozen > 0 {
			h.frozen = 1
			w.unfreezeSupervisor(h)
		}
		if !h.up {
			w.bootHost(h)
		}
		if h.supervisor != nil && (h.supervisor.stopping || h.supervisor.crashAfter != nil) {
			w.endSupervisor(h)
		}
		w.startSupervisor(h)
		w.readDCS(h)
	}
	if v := w.store.view; v.Config.Value.Paused {
		w.applyTransaction("operator", nil, []cluster.Write{{Key: cluster.KeyConfig, Record: cluster.Config{}}})
	}
}
