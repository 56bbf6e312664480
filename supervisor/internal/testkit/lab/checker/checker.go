// SPDX-License-Identifier: Apache-2.0

package checker

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// Target is a server to watch.
type Target struct {
	Name string
	// Connect must work even while the server's network is cut off.
	Connect func(context.Context) (*pgx.Conn, error)
	// Epoch returns the epoch in which the server's supervisor claims to be primary now. It returns
	// false if the supervisor does not claim this. Epoch may be nil.
	Epoch func(context.Context) (uint64, bool)
}

// Checker samples its targets until it is stopped.
type Checker struct {
	// SampleInterval is the time between two samples of a target. The default is 20 ms.
	// SampleTimeout is how long one sample may take. The default is 200 ms.
	SampleInterval, SampleTimeout time.Duration
	// AllowedOverlap is how long a replaced primary may stay writable beside a newer one. The
	// ledger shows whether the replaced primary acknowledged anything in that time
	// (ledger.StaleAcks). 0 means that two writable primaries are always a violation.
	AllowedOverlap time.Duration

	mu          sync.Mutex
	intervals   []Interval
	current     map[string]int // index of a target's present interval
	epochs      map[uint64]map[string]bool
	lastAnswers map[string]boottime.Instant
	cancel      context.CancelFunc
	group       sync.WaitGroup
}

// Start watches the targets. It samples each target independently, so a target that hangs does not
// delay the others.
func (c *Checker) Start(targets ...Target) {
	if c.SampleInterval == 0 {
		c.SampleInterval = 20 * time.Millisecond
	}
	if c.SampleTimeout == 0 {
		c.SampleTimeout = 200 * time.Millisecond
	}
	c.current, c.epochs = make(map[string]int), make(map[uint64]map[string]bool)
	c.lastAnswers = make(map[string]boottime.Instant)
	ctx, cancel := context.WithCancel(context.Background())
	c.cancel = cancel
	for _, target := range targets {
		c.group.Go(func() { c.watchTarget(ctx, target) })
		if target.Epoch != nil {
			c.group.Go(func() { c.watchEpoch(ctx, target) })
		}
	}
}

// Stop ends the watch. It may be called more than once.
func (c *Checker) Stop() {
	c.cancel()
	c.group.Wait()
}

// Violations returns a sentence for each violation that was seen so far. It returns none if all is
// well.
func (c *Checker) Violations() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	found := findViolations(c.intervals, c.AllowedOverlap)
	for epoch, nodes := range c.epochs {
		if len(nodes) > 1 {
			found = append(found, sharedEpoch(epoch, nodes))
		}
	}
	return found
}

// LongestOverlap returns the longest time that two servers were certainly writable at the same
// time.
func (c *Checker) LongestOverlap() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return longestOverlap(c.intervals)
}

// Intervals returns the times at which servers were writable, sorted by their beginning.
func (c *Checker) Intervals() []Interval {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.intervals)
}

// LastAnswer returns when a target last answered a sample. It is 0 if the target never answered.
func (c *Checker) LastAnswer(name string) boottime.Instant {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastAnswers[name]
}

// LastWritable returns the latest instant at which a target was certainly writable. It is 0 if the
// target was never writable.
func (c *Checker) LastWritable(name string) boottime.Instant {
	c.mu.Lock()
	defer c.mu.Unlock()
	var last boottime.Instant
	for _, interval := range c.intervals {
		if interval.Node == name {
			last = max(last, interval.Last.Asked)
		}
	}
	return last
}

// addSample records a sample.
func (c *Checker) addSample(name string, s sample) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastAnswers[name] = s.window.Answered
	if !s.writable {
		delete(c.current, name)
		return
	}
	if i, ok := c.current[name]; ok && c.intervals[i].containsSample(s) {
		c.intervals[i].Last = s.window
		c.intervals[i].Samples++
		return
	}
	c.current[name] = len(c.intervals)
	c.intervals = append(c.intervals, Interval{
		Node: name, Incarnation: s.incarnation, Timeline: s.timeline, First: s.window, Last: s.window, Samples: 1,
	})
}

func (c *Checker) addEpoch(name string, epoch uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.epochs[epoch] == nil {
		c.epochs[epoch] = make(map[string]bool)
	}
	c.epochs[epoch][name] = true
}

func sharedEpoch(epoch uint64, nodes map[string]bool) string {
	names := make([]string, 0, len(nodes))
	for name := range nodes {
		names = append(names, name)
	}
	slices.Sort(names)
	return "two primaries in epoch " + formatEpoch(epoch) + ": " + strings.Join(names, ", ")
}
