// SPDX-License-Identifier: Apache-2.0

package watchdog

import (
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// recheckInterval is how often a device that is not armed is checked.
const recheckInterval = 5 * time.Second

// run is the goroutine that uses the driver.
func (w *Watchdog) run() {
	defer close(w.done)
	look := time.NewTicker(recheckInterval)
	defer look.Stop()
	for {
		var retimed times
		select {
		case until := <-w.deadlines:
			w.applyDeadline(until)
		case retimed = <-w.newTimes:
			w.driver.setTimes(retimed)
		case <-look.C:
			w.driver.recheckDevice()
		case <-w.closing:
			w.finishRequests()
			return
		}
		w.publishState()
		if retimed.applied != nil {
			close(retimed.applied)
		}
	}
}

// finishRequests carries out the last requests and then leaves the device in that state.
func (w *Watchdog) finishRequests() {
	select {
	case until := <-w.deadlines:
		w.applyDeadline(until)
	default:
	}
	w.driver.logLeftArmed()
	w.publishState()
}

func (w *Watchdog) applyDeadline(until cluster.Instant) {
	w.driver.applyDeadline(until)
	w.armingSince.Store(0)
}

// publishState makes the state of the driver visible to the loop, and signals when the state has
// changed. Feeding the device does not count as a change.
func (w *Watchdog) publishState() {
	d := &w.driver
	v := publishedState{d.isUsable(), d.armed, d.statusMessage(), d.timeout, d.resetsAt, d.lastReset}
	old := *w.published.Swap(&v)
	old.resetsAt = v.resetsAt
	if v == old {
		return
	}
	select {
	case w.changed <- struct{}{}:
	default:
	}
}
