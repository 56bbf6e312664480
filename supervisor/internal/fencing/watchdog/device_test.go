// SPDX-License-Identifier: Apache-2.0

package watchdog

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

const arming = "open, support, set 25, get, feed"

// Ensure the driver examines the device without opening it, arms it, feeds it once for each
// renewal, and stops it, in this order.
func TestLifeOfDevice(t *testing.T) {
	b := newBench(t, Required, nil)
	b.startDriver()
	b.expect(t, "looked at", "")
	b.is(t, true, false, "")
	b.applyDeadline(core.StopWatchdog)
	b.applyDeadline(core.StarveWatchdog)
	b.expect(t, "nothing to guard", "")

	b.renewed()
	b.expect(t, "elected", arming)
	b.is(t, true, true, "")
	until := b.now.Add(30 * sec)
	for range 20 {
		b.now = b.now.Add(sec)
		b.applyDeadline(until)
	}
	b.expect(t, "not renewed", "")
	b.renewed()
	b.expect(t, "renewed", "feed")
	b.applyDeadline(b.fed - 1)
	b.applyDeadline(core.StarveWatchdog)
	b.expect(t, "deposed and still writable", "")
	b.is(t, true, true, "")
	b.applyDeadline(core.StopWatchdog)
	b.applyDeadline(core.StopWatchdog)
	b.expect(t, "down", `write "V", close`)
	b.is(t, true, false, "")
	if b.kernel.running || strings.Contains(b.log.String(), "renewed too late") {
		t.Errorf(
			"the device still runs (%v), or a deposed leader was told of a late renewal:\n%s",
			b.kernel.running,
			b.log.String(),
		)
	}
	b.renewed()
	b.expect(t, "elected again", arming)
}

// Ensure the device is not fed if its timeout would then end after the leadership.
func TestLateRenewal(t *testing.T) {
	b := newBench(t, Required, nil)
	b.startDriver()
	b.applyDeadline(b.now.Add(25*sec - 1))
	b.expect(t, "late from the start", "")
	b.applyDeadline(b.now.Add(25 * sec))
	b.expect(t, "just in time", arming)
	b.now = b.now.Add(sec)
	b.applyDeadline(b.now.Add(25*sec - 1))
	b.applyDeadline(b.now.Add(25*sec - 1))
	b.expect(t, "late", "")
	if n := strings.Count(b.log.String(), "renewed too late"); n != 2 {
		t.Errorf("said %d times, want once for each renewal", n)
	}
}

// Ensure three rules hold for any sequence of deadlines:
//
//   - The device is fed only after the deadline was postponed.
//   - After feeding, the device resets the host before the deadline.
//   - The device is stopped only if there is no deadline.
func TestFeedingNeedsRenewal(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		b := newBench(t, rapid.SampledFrom([]Mode{Automatic, Required}).Draw(rt, "mode"), nil)
		b.startDriver()
		var best cluster.Instant // the last deadline for which the device was fed, or an earlier one that was set since
		for range rapid.IntRange(1, 40).Draw(rt, "ticks") {
			b.now = b.now.Add(cluster.Span(rapid.IntRange(0, 10_000).Draw(rt, "ms")) * cluster.Millisecond)
			until := rapid.SampledFrom([]cluster.Instant{
				core.StopWatchdog, core.StarveWatchdog, best, b.now.Add(20 * sec),
				b.now.Add(28 * sec), b.now.Add(30 * sec),
			}).Draw(rt, "until")
			b.applyDeadline(until)
			calls := b.kernel.take()
			if core.IsWatchdogDeadline(until) {
				best = min(best, until)
			}
			if fed := strings.Contains(calls, "feed"); fed && (until <= best || b.now.Add(25*sec) > until) {
				rt.Fatalf("fed at %d for %d after %d", b.now, until, best)
			} else if fed {
				best = until
			}
			if strings.Contains(calls, "V") && until != 0 {
				rt.Fatalf("stopped with a deadline of %d", until)
			}
			if until == 0 {
				best = 0
			}
			if b.kernel.running != (best != 0) {
				rt.Fatalf("running %v with a deadline of %d", b.kernel.running, best)
			}
		}
	})
}

