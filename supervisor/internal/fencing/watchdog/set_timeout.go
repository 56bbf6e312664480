// SPDX-License-Identifier: Apache-2.0

package watchdog

import (
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// times contains the settings that can change while the supervisor runs.
type times struct {
	timeout, renewEvery time.Duration
	applied             chan struct{}
}

// Retime changes the timeout of the device. An armed device gets the new timeout as soon as the new
// timeout ends before the present deadline. Like ReservedTimeout, Retime returns the timeout that
// core.Policy must allow for. A device that does not accept the new timeout is stopped and not
// used.
func (w *Watchdog) Retime(timeout, renewEvery time.Duration) cluster.Span {
	w.planned.Store(int64(timeout))
	if w.noDevice {
		return 0
	}
	t := times{timeout, renewEvery, make(chan struct{})}
	patience := time.NewTimer(closeTimeout)
	defer patience.Stop()
	select {
	case <-w.newTimes: // drop the earlier times if the goroutine has not read them yet
	default:
	}
	w.newTimes <- t
	select {
	case <-t.applied:
	case <-w.done:
	case <-patience.C:
		w.Log.Warn("watchdog device does not answer, the timeout is set later", "device", w.Device)
	}
	return w.ReservedTimeout()
}

// setTimes stores the new times. An armed device gets its new timeout with a later call of
// applyDeadline, when the timeout is short enough for the deadline.
func (d *driver) setTimes(t times) {
	d.Timeout, d.RenewEvery = t.timeout, t.renewEvery
	switch short := d.whyTooShort(); {
	case d.Mode == Off:
	case short != "" && d.excluded == "":
		d.excluded = short
		d.retireDevice()
	case short == "" && d.excluded == tooShort:
		d.excluded = ""
		d.checkFirstTime()
	default:
		d.hasOldTimeout = d.armed && d.timeout != d.Timeout
	}
}

// retireDevice makes an armed device the former device. stopFormerDevice stops it when it is not
// needed any more.
func (d *driver) retireDevice() {
	if d.file != nil {
		old := *d
		d.former, d.file, d.armed, d.hasOldTimeout, d.fed = &old, nil, false, false, 0
	}
}
