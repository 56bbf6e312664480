// SPDX-License-Identifier: Apache-2.0

package watchdog

import (
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// driver is the device as the goroutine of Watchdog uses it. A call may take as long as the kernel
// wants.
type driver struct {
	Config
	// excluded is why the device is not used until the supervisor is restarted. problem is why the
	// device cannot be used now.
	excluded, problem string
	// failedAt is when the device could not be armed. For a while it is not tried again.
	failedAt cluster.Instant
	// warning is what an operator should know about a device that is used.
	warning string

	// former is a device that an earlier process with another configuration left armed, and that
	// must be stopped. It is nil if there is none.
	former *driver

	// file is open while the device runs. armed says that the device also has its timeout.
	file  File
	armed bool
	// hasOldTimeout says that an armed device still has an earlier timeout.
	hasOldTimeout bool
	options       uint32
	identity      string
	nowayout      bool
	// timeout is the timeout that the device uses. resetsAt is when the device resets the host
	// unless it is fed; 0 if that is not known.
	timeout  time.Duration
	resetsAt cluster.Instant
	// lastReset is the cause of the last restart of the host, as far as the device knows it.
	lastReset string
	// fed is the deadline for which the device was last fed. skippedDeadline is the last deadline
	// for which the device was not fed because the renewal took too long. idleFedAt is when a
	// device that cannot be stopped was last fed without a deadline.
	fed, skippedDeadline, idleFedAt cluster.Instant
	// feedFailed says that the problem is about feeding. The next success ends the problem.
	feedFailed bool
}

// retryAfter is the pause after a device could not be armed. Other members may lead in the
// meantime.
const retryAfter = 60 * cluster.Second

// idleFeedInterval is how often a device that cannot be stopped is fed while PostgreSQL is not
// writable here.
const idleFeedInterval = cluster.Second

func (d *driver) isUsable() bool { return d.excluded == "" && d.problem == "" }

func (d *driver) statusMessage() string {
	switch {
	case d.excluded != "":
		return d.excluded
	case d.problem != "":
		return d.problem
	case d.file != nil:
		return d.warning
	}
	return ""
}

// applyDeadline does what core.WatchdogUntil asks for. A later deadline than the last one arms or
// feeds the device. The same deadline does nothing.
func (d *driver) applyDeadline(until cluster.Instant) {
	defer d.stopFormerDevice(until)
	if core.IsWatchdogDeadline(until) {
		d.fed = min(d.fed, until) // this leadership ends earlier; the next renewal must still count as later
	}
	switch {
	case d.Mode == Off || d.excluded != "" && d.file == nil:
	case until == core.StopWatchdog:
		d.stopOrFeed()
	case until == core.StarveWatchdog:
	case d.hasOldTimeout && d.resetsBefore(d.Timeout, until):
		d.armDevice(until)
	case until <= d.fed:
	case !d.resetsBefore(d.nextTimeout(), until):
		d.skipFeeding(until)
	case d.armed:
		d.feedUntil(until)
	case d.problem == "":
		d.armDevice(until)
	}
}

// resetsBefore reports whether a device that is fed now would reset the host before the deadline.
func (d *driver) resetsBefore(timeout time.Duration, until cluster.Instant) bool {
	return d.Now().Add(cluster.Span(timeout)) <= until
}

// nextTimeout returns the timeout that starts when the device is fed.
func (d *driver) nextTimeout() time.Duration {
	if d.hasOldTimeout {
		return d.timeout
	}
	return d.Timeout
}

// skipFeeding records that the device is not fed for this deadline. If the device were fed now, it
// would reset the host only after another member may lead.
func (d *driver) skipFeeding(until cluster.Instant) {
	if until == d.skippedDeadline {
		return
	}
	d.skippedDeadline = until
	d.Log.Warn("leadership renewed too late to feed the watchdog",
		"left", time.Duration(until.Sub(d.Now())), "timeout", d.nextTimeout())
}

// feedUntil restarts the timeout of the device.
func (d *driver) feedUntil(until cluster.Instant) {
	if d.sendKeepalive() {
		d.fed = until
	}
}

// sendKeepalive feeds the device in the way that its driver supports. It reports whether that
// worked.
func (d *driver) sendKeepalive() bool {
	var err error
	fires := d.Now().Add(cluster.Span(d.timeout))
	if d.options&unix.WDIOF_KEEPALIVEPING != 0 {
		err = d.file.Keepalive()
	} else {
		_, err = d.file.Write([]byte{0})
	}
	if err != nil {
		d.recordFailure("not fed", err)
		d.feedFailed = true
		return false
	}
	d.resetsAt = fires
	if d.feedFailed {
		d.problem, d.feedFailed = "", false
	}
	return true
}

// stopOrFeed stops the device. A device that cannot be stopped is fed instead, because a host
// without a primary must not be reset.
func (d *driver) stopOrFeed() {
	d.fed, d.skippedDeadline = 0, 0
	switch {
	case d.file == nil:
	case !d.nowayout:
		d.stopDevice()
	case d.Now().Sub(d.idleFedAt) >= idleFeedInterval:
		d.idleFedAt = d.Now()
		d.sendKeepalive()
	}
}

// stopDevice closes the device so that it does not reset the host.
func (d *driver) stopDevice() {
	if d.options&unix.WDIOF_MAGICCLOSE != 0 {
		if _, err := d.file.Write([]byte("V")); err != nil {
			d.recordFailure("not stopped", err)
			d.nowayout = true // from now on it is fed instead
			return
		}
	}
	err := d.file.Close()
	d.file, d.armed, d.hasOldTimeout, d.warning, d.timeout, d.resetsAt = nil, false, false, "", 0, 0
	if err != nil {
		d.recordFailure("not stopped", err)
		return
	}
	if d.readAttribute("state") == "active" {
		d.problem = d.Device + ": the watchdog still runs after the supervisor closed it, and will reset this host"
		d.failedAt = d.Now()
		d.Log.Error("watchdog not stopped", "device", d.Device)
		return
	}
	d.removeRecord()
	d.Log.Info("watchdog disarmed", "device", d.Device)
}

// logLeftArmed logs what happens to a running device when the supervisor ends. The kernel closes
// the device when the process has ended.
func (d *driver) logLeftArmed() {
	if d.file != nil {
		d.Log.Warn("watchdog left armed", "device", d.Device, "resets_within", d.Timeout)
	}
}

// recordFailure records that something did not work, and logs it if that is new.
func (d *driver) recordFailure(what string, err error) {
	text := d.Device + ": " + what + ": " + explainError(err)
	if text != d.problem {
		d.Log.Error("watchdog failed", "device", d.Device, "problem", what, "error", err)
	}
	d.problem, d.failedAt = text, d.Now()
}
