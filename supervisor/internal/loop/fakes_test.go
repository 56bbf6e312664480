// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// latency is how long a call to a fake takes when the fake has no fault.
const latency = dcstest.Latency

// signal wakes all goroutines that wait for a change.
type signal struct{ c chan struct{} }

func (s *signal) wait() <-chan struct{} {
	if s.c == nil {
		s.c = make(chan struct{})
	}
	return s.c
}

func (s *signal) send() {
	s.wait()
	close(s.c)
	s.c = nil
}

// server is a PostgreSQL with its launcher. It implements Postgres and Fencer.
type server struct {
	clock Clock

	mu       sync.Mutex
	pg       core.Postgres
	pid      int
	armed    cluster.Instant
	moved    signal
	done     []core.Action
	killedAt cluster.Instant
	killedIn int // how many calls of Fence killed PostgreSQL
	// script replaces what an action does.
	script map[core.ActionKind]func(context.Context, func(core.Job)) core.Finished
	// fenceErr, armErr and askErr are the errors that the launcher returns. ask is called when the
	// launcher's state is read.
	fenceErr, armErr, askErr error
	fenceTakes               time.Duration
	ask                      func()
}

func newServer(clock Clock) *server {
	s := &server{
		clock:  clock,
		pid:    100,
		script: map[core.ActionKind]func(context.Context, func(core.Job)) core.Finished{},
	}
	s.pg = core.Postgres{Status: cluster.StatusAbsent, Empty: true}
	return s
}

// Observe implements Postgres.
func (s *server) Observe(ctx context.Context, interval cluster.Span, report func(core.Postgres)) error {
	for {
		pg, moved := s.state()
		report(pg)
		again := time.NewTimer(time.Duration(interval))
		select {
		case <-ctx.Done():
			again.Stop()
			return ctx.Err()
		case <-moved:
			again.Stop()
		case <-again.C:
		}
	}
}

func (s *server) state() (core.Postgres, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pg := s.pg
	pg.At = s.clock()
	return pg, s.moved.wait()
}

// change changes the instance or its faults.
func (s *server) change(f func(*server)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(s)
	s.moved.send()
}

// Hindrances implements Postgres.
func (s *server) Hindrances(context.Context, []core.Peer) ([]core.Hindrance, error) {
	return []core.Hindrance{{What: "archive_command fails", Severe: true}}, nil
}

// Do implements Postgres.
func (s *server) Do(ctx context.Context, a core.Action, progress func(core.Job)) core.Finished {
	s.mu.Lock()
	script := s.script[a.Kind]
	s.done = append(s.done, a)
	s.mu.Unlock()
	if script != nil {
		return script(ctx, progress)
	}
	if !sleep.WithContext(ctx, 20*latency) {
		return core.Finished{Outcome: core.OutcomeUnknown, Message: "cancelled"}
	}
	s.change(func(s *server) { s.act(a) })
	return core.Finished{Outcome: core.OutcomeDone, At: s.clock()}
}

func (s *server) act(a core.Action) {
	switch pg := &s.pg; a.Kind {
	case core.ActBootstrap:
		*pg = core.Postgres{
			Status:   cluster.StatusStopped,
			Role:     cluster.RoleStandby,
			Empty:    true,
			SystemID: 7001,
			Timeline: 1,
			LSN:      100,
		}
	case core.ActStart:
		s.pid++
		pg.Status, pg.Role, pg.Empty, pg.Launched, pg.PostmasterPID = cluster.StatusRunning, cluster.RoleStandby, false, true, s.pid
	case core.ActPromote:
		pg.Role, pg.Timeline = cluster.RolePrimary, max(pg.Timeline, a.Timeline)+1
	case core.ActApply:
		pg.SyncNames, pg.SyncSettled = a.Sync.String(), true
	case core.ActStop:
		s.die(cluster.StatusStopped)
	}
}

// die ends every process. The caller holds mu.
func (s *server) die(as cluster.Status) {
	s.pg.Status, s.pg.Empty, s.pg.Launched, s.pg.PostmasterPID, s.armed = as, true, false, 0, 0
	s.killedAt = s.clock()
}

// did returns the kinds of the actions that were started.
func (s *server) did() []core.ActionKind {
	s.mu.Lock()
	defer s.mu.Unlock()
	return core.Plan(s.done).Kinds()
}

