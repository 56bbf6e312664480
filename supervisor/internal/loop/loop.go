// SPDX-License-Identifier: Apache-2.0

// Package loop connects the core to the rest of the supervisor. It observes, lets the engine and the
// core decide, and executes the plan. One goroutine owns the state. Slow calls run in other goroutines and report
// their results through the inbox.
package loop

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Postgres controls the local PostgreSQL.
type Postgres interface {
	// Observe calls report immediately, after each change, and at least once per interval, until
	// the stream of reports ends.
	Observe(ctx context.Context, interval cluster.Span, report func(core.Postgres)) error
	// Do performs one of core.PostgresActions. The field At of the result is when the work ended,
	// or 0 if that is not known.
	Do(ctx context.Context, a core.Action, progress func(core.Job)) core.Finished
}

// Router routes clients to the primary.
type Router interface {
	Name() string
	Apply(ctx context.Context, r core.Routes) error
	// IsPooler reports whether the router is a pooler that is running. Only poolers are asked to
	// hold clients back.
	IsPooler() bool
	// Pause holds the transactions of clients back. It returns when no transaction is running any
	// more, or returns an error after wait. The pause ends by itself after hold.
	Pause(ctx context.Context, epoch cluster.Epoch, wait, hold cluster.Span) error
	// Resume ends a pause.
	Resume(ctx context.Context, epoch cluster.Epoch) error
}

// Fencer ends PostgreSQL without the help of any plugin.
type Fencer interface {
	Arm(ctx context.Context, until cluster.Instant) error
	Disarm(ctx context.Context) error
	// Status returns the state of the launcher. An error means that no launcher answers.
	Status(ctx context.Context) (core.Deadman, error)
	// Fence ends every process of PostgreSQL. It returns nil only when none is left.
	Fence(ctx context.Context) error
}

// Watchdog is /dev/watchdog, if there is one. Its methods do not block.
type Watchdog interface {
	// Ready reports whether this member may lead as far as the watchdog is concerned.
	Ready() bool
	// Pending reports whether PostgreSQL must not be promoted yet because the device is not armed.
	Pending() bool
	// SetDeadline is called at every tick with the result of core.WatchdogUntil. The device is kept
	// armed until this deadline.
	SetDeadline(until cluster.Instant)
	// Changed receives a value when Ready, Pending or Status may have changed.
	Changed() <-chan struct{}
	Status() status.Watchdog
}

// Peers exchanges heartbeats with the other supervisors. It also asks the PostgreSQL of one other
// member for a sign of life. Its methods do not block.
type Peers interface {
	// LastHeard returns the last message of each supervisor, sorted by name.
	LastHeard() []core.Heard
	// ProbeState returns what is known about the member that SetProbeTarget named.
	ProbeState() core.Probe
	// Unreached returns the members whose REST interfaces accept no connection from this host,
	// sorted by name.
	Unreached() []core.Unreached
	// Changed receives a value when LastHeard or ProbeState may lead to another decision.
	Changed() <-chan struct{}

	// SetMembers sets the members of the cluster; this one may be among them. It is called at every
	// tick.
	SetMembers(members []cluster.Versioned[cluster.Member])
	// SetHeartbeat sets the heartbeat that is sent to the others repeatedly; nil sends none. It is
	// called at every tick. If the loop stops calling, the heartbeats stop, too.
	SetHeartbeat(beat *core.Heartbeat)
	// WatchForSilence makes Changed receive a value once, when a member has been silent for the
	// given span. With the name of this member, it does so when nobody has answered this member for
	// that long. An empty name watches nobody.
	WatchForSilence(name string, after cluster.Span)
	// SetProbeTarget repeatedly asks the PostgreSQL and the supervisor of a member for a sign of
	// life, until the next call; nil asks nobody.
	SetProbeTarget(peer *core.Peer)
	// SendPromise sends a promise to the member that it is made to.
	SendPromise(p core.Promise)
}

// Clock is CLOCK_BOOTTIME.
type Clock func() cluster.Instant

