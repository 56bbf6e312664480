// SPDX-License-Identifier: Apache-2.0

// Package watchdog controls /dev/watchdog. The device resets the host unless the leadership is
// renewed. So even a frozen kernel does not leave a writable primary behind.
//
// The device is armed before PostgreSQL accepts writes. It is fed once for each renewal and never
// otherwise. It is stopped when PostgreSQL is known not to be writable. After the last renewal,
// four things happen in this order, and each is necessary only if the earlier ones failed: the loop
// kills PostgreSQL, the deadman's kernel timer kills PostgreSQL, the watchdog resets the host, and
// other members may take over. core.Policy describes how these times are kept apart.
//
// # The longest safe timeout
//
// Let s be the instant before a renewal was sent, and w the timeout of the device. The other
// members wait until s + ttl. A device that is fed at t resets the host at t + w. The device is not
// fed if t + w is past the deadline. So the answer to a renewal may take ttl − w, which is the
// safety margin.
//
// One gap is left. The process may freeze between this check and the system call that feeds the
// device, and continue before the device resets the host. The device is then fed up to w late, and
// fires at s + 2w at the latest. If 2w ≤ ttl (a safety_margin of half of ttl), the device alone is
// safe. With a smaller margin, this gap also needs the deadman. The deadline of the deadman is
// absolute, and the deadman fires even if the process is frozen. If the kernel freezes right after
// the process has continued, only quorum durability protects the data.
package watchdog

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Mode says whether the watchdog is used.
type Mode string

// These are the modes of the watchdog.
const (
	// Off uses no device. It only stops a device that an earlier process left armed.
	Off Mode = "off"
	// Automatic uses the device if it can be used when the supervisor starts.
	Automatic Mode = "automatic"
	// Required forbids a member to lead without a usable device.
	Required Mode = "required"
)

// Config is what a Watchdog is made of. All fields are required, except those that mode Off does
// not need.
type Config struct {
	Mode Mode
	// Device is the absolute path of a character device.
	Device string
	// Timeout is the timeout of the device in whole seconds. RenewEvery is the interval between two
	// renewals of the leadership.
	Timeout, RenewEvery time.Duration
	// Record is the path of a file that names the armed device. The file survives the process.
	Record string
	// Now reads CLOCK_BOOTTIME.
	Now func() cluster.Instant
	Log *slog.Logger
	// Kernel is nil for the real one.
	Kernel Kernel
}

// Watchdog implements loop.Watchdog. Only its own goroutine uses the device, because every call of
// a driver may take any time. The loop sends requests to this goroutine and reads the state that it
// published last.
type Watchdog struct {
	Config
	driver driver
	// noDevice says that there is no device.
	noDevice  bool
	deadlines chan cluster.Instant
	newTimes  chan times
	changed   chan struct{}
	closing   chan struct{}
	done      chan struct{}

	published atomic.Pointer[publishedState]
	// planned is the timeout that the device should have.
	planned atomic.Int64
	// armingSince is when the goroutine began to arm the device. It is 0 while the goroutine does
	// something else.
	armingSince atomic.Int64
}

// publishedState is the state that the goroutine publishes.
type publishedState struct {
	// usable says that the device is used or could be used. In mode Automatic a device that is not
	// usable is never used later.
	usable, armed bool
	message       string
	timeout       time.Duration
	resetsAt      cluster.Instant
	lastReset     string
}

// armTimeout is how long arming a device may take before the device counts as not usable.
const armTimeout = 5 * cluster.Second

// closeTimeout is how long Close waits for a driver.
const closeTimeout = 3 * time.Second

// New returns a watchdog that has not checked the device yet.
func New(c Config) *Watchdog {
	if c.Kernel == nil {
		c.Kernel = Linux{}
	}
	w := &Watchdog{
		Config: c, deadlines: make(chan cluster.Instant, 1), newTimes: make(chan times, 1),
		changed: make(chan struct{}, 1),
		closing: make(chan struct{}), done: make(chan struct{}),
	}
	w.driver = driver{Config: c}
	w.planned.Store(int64(c.Timeout))
	w.published.Store(&publishedState{})
	return w
}

// Start checks the device once, without arming it. After that SetDeadline may be called. Start is
// called once.
func (w *Watchdog) Start() {
	if w.Mode == Off {
		w.driver.openFormerDevice()
		w.noDevice = w.driver.former == nil
	} else {
		w.driver.startDriver()
		w.publishState()
	}
	if !w.noDevice {
		go w.run()
	}
}

// Close carries out the last call of SetDeadline and ends. A device that is armed then stays armed:
// it resets the host unless the next process feeds it in time.
func (w *Watchdog) Close() {
	if w.noDevice {
		return
	}
	close(w.closing)
	patience := time.NewTimer(closeTimeout)
	defer patience.Stop()
	select {
	case <-w.done:
	case <-patience.C:
		w.Log.Warn("watchdog device does not answer", "device", w.Device)
	}
}

// ReservedTimeout returns the timeout that core.Policy must allow for, or 0 if no device is used.
// Start and Retime determine it.
func (w *Watchdog) ReservedTimeout() cluster.Span {
	if w.Mode == Required || w.Mode == Automatic && w.published.Load().usable {
		return cluster.Span(w.planned.Load())
	}
	return 0
}

// SetDeadline sets the deadline that core.WatchdogUntil has calculated, and returns immediately.
// Only one goroutine may call it.
func (w *Watchdog) SetDeadline(until cluster.Instant) {
	if w.noDevice {
		return
	}
	if core.IsWatchdogDeadline(until) && !w.published.Load().armed {
		w.armingSince.CompareAndSwap(0, int64(w.Now()))
	}
	select {
	case <-w.deadlines: // drop the earlier deadline if the goroutine has not read it yet
	default:
	}
	w.deadlines <- until
}

// Ready reports whether this member may lead as far as the watchdog is concerned. It returns false
// only in mode Required, if there is no usable device.
func (w *Watchdog) Ready() bool { return w.Mode != Required || w.isUsable() }

// Pending reports whether the device is usable and not armed yet.
func (w *Watchdog) Pending() bool { return w.Mode != Off && w.isUsable() && !w.published.Load().armed }

func (w *Watchdog) isUsable() bool { return w.published.Load().usable && !w.isStuck() }

// isStuck reports whether the driver has been arming the device for too long.
func (w *Watchdog) isStuck() bool {
	asked := cluster.Instant(w.armingSince.Load())
	return asked != 0 && w.Now().Sub(asked) >= armTimeout
}

// Changed receives a value when Ready, Pending or Status has changed.
func (w *Watchdog) Changed() <-chan struct{} { return w.changed }

// Status returns the state of the device.
func (w *Watchdog) Status() status.Watchdog {
	v := w.published.Load()
	s := status.Watchdog{
		Mode: string(w.Mode), Armed: v.armed, Failed: !w.Ready(), Message: v.message,
		Timeout: v.timeout, Fires: v.resetsAt, LastReset: v.lastReset,
	}
	if w.Mode != Off && w.isStuck() {
		s.Message = fmt.Sprintf("%s does not answer", w.Device)
	}
	return s
}
