// SPDX-License-Identifier: Apache-2.0

// Package dcstest is a DCS in memory, with faults, for the tests of packages dcs and loop.
package dcstest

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
)

// Prefix is where the records are that Put, Record, Value, SentTo and Under name.
const Prefix = "/service/demo/"

// Latency is how long a call takes when the register has no fault.
const Latency = time.Millisecond

// Fault is a way in which the register fails.
type Fault int

const (
	// With Hangs, calls are not applied and get no answer. With Down, calls fail at once. With
	// Loses, calls are applied but get no answer. With Full, commits are refused and reads work.
	Works Fault = iota
	Hangs
	Down
	Loses
	Full
)

// Register is an in-memory DCS.
type Register struct {
	mu        sync.Mutex
	Rev       cluster.Revision
	Keys      map[string]dcsdata.KeyValue
	steps     []dcsdata.Change
	moved     chan struct{} // closed and replaced at every change
	Fault     Fault
	Stalled   bool             // watches stay open but deliver no changes
	Compacted cluster.Revision // watches that begin at this revision or earlier are refused
	ended     int              // how often all watches were ended
	endedBy   error
	Gate      chan struct{} // reads wait here after they have taken their data
	reads     int
	watches   int
	commits   []Sent
	flying    map[string]int // commits in flight, by their first key
	crowd     int            // the maximum number of simultaneous commits of one key
}

// Sent is a commit that the register received.
type Sent struct {
	At     time.Time
	Keys   []string
	Answer dcsdata.CommitResult
}

// New returns an empty register.
func New() *Register {
	return &Register{Keys: map[string]dcsdata.KeyValue{}, flying: map[string]int{}, moved: make(chan struct{})}
}

func (r *Register) wakeWatches() {
	close(r.moved)
	r.moved = make(chan struct{})
}

// Read implements dcs.Store.
func (r *Register) Read(ctx context.Context, prefix string, _ ...string) (dcsdata.ReadResult, error) {
	r.mu.Lock()
	r.reads++
	f, gate := r.Fault, r.Gate
	r.mu.Unlock()
	switch {
	case f == Down:
		return dcsdata.ReadResult{}, errors.New("plugin is down")
	case f == Hangs || !sleep.WithContext(ctx, Latency):
		<-ctx.Done()
		return dcsdata.ReadResult{}, ctx.Err()
	}
	p := r.Picture(prefix)
	if gate != nil {
		select {
		case <-gate:
		case <-ctx.Done():
			return dcsdata.ReadResult{}, ctx.Err()
		}
	}
	return p, nil
}

// Picture returns the keys under a prefix.
func (r *Register) Picture(prefix string) dcsdata.ReadResult {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := dcsdata.ReadResult{Revision: r.Rev}
	for _, k := range slices.Sorted(maps.Keys(r.Keys)) {
		if strings.HasPrefix(k, prefix) {
			p.Keys = append(p.Keys, r.Keys[k])
		}
	}
	return p
}

// Commit implements dcs.Store.
func (r *Register) Commit(ctx context.Context, compares []cluster.Compare, writes []dcsdata.KeyValue) dcsdata.CommitResult {
	lane := writes[0].Key
	r.mu.Lock()
	f, at := r.Fault, time.Now()
	r.flying[lane]++
	r.crowd = max(r.crowd, r.flying[lane])
	r.mu.Unlock()
	a := r.commit(ctx, f, compares, writes)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.flying[lane]--
	s := Sent{At: at, Answer: a}
	for _, w := range writes {
		s.Keys = append(s.Keys, w.Key)
	}
	r.commits = append(r.commits, s)
	return a
}