// Ensure a device whose driver has no ioctl for feeding is fed by writing.
func TestFedByWriting(t *testing.T) {
	b := newBench(t, Required, func(k *fakeKernel) { k.options &^= unix.WDIOF_KEEPALIVEPING })
	b.startDriver()
	b.renewed()
	b.expect(t, "armed", `open, support, set 25, get, write "\x00"`)
}

// Ensure a failed feeding is reported and repeated, and the report disappears after a success.
func TestFeedingFails(t *testing.T) {
	b := newBench(t, Required, nil)
	b.startDriver()
	b.renewed()
	b.kernel.take()
	b.kernel.petErr = unix.EIO
	b.now = b.now.Add(sec)
	b.renewed()
	b.applyDeadline(b.now.Add(30 * sec))
	b.is(t, false, true, "not fed")
	b.kernel.petErr = nil
	b.applyDeadline(b.now.Add(30 * sec))
	b.expect(t, "tried until it works", "feed, feed, feed")
	b.is(t, true, true, "")
	if n := strings.Count(b.log.String(), "watchdog failed"); n != 1 {
		t.Errorf("logged %d times, want 1", n)
	}
}

// Ensure a device that cannot be stopped is fed while PostgreSQL is not a primary, and is fed only
// by renewals while PostgreSQL is a primary.
func TestNoWayOut(t *testing.T) {
	b := newBench(t, Required, func(k *fakeKernel) { k.nowayout = true })
	b.startDriver()
	b.renewed()
	b.expect(t, "armed", arming)
	b.is(t, true, true, "nowayout")
	b.now = b.now.Add(sec)
	b.applyDeadline(core.StarveWatchdog)
	b.expect(t, "writable and not renewed", "")
	b.applyDeadline(core.StopWatchdog)
	b.applyDeadline(core.StopWatchdog)
	b.expect(t, "down", "feed")
	b.now = b.now.Add(sec)
	b.applyDeadline(core.StopWatchdog)
	b.expect(t, "down a second later", "feed")
	b.renewed()
	b.expect(t, "elected again", "feed")
	b.logLeftArmed()
	if !strings.Contains(b.log.String(), "watchdog left armed") {
		t.Errorf("not announced:\n%s", b.log.String())
	}
}

// Ensure a device is fed and not closed if it refuses the magic character. Ensure a device that
// still runs after it was closed is reported.
func TestNotStopped(t *testing.T) {
	b := newBench(t, Required, func(k *fakeKernel) { k.putErr = unix.EIO })
	b.startDriver()
	b.renewed()
	b.applyDeadline(core.StopWatchdog)
	b.applyDeadline(core.StopWatchdog)
	b.expect(t, "down", arming+`, write "V", feed`)
	b.is(t, false, true, "not stopped")

	b = newBench(t, Required, nil)
	b.startDriver()
	b.renewed()
	b.kernel.nowayout = true // the kernel did not say this when the device was examined
	b.applyDeadline(core.StopWatchdog)
	b.is(t, false, false, "still runs")
}

// Ensure the driver opens a device that an earlier process left running without feeding it. The
// next renewal feeds the device, or the device is stopped.
func TestLeftRunning(t *testing.T) {
	running := func(k *fakeKernel) { k.running = true }
	b := newBench(t, Required, running)
	b.startDriver()
	b.applyDeadline(core.StarveWatchdog)
	b.expect(t, "found", "open, support")
	b.is(t, true, false, "")
	b.renewed()
	b.expect(t, "still leading", "support, set 25, get, feed")

	b = newBench(t, Required, running)
	b.Timeout -= 2 * time.Second // the configuration has changed
	b.startDriver()
	b.renewed()
	b.expect(t, "another margin", "open, support, support, set 23, get, feed")
	if b.timeout != b.Timeout || b.resetsAt != b.now.Add(23*sec) {
		t.Errorf("timeout %s, fires at %d, now %d", b.timeout, b.resetsAt, b.now)
	}

	b = newBench(t, Automatic, running)
	b.startDriver()
	b.applyDeadline(core.StopWatchdog)
	b.expect(t, "not leading", `open, support, write "V", close`)
	if b.kernel.running {
		t.Error("the device still runs")
	}
}