// Config is what the loop is made of. All fields are required except Routers, Notes, SelfTest and
// FencingProof.
type Config struct {
	Cluster, Namespace string
	Policy             core.Policy
	DCS                *dcs.Client
	Postgres           Postgres
	Routers            []Router
	Fencer             Fencer
	Watchdog           Watchdog
	Peers              Peers
	Plugins            func() []status.Plugin
	Heartbeats         func() status.Heartbeats
	// FencingProof reports whether the supervisor has proven that it can fence. After a failed
	// attempt, it also returns a warning with the cause. It must not block.
	FencingProof func() (proven bool, warning string)
	// Notes returns what the rest of the supervisor wants to show in the member's record. It must not
	// block.
	Notes func() cluster.Notes
	// SelfTest tries what clients and the next failover need. It leaves At, and Postmaster and Since of
	// failed connections, to the loop.
	SelfTest func(context.Context, core.SelfTestRequest) (core.SelfTest, error)
	Clock    Clock
	Store    *Store
	Log      *slog.Logger
	// Ticked is called after every tick with the snapshot. It must not block, and may be nil.
	Ticked func(*status.Snapshot)
}

// Loop runs one member of a cluster.
type Loop struct {
	Config
	inbox    inbox
	lanes    lanes
	snapshot atomic.Pointer[status.Snapshot]

	// policy is the configuration in force. Only the goroutine of the loop reads it.
	policy core.Policy
	state  core.State
	engine operation.Engine
	// cannotFence is the last warning of FencingProof.
	cannotFence string
	// unstored says that the last state could not be stored.
	unstored bool
	tick     uint64
	recent   []status.Decision
	handover status.Handover
	logged   logged
	// lastInput contains the state, the observation and the policy of the last decision, for
	// requests that arrive between two ticks.
	lastInput struct {
		sync.Mutex
		s core.State
		o core.Observation
		p core.Policy
	}
	// heartbeat is the heartbeat of the last tick. It is nil if there is none.
	heartbeat *core.Heartbeat
	// nextReportAt is when the next report about PostgreSQL is requested while another member's
	// PostgreSQL is asked for a sign of life.
	nextReportAt cluster.Instant
	// selfTestAwaited receives a value when the next self-test must not wait for its time.
	selfTestAwaited chan struct{}
	// routerErrors contains the last error of each router, by name.
	routerErrors sync.Map
	// ended is set by ActExit and ActRefuse.
	ended error
	// departure is how this member leaves a cluster that is being dismantled.
	departure core.Departure
}

// ErrRefused is wrapped by the error of Run when a person has to change something first.
var ErrRefused = errors.New("refusing to run")

// errExit ends Run without an error.
var errExit = errors.New("exit")

// New returns a loop that has not started.
func New(c Config) *Loop {
	l := &Loop{Config: c, policy: c.Policy, selfTestAwaited: make(chan struct{}, 1)}
	l.inbox.wake = make(chan struct{}, 1)
	l.inbox.reserved = map[core.CommitPurpose]bool{}
	l.lanes.wake = l.inbox.wakeLoop
	l.state.Durable = c.Store.Durable
	return l
}

// Snapshot returns the latest snapshot; nil before the first tick.
func (l *Loop) Snapshot() *status.Snapshot { return l.snapshot.Load() }

// Stop asks the loop to hand over the leadership, stop PostgreSQL and end. Run returns when that is
// done.
func (l *Loop) Stop() { l.inbox.changeAndWake(func(in *inbox) { in.o.Stopping = true }) }

// Reapply applies PostgreSQL's settings again after the plugin received new ones.
func (l *Loop) Reapply() { l.inbox.changeAndWake(func(in *inbox) { in.reapply = true }) }

// Wake makes the loop run a tick, because what Config.Settings returns has changed.
func (l *Loop) Wake() { l.inbox.wakeLoop() }

// SetPolicy changes the configuration with the next tick. It does not change what New has fixed:
// Self and Routers.
func (l *Loop) SetPolicy(p core.Policy) {
	l.DCS.SetTTL(p.TTL)
	l.inbox.changeAndWake(func(in *inbox) { in.policy = &p })
}