// Arm implements Fencer.
func (s *server) Arm(_ context.Context, until cluster.Instant) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.armErr != nil {
		return s.armErr
	}
	s.armed = until
	return nil
}

// Disarm implements Fencer.
func (s *server) Disarm(ctx context.Context) error { return s.Arm(ctx, 0) }

// Status implements Fencer.
func (s *server) Status(ctx context.Context) (core.Deadman, error) {
	s.mu.Lock()
	d, err, ask := core.Deadman{Present: true, ArmedUntil: s.armed}, s.askErr, s.ask
	s.mu.Unlock()
	if ask != nil {
		ask()
	}
	return d, err
}

// Fence implements Fencer.
func (s *server) Fence(ctx context.Context) error {
	if !sleep.WithContext(ctx, max(s.fenceTakes, latency)) {
		return ctx.Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.killedIn++
	if s.fenceErr != nil {
		return s.fenceErr
	}
	s.die(cluster.StatusCrashed)
	s.moved.send()
	return nil
}

// dog is a watchdog device.
type dog struct {
	mu      sync.Mutex
	refuses bool
	until   cluster.Instant
}

func (d *dog) Ready() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.refuses
}

func (d *dog) Pending() bool { return false }

func (d *dog) SetDeadline(until cluster.Instant) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.until = until
}

func (d *dog) Changed() <-chan struct{} { return nil }

func (d *dog) Status() status.Watchdog { return status.Watchdog{} }

func (d *dog) held() cluster.Instant {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.until
}

// peers implements Peers. The test sets what the other supervisors say.
type peers struct {
	mu        sync.Mutex
	heard     []core.Heard
	unreached []core.Unreached
	probe     core.Probe
	changed   chan struct{}
	met       []string // addresses
	beat      *core.Heartbeat
	tells     int
	watched   string
	after     cluster.Span
	probed    *core.Peer
	promises  []core.Promise
}

func newPeers() *peers { return &peers{changed: make(chan struct{}, 1)} }

func (p *peers) LastHeard() []core.Heard { return look(&p.mu, &p.heard) }

func (p *peers) ProbeState() core.Probe { return look(&p.mu, &p.probe) }

func (p *peers) Unreached() []core.Unreached { return look(&p.mu, &p.unreached) }

func (p *peers) Changed() <-chan struct{} { return p.changed }

// change changes the received messages and wakes the loop.
func (p *peers) change(f func(*peers)) {
	p.mu.Lock()
	f(p)
	p.mu.Unlock()
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

func (p *peers) SetMembers(members []cluster.Versioned[cluster.Member]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.met = nil
	for _, m := range members {
		p.met = append(p.met, m.Value.API)
	}
}

func (p *peers) SetHeartbeat(beat *core.Heartbeat) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.beat = beat
	p.tells++
}

func (p *peers) WatchForSilence(name string, after cluster.Span) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watched, p.after = name, after
}

func (p *peers) SetProbeTarget(peer *core.Peer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.probed = peer
}

func (p *peers) SendPromise(promise core.Promise) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.promises = append(p.promises, promise)
}

// router records the routes that it gets. With pools, it is also a pooler.
type router struct {
	mu    sync.Mutex
	last  core.Routes
	err   error
	hang  bool
	pools bool
	// stuck is the error with which the pooler refuses to pause. asked contains the calls of the
	// pooler, in order.
	stuck error
	asked []string
}

func (*router) Name() string { return "router" }

func (r *router) IsPooler() bool { return look(&r.mu, &r.pools) }

func (r *router) Pause(context.Context, cluster.Epoch, cluster.Span, cluster.Span) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked = append(r.asked, "pause")
	return r.stuck
}

func (r *router) Resume(context.Context, cluster.Epoch) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked = append(r.asked, "resume with primary "+r.last.Primary.Name)
	return nil
}

func (r *router) Apply(ctx context.Context, routes core.Routes) error {
	r.mu.Lock()
	r.last = routes
	err, hang := r.err, r.hang
	r.mu.Unlock()
	if hang {
		<-ctx.Done()
		return ctx.Err()
	}
	return err
}

func (r *router) hangs(yes bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hang = yes
}

func (r *router) told() core.Routes {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}
