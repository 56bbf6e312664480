// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

const (
	// fastInterval is the interval while something is about to change.
	fastInterval = 20 * time.Millisecond
	// progressInterval is the longest interval while a server starts or stops. An election ends a
	// server for which no progress was reported for two seconds.
	progressInterval = 500 * time.Millisecond
	// slowInterval is the interval while nobody has asked for a shorter one.
	slowInterval = 5 * time.Second
	// refusalInterval is how often a server is asked that refuses connections because it is
	// starting or stopping.
	refusalInterval = time.Second
	// settingsInterval is the interval of the costly queries, such as the one for settings that
	// need a restart.
	settingsInterval = 10 * time.Second
	// hungAfter is the time without any answer after which a running server counts as hung.
	hungAfter = 3 * time.Second
)

// Source provides what an Observer must know at each look.
type Source interface {
	// Config returns the current configuration. It is nil before the first one.
	Config() *config.Config
	// Intent returns the intent that was stored last.
	Intent() pgconf.Intent
	// RefusedSettings returns a message about the site's settings that PostgreSQL refuses.
	// PostgreSQL runs without them. It is empty if there are none.
	RefusedSettings() string
	// RoleRepair returns what was recently repaired at the replication role. It is empty if nothing
	// was repaired recently.
	RoleRepair() string
	// DelaySuspension says that the replay delay was recently suspended, and why. It is empty if
	// the delay was not suspended recently.
	DelaySuspension() string
	// LoweredParameters returns the parameters that the configuration files set to lower values
	// than the given ones.
	LoweredParameters(has map[string]int) []string
	// EnvironmentChanged reports whether the configured environment variables have changed since the
	// last start.
	EnvironmentChanged() bool
	// SyncNamesInForce reports whether this synchronous_standby_names is proven to be in force in
	// every process of the server. The server reported the value in the answer to a query that was
	// sent at the given time. The value applies to all commits after the barrier.
	SyncNamesInForce(server datadir.Postmaster, names string, asked time.Time) (barrier wal.LSN, ok bool)
	// WALEndWithoutUpstream returns the end of the WAL of a running standby. It returns false
	// unless the standby was started without an upstream and still has none, and if the end is not
	// known.
	WALEndWithoutUpstream(server datadir.Postmaster) (end datadir.WALEnd, ok bool)
	// AddFindings adds what the calls and the background tasks have found out to a state that is
	// about to be published.
	AddFindings(state *pluginv1.ObserveResponse)
	// WhyUnusable returns why the data directory cannot be used. It is empty if the directory can
	// be used. halfRewound says that only a clone can repair the directory.
	WhyUnusable() (why string, halfRewound bool)
}

// Observer keeps the current state of the PostgreSQL on this host. Run does the work. The other
// methods may be called from any goroutine.
type Observer struct {
	source Source
	wake   chan struct{}
	worker queryWorker
	work   workWatch
	// recheck says that RecheckSettings was called since the last query.
	recheck        atomic.Bool
	lookOftenCount atomic.Int32

	mu         sync.Mutex
	intervals  map[int]time.Duration
	nextID     int
	last       *Snapshot
	changed    chan struct{}
	workDoneAt int64 // the end of the last call whose result no published state shows yet, on CLOCK_BOOTTIME; 0 if there is none

	warnings map[string]string // by topic
	trouble  string
	logStart int64

	// server and the fields below it are used by Run only.
	server   serverState
	files    fileCache
	receiver watchedProcess
	senders  senderWatch
	hints    walHints
	askAgain bool // ask again after the reply
	// standbySettings contains the values that the last server had of the parameters that must be at
	// least as high on a standby as on its primary. It is nil before the first answer.
	standbySettings map[string]int
}

// Snapshot is a published state.
type Snapshot struct {
	// State never changes after it was published.
	State *pluginv1.ObserveResponse
	// Began is when the observer began to collect the state. At is when the state was complete.
	Began moment
	At    time.Time
	// Generation grows when something other than a WAL position changes.
	Generation uint64
	// ReceiverPID is the WAL receiver, or 0 if there was none. PostgreSQL starts a new one for each
	// connection.
	ReceiverPID int
	// LastRecordEnd is the end of the last complete record of a stopped server.
	LastRecordEnd wal.LSN
}

// IsRunning reports whether there is a state, and whether its status is RUNNING.
func (s *Snapshot) IsRunning() bool {
	return s != nil && s.State.GetStatus() == pluginv1.Status_STATUS_RUNNING
}

// New allocates an Observer.
func New(source Source) *Observer {
	return &Observer{
		source: source, wake: make(chan struct{}, 1), intervals: map[int]time.Duration{},
		changed: make(chan struct{}), worker: queryWorker{replies: make(chan reply, 1)},
		work: workWatch{changed: make(chan struct{}, 1)}, warnings: map[string]string{},
	}
}

