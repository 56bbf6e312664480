// SPDX-License-Identifier: Apache-2.0

package watchdog

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// set changes the timeout of the driver, for a ttl that is 5 s longer.
func (b *bench) set(timeout time.Duration) {
	b.setTimes(times{timeout: timeout, renewEvery: (timeout + 5*time.Second) / 4})
}

// Ensure an armed device gets a shorter timeout at once.
func TestShorterTimeoutAtOnce(t *testing.T) {
	b := newBench(t, Required, nil)
	b.startDriver()
	b.renewed()
	b.expect(t, "elected", arming)
	until := b.fed
	b.set(10 * time.Second)
	b.expect(t, "before the next tick", "")
	b.now = b.now.Add(sec)
	b.applyDeadline(until)
	b.expect(t, "not renewed", "support, set 10, get, feed")
	b.applyDeadline(until)
	b.applyDeadline(b.now.Add(15 * sec)) // a shorter leadership ends before the earlier deadline
	b.expect(t, "no later deadline", "")
	b.now = b.now.Add(sec)
	b.applyDeadline(b.now.Add(15 * sec))
	b.expect(t, "renewed", "feed")
	b.is(t, true, true, "")
}

// Ensure an armed device gets a longer timeout only when it would still reset the host before the
// deadline. Until then it is fed with the old timeout.
func TestLongerTimeoutWaits(t *testing.T) {
	b := newBench(t, Required, nil)
	b.startDriver()
	b.renewed()
	b.expect(t, "elected", arming)
	b.set(50 * time.Second)
	b.applyDeadline(b.fed)
	b.expect(t, "not renewed", "")
	b.now = b.now.Add(sec)
	b.applyDeadline(b.now.Add(40 * sec))
	b.expect(t, "renewed for too little", "feed")
	b.now = b.now.Add(sec)
	b.applyDeadline(b.now.Add(55 * sec))
	b.expect(t, "renewed", "support, set 50, get, feed")
	if b.timeout != 50*time.Second || b.resetsAt != b.now.Add(50*sec) {
		t.Errorf("timeout %s, fires %d", b.timeout, b.resetsAt)
	}
}

// Ensure setting the same timeout again has no effect. Ensure a timeout that was set while the
// device was not armed is used when it is armed.
func TestUnarmedIsRetimed(t *testing.T) {
	b := newBench(t, Required, nil)
	b.startDriver()
	b.set(20 * time.Second)
	b.renewed()
	b.expect(t, "elected", "open, support, set 20, get, feed")
	b.set(20 * time.Second)
	b.applyDeadline(b.fed)
	b.expect(t, "the same", "")
}

// Ensure a device that refuses the new timeout is stopped and no longer counts as usable.
func TestRetimeRefused(t *testing.T) {
	b := newBench(t, Required, func(k *fakeKernel) { k.least = 20 })
	b.startDriver()
	b.renewed()
	b.expect(t, "elected", arming)
	b.set(10 * time.Second)
	b.applyDeadline(b.fed)
	b.expect(t, "clamped", `support, set 10, get, write "V", close`)
	b.is(t, false, false, "made it 20 s")
}

// Ensure mode automatic stops using the device while ttl is too short for a watchdog, and uses the
// device again afterwards.
func TestTooShortForAWhile(t *testing.T) {
	b := newBench(t, Automatic, nil)
	b.startDriver()
	b.renewed()
	b.expect(t, "elected", arming)
	b.setTimes(times{timeout: 500 * time.Millisecond, renewEvery: time.Second})
	b.applyDeadline(core.StarveWatchdog)
	b.expect(t, "no leadership is in force", "")
	b.applyDeadline(b.now.Add(3 * sec))
	b.expect(t, "in force", `write "V", close`)
	b.is(t, false, false, tooShort)
	b.set(25 * time.Second)
	b.renewed()
	b.expect(t, "long again", arming)
	b.is(t, true, true, "")
}

// Ensure an armed device never resets the host after the latest deadline, in whatever order
// deadlines and timeouts are set.
func TestRetimedInTime(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		b := newBench(t, rapid.SampledFrom([]Mode{Automatic, Required}).Draw(rt, "mode"), nil)
		b.startDriver()
		var latest, fires cluster.Instant
		for range rapid.IntRange(1, 40).Draw(rt, "steps") {
			b.now = b.now.Add(cluster.Span(rapid.IntRange(0, 5_000).Draw(rt, "ms")) * cluster.Millisecond)
			if rapid.Bool().Draw(rt, "retime") {
				b.set(time.Duration(rapid.IntRange(1, 60).Draw(rt, "timeout")) * time.Second)
				continue
			}
			until := b.now.Add(cluster.Span(rapid.IntRange(1, 70).Draw(rt, "left")) * sec)
			latest = max(latest, until)
			b.applyDeadline(until)
			if calls := b.kernel.take(); calls != "" {
				fires = b.now.Add(cluster.Span(b.kernel.timeout) * sec)
			}
			if b.kernel.running && fires > latest {
				rt.Fatalf("fires at %d, past %d", fires, latest)
			}
		}
	})
}
