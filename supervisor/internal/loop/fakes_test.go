// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// latency is how long a call to a fake takes when the fake has no fault.
const latency = time.Millisecond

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

// fault is a way in which the register fails.
type fault int

const (
	// With hangs, calls are not applied and get no answer. With down, calls fail at once. With
	// loses, calls are applied but get no answer. With full, commits are refused and reads work.
	works fault = iota
	hangs
	down
	loses
	full
)

// register is an in-memory DCS.
type register struct {
	mu        sync.Mutex
	rev       cluster.Revision
	keys      map[string]dcsdata.KeyValue
	steps     []dcsdata.Change
	moved     signal
	fault     fault
	stalled   bool             // watches stay open but deliver no changes
	compacted cluster.Revision // watches that begin at this revision or earlier are refused
	ended     int              // how often all watches were ended
	endedBy   error
	gate      chan struct{} // reads wait here after they have taken their data
	reads     int
	watches   int
	commits   []sent
	flying    map[string]int // commits in flight, by their first key
	crowd     int            // the maximum number of simultaneous commits of one key
}

// sent is a commit that the register received.
type sent struct {
	at     time.Time
	keys   []string
	answer dcsdata.CommitResult
}

func newRegister() *register {
	return &register{keys: map[string]dcsdata.KeyValue{}, flying: map[string]int{}}
}

// Read implements DCS.
func (r *register) Read(ctx context.Context, prefix string, _ ...string) (dcsdata.ReadResult, error) {
	r.mu.Lock()
	r.reads++
	f, gate := r.fault, r.gate
	r.mu.Unlock()
	switch {
	case f == down:
		return dcsdata.ReadResult{}, errors.New("plugin is down")
	case f == hangs || !sleep.WithContext(ctx, latency):
		<-ctx.Done()
		return dcsdata.ReadResult{}, ctx.Err()
	}
	p := r.picture(prefix)
	if gate != nil {
		select {
		case <-gate:
		case <-ctx.Done():
			return dcsdata.ReadResult{}, ctx.Err()
		}
	}
	return p, nil
}

func (r *register) picture(prefix string) dcsdata.ReadResult {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := dcsdata.ReadResult{Revision: r.rev}
	for _, k := range slices.Sorted(maps.Keys(r.keys)) {
		if strings.HasPrefix(k, prefix) {
			p.Keys = append(p.Keys, r.keys[k])
		}
	}
	return p
}

// Commit implements DCS.
func (r *register) Commit(ctx context.Context, compares []cluster.Compare, writes []dcsdata.KeyValue) dcsdata.CommitResult {
	lane := writes[0].Key
	r.mu.Lock()
	f, at := r.fault, time.Now()
	r.flying[lane]++
	r.crowd = max(r.crowd, r.flying[lane])
	r.mu.Unlock()
	a := r.commit(ctx, f, compares, writes)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.flying[lane]--
	s := sent{at: at, answer: a}
	for _, w := range writes {
		s.keys = append(s.keys, w.Key)
	}
	r.commits = append(r.commits, s)
	return a
}

func (r *register) commit(ctx context.Context, f fault, compares []cluster.Compare, writes []dcsdata.KeyValue) dcsdata.CommitResult {
	switch {
	case f == down:
		return dcsdata.CommitResult{Outcome: core.OutcomeRefused, Message: "plugin is down"}
	case len(writes) > 128: // like etcd
		return dcsdata.CommitResult{Outcome: core.OutcomeRefused, Message: "too many operations in txn request"}
	case f == full:
		return dcsdata.CommitResult{Outcome: core.OutcomeRefused, Message: "no space"}
	case f == hangs || !sleep.WithContext(ctx, latency):
		<-ctx.Done()
		return dcsdata.CommitResult{Outcome: core.OutcomeUnknown, Message: ctx.Err().Error()}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range compares {
		if r.keys[c.Key].Rev != c.Rev {
			return dcsdata.CommitResult{
				Outcome: core.OutcomeRefused, Conflict: true, Current: r.existing(compares), Message: "compare of " + c.Key,
			}
		}
	}
	rev := r.apply(writes...)
	if f == loses {
		return dcsdata.CommitResult{Outcome: core.OutcomeUnknown, Message: "answer lost"}
	}
	return dcsdata.CommitResult{Outcome: core.OutcomeDone, Revision: rev}
}

// existing returns the compared keys that exist. The caller holds mu.
func (r *register) existing(compares []cluster.Compare) (out []dcsdata.KeyValue) {
	for _, c := range compares {
		if kv, there := r.keys[c.Key]; there {
			out = append(out, kv)
		}
	}
	return out
}

// apply applies writes in one step. A nil value removes the key. The caller holds mu.
func (r *register) apply(writes ...dcsdata.KeyValue) cluster.Revision {
	r.rev++
	c := dcsdata.Change{Revision: r.rev}
	for _, w := range writes {
		w.Rev = r.rev
		c.Keys = append(c.Keys, dcsdata.ChangedKey{KeyValue: w, Deleted: w.Value == nil})
		if r.keys[w.Key] = w; w.Value == nil {
			delete(r.keys, w.Key)
		}
	}
	r.steps = append(r.steps, c)
	r.moved.send()
	return r.rev
}

// put writes a record on behalf of another client. A nil record removes the key.
func (r *register) put(key string, rec cluster.Record) cluster.Revision {
	var value []byte
	if rec != nil {
		value, _ = json.Marshal(rec) // records can always be encoded
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.apply(dcsdata.KeyValue{Key: prefix + key, Value: value})
}

// set changes the faults.
func (r *register) set(change func(*register)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(r)
	r.moved.send()
}

// endWatches ends every watch with an error, or with nil.
func (r *register) endWatches(err error) {
	r.set(func(r *register) { r.ended++; r.endedBy = err })
}

// Watch implements DCS.
func (r *register) Watch(ctx context.Context, prefix string, from cluster.Revision, changed func(dcsdata.Change)) error {
	r.mu.Lock()
	r.watches++
	life := r.ended
	r.mu.Unlock()
	for {
		steps, moved, err := r.since(from, life)
		if moved == nil {
			return err
		}
		for _, c := range steps {
			changed(c)
			from = c.Revision + 1
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-moved:
		}
	}
}

// since returns the changes since a revision. If the channel is nil, the watch has ended.
func (r *register) since(from cluster.Revision, life int) ([]dcsdata.Change, <-chan struct{}, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.fault == down || r.fault == hangs:
		return nil, nil, errors.New("no stream")
	case from <= r.compacted:
		return nil, nil, errors.New("history compacted")
	case life != r.ended:
		return nil, nil, r.endedBy
	case r.stalled:
		return nil, r.moved.wait(), nil
	}
	var out []dcsdata.Change
	for _, c := range r.steps {
		if c.Revision >= from {
			out = append(out, c)
		}
	}
	return out, r.moved.wait(), nil
}

// sentTo returns the commits of a key in the order in which they ended.
func (r *register) sentTo(key string) []sent {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []sent
	for _, s := range r.commits {
		if slices.Contains(s.keys, prefix+key) {
			out = append(out, s)
		}
	}
	return out
}

// record decodes the present value of a key.
func record[T any](r *register, key string) T {
	r.mu.Lock()
	defer r.mu.Unlock()
	var v T
	_ = json.Unmarshal(r.keys[prefix+key].Value, &v) // a missing key gives the zero value
	return v
}

// value returns the value of a record; nil if there is none.
func (r *register) value(key string) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.keys[prefix+key].Value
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