// Run runs until the context ends, until Stop has done its work (the result is nil), until the
// member has to leave the cluster (ErrDeparts), or until the core refuses to continue (ErrRefused).
// When the context ends, PostgreSQL and the leadership stay as they are, and the next process
// continues with them.
func (l *Loop) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer l.lanes.wait()
	defer cancel()
	l.lanes.start(func() { l.DCS.Run(ctx, func(v *cluster.View) { l.inbox.receiveView(v, l.Policy.Self.Name) }) })
	l.lanes.start(func() { l.observePostgres(ctx) })
	l.lanes.start(func() { l.repeatSelfTest(ctx) })
	// A former process may have armed the deadman. On a busy machine, the first report about
	// PostgreSQL may arrive too late to postpone the deadline.
	l.askLauncher(ctx)

	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-l.inbox.wake:
		case <-l.Watchdog.Changed():
		case <-l.Peers.Changed():
		case <-timer.C:
		}
		runtime.Gosched() // let other goroutines report first, so that one tick handles all their changes
		tickEnded := l.reportHangingTick()
		next := l.runTick(ctx)
		tickEnded()
		if l.ended != nil {
			return l.exitError()
		}
		timer.Reset(max(time.Duration(next.Sub(l.Clock())), time.Millisecond))
	}
}

// exitError returns the error with which Run ends.
func (l *Loop) exitError() error {
	switch {
	case !errors.Is(l.ended, errExit):
		return l.ended
	case l.departure != core.NoDeparture:
		return ErrDeparts
	}
	return nil
}

// observeFencingProof keeps this member from taking over until fencing is proven. The rules for a
// required watchdog do this. They leave a primary alone that leads already.
func (l *Loop) observeFencingProof(o *core.Observation) {
	if l.FencingProof == nil {
		return
	}
	proven, warning := l.FencingProof()
	o.WatchdogReady = o.WatchdogReady && proven
	l.cannotFence, l.policy.Self.CannotFence = warning, warning != ""
}

// collectNotes returns the facts for the member's record that are only shown.
func (l *Loop) collectNotes(o core.Observation) (n cluster.Notes) {
	if l.Notes != nil {
		n = l.Notes()
	}
	if l.cannotFence != "" {
		n.Warnings = slices.Concat([]string{l.cannotFence}, n.Warnings)
	}
	if pg := o.Postgres; pg != nil {
		n.Warnings, n.Advice = slices.Concat(n.Warnings, pg.Warnings, core.SelfTestWarnings(l.state, o, l.policy)), pg.Advice
	}
	n.Routers = status.RouterReports(l.pluginStates())
	return n
}

// runTick is one tick: observe, decide, store, act, publish. It returns the latest time for the
// next tick.
func (l *Loop) runTick(ctx context.Context) cluster.Instant {
	o := l.inbox.takeObservation(l.Clock(), l.Watchdog, l.Peers)
	if l.inbox.takeReapply() {
		l.state.Applied = ""
	}
	l.inbox.takePolicy(&l.policy)
	l.observeFencingProof(&o)
	o.Notes = l.collectNotes(o)
	o.Unstored, o.Poolers.Any = l.unstored, slices.ContainsFunc(l.Routers, Router.IsPooler)
	s, plan, reason := l.engine.Decide(l.state, o, l.policy)
	err := l.Store.Save(s.Durable)
	if l.unstored = err != nil; l.unstored {
		l.Log.Error("state not stored", "error", err)
		plan = core.WithoutUnstoredEffects(plan, o)
	}
	l.state = s
	l.recordDecision(o, plan, reason)
	l.Watchdog.SetDeadline(core.WatchdogUntil(s, o, l.policy))
	next := l.updatePeers(o, core.NextWakeup(s, o, l.policy))
	for _, a := range plan {
		l.startAction(ctx, a)
	}
	l.departIfDue(o)
	l.DCS.SetUrgent(core.WantsFrequentReads(s, o))
	l.publishSnapshot(o, plan, reason)
	l.inbox.setCalm(core.IsIdle(s, o) && l.engine.IsIdle())
	return next
}