func (r *Register) commit(ctx context.Context, f Fault, compares []cluster.Compare, writes []dcsdata.KeyValue) dcsdata.CommitResult {
	switch {
	case f == Down:
		return dcsdata.CommitResult{Outcome: core.OutcomeRefused, Message: "plugin is down"}
	case len(writes) > 128: // like etcd
		return dcsdata.CommitResult{Outcome: core.OutcomeRefused, Message: "too many operations in txn request"}
	case f == Full:
		return dcsdata.CommitResult{Outcome: core.OutcomeRefused, Message: "no space"}
	case f == Hangs || !sleep.WithContext(ctx, Latency):
		<-ctx.Done()
		return dcsdata.CommitResult{Outcome: core.OutcomeUnknown, Message: ctx.Err().Error()}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range compares {
		if r.Keys[c.Key].Rev != c.Rev {
			return dcsdata.CommitResult{
				Outcome: core.OutcomeRefused, Conflict: true, Current: r.existing(compares), Message: "compare of " + c.Key,
			}
		}
	}
	rev := r.Apply(writes...)
	if f == Loses {
		return dcsdata.CommitResult{Outcome: core.OutcomeUnknown, Message: "answer lost"}
	}
	return dcsdata.CommitResult{Outcome: core.OutcomeDone, Revision: rev}
}

// existing returns the compared keys that exist. The caller holds mu.
func (r *Register) existing(compares []cluster.Compare) (out []dcsdata.KeyValue) {
	for _, c := range compares {
		if kv, there := r.Keys[c.Key]; there {
			out = append(out, kv)
		}
	}
	return out
}

// Apply applies writes in one step. A nil value removes the key. Tests call it within Set.
func (r *Register) Apply(writes ...dcsdata.KeyValue) cluster.Revision {
	r.Rev++
	c := dcsdata.Change{Revision: r.Rev}
	for _, w := range writes {
		w.Rev = r.Rev
		c.Keys = append(c.Keys, dcsdata.ChangedKey{KeyValue: w, Deleted: w.Value == nil})
		if r.Keys[w.Key] = w; w.Value == nil {
			delete(r.Keys, w.Key)
		}
	}
	r.steps = append(r.steps, c)
	r.wakeWatches()
	return r.Rev
}

// Put writes a record on behalf of another client. A nil record removes the key.
func (r *Register) Put(key string, rec cluster.Record) cluster.Revision {
	var value []byte
	if rec != nil {
		value, _ = json.Marshal(rec) // records can always be encoded
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Apply(dcsdata.KeyValue{Key: Prefix + key, Value: value})
}

// Set calls change under the lock of the register, to change its faults or its keys.
func (r *Register) Set(change func(*Register)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(r)
	r.wakeWatches()
}

// EndWatches ends every watch with an error, or with nil.
func (r *Register) EndWatches(err error) {
	r.Set(func(r *Register) { r.ended++; r.endedBy = err })
}

// Watch implements dcs.Store.
func (r *Register) Watch(ctx context.Context, prefix string, from cluster.Revision, changed func(dcsdata.Change)) error {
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
func (r *Register) since(from cluster.Revision, life int) ([]dcsdata.Change, <-chan struct{}, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.Fault == Down || r.Fault == Hangs:
		return nil, nil, errors.New("no stream")
	case from <= r.Compacted:
		return nil, nil, errors.New("history compacted")
	case life != r.ended:
		return nil, nil, r.endedBy
	case r.Stalled:
		return nil, r.moved, nil
	}
	var out []dcsdata.Change
	for _, c := range r.steps {
		if c.Revision >= from {
			out = append(out, c)
		}
	}
	return out, r.moved, nil
}

// SentTo returns the commits of a key in the order in which they ended.
func (r *Register) SentTo(key string) []Sent {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []Sent
	for _, s := range r.commits {
		if slices.Contains(s.Keys, Prefix+key) {
			out = append(out, s)
		}
	}
	return out
}

// Record decodes the present value of a key.
func Record[T any](r *Register, key string) T {
	r.mu.Lock()
	defer r.mu.Unlock()
	var v T
	_ = json.Unmarshal(r.Keys[Prefix+key].Value, &v) // a missing key gives the zero value
	return v
}

// Value returns the value of a record; nil if there is none.
func (r *Register) Value(key string) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Keys[Prefix+key].Value
}

// Counts returns how many reads and watches the register has received.
func (r *Register) Counts() (reads, watches int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reads, r.watches
}

// Under returns how many commits of a key are in flight.
func (r *Register) Under(key string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.flying[Prefix+key]
}

// Crowd returns the greatest number of commits of one key that were in flight together.
func (r *Register) Crowd() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.crowd
}

// PatroniPrefix is where the keys are that PatroniSays and PatroniKey name.
const PatroniPrefix = "/patroni/demo/"

// PatroniSays writes keys of Patroni. An empty value removes the key.
func (r *Register) PatroniSays(namesAndValues ...string) {
	r.Set(func(r *Register) {
		for i := 0; i < len(namesAndValues); i += 2 {
			kv := dcsdata.KeyValue{Key: PatroniPrefix + namesAndValues[i]}
			if value := namesAndValues[i+1]; value != "" {
				kv.Value = []byte(value)
			}
			r.Apply(kv)
		}
	})
}

// PatroniKey returns the value of a key of Patroni.
func (r *Register) PatroniKey(name string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return string(r.Keys[PatroniPrefix+name].Value)
}
