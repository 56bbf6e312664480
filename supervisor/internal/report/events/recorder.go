// SPDX-License-Identifier: Apache-2.0

package events

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

const (
	// quietTime is how long nothing new must have happened before this member publishes its events, so
	// that it does not disturb an election. After maxWait it publishes them while more is happening.
	quietTime = time.Second
	maxWait   = 3 * time.Second
	// checkInterval is the interval of further attempts while something is not stored, published or
	// read yet.
	checkInterval = 500 * time.Millisecond
	// attemptTimeout limits one call of the DCS.
	attemptTimeout = 3 * time.Second
	// lastAttemptTimeout limits the last attempt to publish events when the supervisor ends.
	lastAttemptTimeout = time.Second
)

// Loop is the part of the loop that a Recorder needs.
type Loop interface {
	// WriteEvents replaces the record of this member.
	WriteEvents(ctx context.Context, record []byte) error
	// ReadEvents returns the records of all members, by their names.
	ReadEvents(ctx context.Context) (map[string][]byte, error)
}

// Recorder records the events of one member, and knows those of the others.
type Recorder struct {
	path string
	log  *slog.Logger
	loop Loop
	wake chan struct{}

	mu     sync.Mutex
	memory memory
	// startedAnew says that the host was restarted since the file was written.
	startedAnew bool
	last        *status.Snapshot // nil before the first one with a view of the DCS
	leader      lifeSign
	// others contains the records of the other members.
	others map[string]Record
	// unstored and unpublished say since when this member has had events that are not on its disk or
	// not in the DCS. They are zero if there are none. changed is when the last event was added.
	unstored, unpublished, changed time.Time
	// outdated says that a member has published something new.
	outdated bool
}

// New returns a Recorder that has not started. It continues with what an earlier process has stored
// in the file. The token identifies the boot of the host.
func New(path, token string, log *slog.Logger) *Recorder {
	r := &Recorder{path: path, log: log, wake: make(chan struct{}, 1), outdated: true}
	r.memory = loadMemory(path, log)
	if r.memory.Token != "" && r.memory.Token != token {
		r.startedAnew, r.unstored = true, time.Now()
	}
	r.memory.Token = token
	return r
}

// Connect sets the loop through which the Recorder reaches the DCS. It must be called before Run.
func (r *Recorder) Connect(l Loop) { r.loop = l }

// Records returns the records of all members, sorted by name.
func (r *Recorder) Records() []Record {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []Record
	if r.memory.Record.Member != "" {
		out = append(out, r.memory.Record)
	}
	out = slices.AppendSeq(out, maps.Values(r.others))
	slices.SortFunc(out, func(a, b Record) int { return strings.Compare(a.Member, b.Member) })
	return out
}

// OnTick records what has happened since the last snapshot. It does not block.
func (r *Recorder) OnTick(s *status.Snapshot) {
	if s.View == nil || !s.View.Epoch.Exists() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetOtherCluster(s.View.Identity.Value.SystemID)
	r.leader = r.leader.update(s)
	var found []Event
	if r.last == nil {
		found = r.detectReturn(s)
	} else {
		found = detect(r.last, s, r.leader)
	}
	r.last = s
	record := r.memory.Record
	for _, e := range found {
		record.Events = remember(record.Events, e)
	}
	record.Member, record.Epoch = s.Name, max(record.Epoch, s.View.Epoch.Value.Epoch)
	if len(found) > 0 || record.Epoch != r.memory.Record.Epoch {
		r.memory.Record = record
		r.noteChange()
	}
}

// noteChange notes that the record of this member has changed. The caller holds mu.
func (r *Recorder) noteChange() {
	r.changed = time.Now()
	if r.unstored.IsZero() {
		r.unstored = r.changed
	}
	if r.unpublished.IsZero() {
		r.unpublished = r.changed
	}
	r.wakeUp()
}

func (r *Recorder) wakeUp() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// forgetOtherCluster forgets events that belong to another database system. The caller holds mu.
func (r *Recorder) forgetOtherCluster(systemID uint64) {
	if systemID == 0 || systemID == r.memory.SystemID {
		return
	}
	if r.memory.SystemID != 0 {
		r.memory.Record, r.startedAnew = Record{}, false
	}
	r.memory.SystemID = systemID
}