// Wake makes the observer look at the server now.
func (o *Observer) Wake() {
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// SetWarning sets the warning that operators see about a topic. An empty text removes the warning.
func (o *Observer) SetWarning(topic, text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.warnings[topic] != text {
		o.warnings[topic] = text
		o.Wake()
	}
}

// SetStartFailure notes why a start failed, and the size of the server's log before that start.
func (o *Observer) SetStartFailure(message string, logStart int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.trouble, o.logStart = message, logStart
}

// StartFailure returns what SetStartFailure noted.
func (o *Observer) StartFailure() (message string, logStart int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.trouble, o.logStart
}

// addWarnings adds the warnings to a state, in the order of their topics.
func (o *Observer) addWarnings(state *pluginv1.ObserveResponse) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, topic := range slices.Sorted(maps.Keys(o.warnings)) {
		if text := o.warnings[topic]; text != "" {
			state.Warnings = append(state.Warnings, text)
		}
	}
}

// NoteWorkDone notes that the work of a call has ended now. It returns this time on CLOCK_BOOTTIME.
// The next state counts as changed, even if it is equal to the last one. So the supervisor gets a
// state from after the call.
func (o *Observer) NoteWorkDone() int64 {
	o.mu.Lock()
	defer o.Wake()
	defer o.mu.Unlock()
	o.workDoneAt = readClocks().boot
	return o.workDoneAt
}

// RecheckSettings makes the observer look now and repeat the costly queries, for example for
// settings that need a restart.
func (o *Observer) RecheckSettings() {
	o.recheck.Store(true)
	o.Wake()
}

// LookOften makes the observer look often, until the returned function is called.
func (o *Observer) LookOften() (done func()) {
	o.lookOftenCount.Add(1)
	o.Wake()
	return sync.OnceFunc(func() { o.lookOftenCount.Add(-1) })
}

// Subscribe makes the observer publish a state at least once in every interval, until cancel is
// called.
func (o *Observer) Subscribe(interval time.Duration) (cancel func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	id := o.nextID
	o.nextID++
	o.intervals[id] = max(interval, fastInterval)
	o.Wake()
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.intervals, id)
	}
}

// LastSnapshot returns the latest state, which is nil before the first one. The channel is closed
// when there is a newer state.
func (o *Observer) LastSnapshot() (*Snapshot, <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.last, o.changed
}

// Snapshots yields what LastSnapshot returns, at once and whenever there is a newer state, until
// ctx ends.
func (o *Observer) Snapshots(ctx context.Context) iter.Seq[*Snapshot] {
	return func(yield func(*Snapshot) bool) {
		for last, changed := o.LastSnapshot(); yield(last); last, changed = o.LastSnapshot() {
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}
}

// Refresh returns a state that the observer began to collect after the call.
func (o *Observer) Refresh(ctx context.Context) (*Snapshot, error) {
	since := time.Now()
	for {
		s, changed := o.LastSnapshot()
		if s != nil && s.Began.After(since) {
			return s, nil
		}
		o.Wake()
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// RefreshWithin is Refresh with a time limit. It reports whether there is such a state.
func (o *Observer) RefreshWithin(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, err := o.Refresh(ctx)
	return err == nil
}

// publish makes a state the latest one.
func (o *Observer) publish(state *pluginv1.ObserveResponse, began moment) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := &Snapshot{State: state, At: time.Now(), Began: began, ReceiverPID: o.receiver.pid, LastRecordEnd: o.files.end.LSN}
	state.SampledAtBoottimeNs = began.boot
	o.addWork(state)
	if o.last != nil {
		s.Generation = o.last.Generation
		shows := o.workDoneAt != 0 && began.boot >= o.workDoneAt
		if shows {
			o.workDoneAt = 0
		}
		advanced := isTransient(state) && state.GetWorkDone() != o.last.State.GetWorkDone()
		if shows || advanced || !sameButPositions(o.last.State, state) {
			s.Generation++
		}
	}
	o.last = s
	close(o.changed)
	o.changed = make(chan struct{})
}

// nextDelay returns the time until the next look. While the observer looks often, this time grows
// with the time for which the status has lasted. Only Run calls this method.
func (o *Observer) nextDelay(lasted time.Duration) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	wait := slowInterval
	for _, d := range o.intervals {
		wait = min(wait, d)
	}
	if o.worker.busy {
		wait = min(wait, stallInterval)
	}
	transient := o.last != nil && isTransient(o.last.State)
	if transient && o.last.State.GetPostmasterPid() != 0 {
		wait = min(wait, progressInterval)
	}
	if o.lookOftenCount.Load() > 0 || transient {
		return min(wait, max(fastInterval, lasted/10))
	}
	return wait
}

// isTransient reports whether a state will change soon by itself.
func isTransient(s *pluginv1.ObserveResponse) bool {
	switch s.GetStatus() {
	case pluginv1.Status_STATUS_STARTING, pluginv1.Status_STATUS_STOPPING:
		return true
	case pluginv1.Status_STATUS_STOPPED, pluginv1.Status_STATUS_CRASHED:
		return !s.GetEmpty()
	}
	return false
}
