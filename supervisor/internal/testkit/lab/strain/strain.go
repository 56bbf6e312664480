// SPDX-License-Identifier: Apache-2.0

// Package strain measures how slow the machine is while tests run on it. A test can then adapt its
// time limits to the speed of the machine.
//
// A failover is a chain of steps that wait for a processor: processes wake up, start and end. The
// package measures such a step, the start of a small program, again and again. If the step takes
// three times as long as on a quiet machine, a failover may take three times as long, too.
package strain

import (
	"context"
	"os/exec"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

const (
	// quietDuration is how long the start of a small program takes on a slow machine that is quiet.
	quietDuration = 4 * time.Millisecond
	// measureInterval is the time between two measurements.
	measureInterval = 250 * time.Millisecond
	// slowestCount is the number of measurements in the slowest two seconds.
	slowestCount = 8
)

// measurement is one start of the small program.
type measurement struct {
	ended boottime.Instant
	took  time.Duration
}

// Gauge measures until its context ends. Several goroutines may call its methods.
type Gauge struct {
	mu           sync.Mutex
	measurements []measurement
	// running is when the present measurement began. It is 0 between two measurements.
	running boottime.Instant
}

// Start returns a Gauge that measures in the background until the context ends.
func Start(ctx context.Context) *Gauge {
	g := &Gauge{}
	go g.run(ctx)
	return g
}

func (g *Gauge) run(ctx context.Context) {
	ticker := time.NewTicker(measureInterval)
	defer ticker.Stop()
	for {
		began := boottime.Now()
		g.beginMeasurement(began)
		if exec.CommandContext(ctx, "true").Run() == nil {
			g.addMeasurement(measurement{boottime.Now(), boottime.Now().Sub(began)})
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

func (g *Gauge) beginMeasurement(now boottime.Instant) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running = now
}

func (g *Gauge) addMeasurement(m measurement) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running = 0
	g.measurements = append(g.measurements, m)
}

// StretchLimit multiplies a time limit, which is right for a quiet machine, by the slowdown in the
// slowest two seconds since an instant. A failover takes about as long, and its moment counts, not
// the average of a long test. The result is never shorter than the limit.
func (g *Gauge) StretchLimit(limit time.Duration, mark boottime.Instant) time.Duration {
	took, slowest := g.measuredSince(mark), time.Duration(0)
	for i := range max(1, len(took)-slowestCount+1) {
		slowest = max(slowest, average(took[i:min(i+slowestCount, len(took))]))
	}
	return stretch(limit, slowest)
}

// StretchTimeout multiplies the timeout of a client by the average slowdown of the machine so far.
// The result is never shorter than the timeout.
func (g *Gauge) StretchTimeout(timeout time.Duration) time.Duration {
	return stretch(timeout, average(g.measuredSince(0)))
}

// measuredSince returns how long the measurements since an instant took, the last one first. A
// measurement that has not ended counts if it already takes longer than on a quiet machine, because
// a test may ask at the end of a standstill.
func (g *Gauge) measuredSince(mark boottime.Instant) []time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	var took []time.Duration
	if now := boottime.Now().Sub(g.running); g.running != 0 && now > quietDuration {
		took = append(took, now)
	}
	for i := len(g.measurements) - 1; i >= 0 && g.measurements[i].ended >= mark; i-- {
		took = append(took, g.measurements[i].took)
	}
	return took
}

func stretch(d, took time.Duration) time.Duration {
	return time.Duration(float64(d) * max(1, float64(took)/float64(quietDuration)))
}

func average(all []time.Duration) time.Duration {
	var sum time.Duration
	for _, d := range all {
		sum += d
	}
	return sum / time.Duration(max(1, len(all)))
}