// detectReturn returns what this member missed before its supervisor started. The caller holds mu.
func (r *Recorder) detectReturn(s *status.Snapshot) []Event {
	leader, known := s.View.Leader.Value, r.memory.Record.Epoch
	c := &comparison{now: s}
	switch {
	case known == 0: // this member is new
	case r.startedAnew && leader.Holder == s.Name && !leader.Released:
		c.add(Event{Kind: HostRestarted, Epoch: leader.Epoch + 1})
	case known >= leader.Epoch: // it missed nothing
	case r.startedAnew:
		c.add(Event{Kind: CameBack, Epoch: leader.Epoch, Detail: RestartedHost})
	default:
		c.add(Event{Kind: CameBack, Epoch: leader.Epoch})
	}
	return c.found
}

// RecordsChanged says that a member may have published something new. It does not block.
func (r *Recorder) RecordsChanged() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outdated = true
	r.wakeUp()
}

// Run stores and publishes events until ctx ends.
func (r *Recorder) Run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			r.finish(context.WithoutCancel(ctx))
			return
		case <-r.wake:
		case <-timer.C:
		}
		r.store(quietTime)
		if r.mayPublish() {
			r.publish(ctx, attemptTimeout)
		}
		r.readOthers(ctx)
		if r.hasWork() {
			timer.Reset(checkInterval)
		}
	}
}

// finish stores and publishes what is left when the supervisor ends. For example, a leader that was
// shut down knows why it gave up.
func (r *Recorder) finish(ctx context.Context) {
	r.store(0)
	if !r.isPublished() {
		r.publish(ctx, lastAttemptTimeout)
	}
}

func (r *Recorder) hasWork() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.unstored.IsZero() || !r.unpublished.IsZero() || r.outdated
}

func (r *Recorder) isPublished() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.unpublished.IsZero()
}

// mayPublish reports whether there is something to publish, and no election that it could disturb.
func (r *Recorder) mayPublish() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unpublished.IsZero() || r.last == nil || !r.last.LeaderLive || r.last.LeaderSuspected {
		return false
	}
	return time.Since(r.changed) >= quietTime || time.Since(r.unpublished) >= maxWait
}

// store writes the file if events have not been stored for the given time.
func (r *Recorder) store(after time.Duration) {
	r.mu.Lock()
	m, since := r.memory, r.unstored
	r.mu.Unlock()
	if since.IsZero() || time.Since(since) < after {
		return
	}
	if err := m.save(r.path); err != nil {
		r.log.Warn("events not stored", "error", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unstored = leftSince(r.changed, m.Record, r.memory.Record)
}

// publish writes the record of this member into the DCS.
func (r *Recorder) publish(ctx context.Context, timeout time.Duration) {
	r.mu.Lock()
	record := r.memory.Record
	r.mu.Unlock()
	text, err := json.Marshal(record)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		err = r.loop.WriteEvents(ctx, text)
	}
	if err != nil {
		r.log.Debug("events not published", "error", err)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unpublished = leftSince(r.changed, record, r.memory.Record)
}

// leftSince returns when the last change happened if the record has changed since it was written.
// Otherwise it returns zero.
func leftSince(changed time.Time, written, now Record) time.Time {
	if written.Epoch == now.Epoch && slices.Equal(written.Events, now.Events) {
		return time.Time{}
	}
	return changed
}

// readOthers reads the records of all members if one of them has changed. If the DCS has lost the
// record of this member, the member publishes it again.
func (r *Recorder) readOthers(ctx context.Context) {
	r.mu.Lock()
	due := r.outdated
	r.outdated = false
	r.mu.Unlock()
	if !due {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	texts, err := r.loop.ReadEvents(ctx)
	records := decodeRecords(texts)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.outdated = true
		return
	}
	self := r.memory.Record.Member
	if _, there := records[self]; !there && self != "" && r.unpublished.IsZero() {
		r.unpublished = time.Now()
	}
	delete(records, self)
	r.others = records
}

// decodeRecords returns the records of the members. It leaves out what no member can have written.
func decodeRecords(texts map[string][]byte) map[string]Record {
	records := map[string]Record{}
	for name, text := range texts {
		var record Record
		if cluster.ValidName(name) && json.Unmarshal(text, &record) == nil {
			record.Member = name
			records[name] = record
		}
	}
	return records
}
