// SPDX-License-Identifier: Apache-2.0

package watchdog

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// startDriver examines the device for the first time. If the device is running and nobody has it
// open, an earlier process of this supervisor left it running. The driver then opens the device
// without feeding it. The first call of applyDeadline feeds or stops it.
func (d *driver) startDriver() {
	if d.excluded = d.whyTooShort(); d.excluded == "" {
		d.checkFirstTime()
	}
	d.openFormerDevice()
	switch {
	case d.excluded != "":
		d.Log.Info("watchdog not used", "reason", d.excluded)
	case d.problem != "":
		d.Log.Error("watchdog not usable", "reason", d.problem)
	default:
		d.Log.Info("watchdog found", "device", d.Device, "identity", d.readAttribute("identity"),
			"nowayout", d.nowayout)
	}
}

func (d *driver) checkFirstTime() {
	d.problem = d.findProblem()
	if d.problem == "" {
		d.logReset()
		if d.readAttribute("state") == "active" {
			d.openRunningDevice()
		}
	}
	if d.Mode == Automatic {
		d.excluded = d.problem
	}
}

// whyTooShort returns why the configured times do not allow an automatic watchdog. One lost renewal
// must not reset the host, and devices count in whole seconds.
func (d *driver) whyTooShort() string {
	if d.Timeout >= time.Second && (d.Mode == Required || d.Timeout >= 2*d.RenewEvery) {
		return ""
	}
	return tooShort
}

const tooShort = "ttl is too short for a watchdog, which counts whole seconds"

// openRunningDevice opens a device that is running.
func (d *driver) openRunningDevice() {
	f, err := d.Kernel.Open(d.Device)
	if err != nil {
		d.recordFailure("not opened", err)
		return
	}
	d.file = f
	if err := d.readProperties(); err != nil {
		d.recordFailure("not armed", err)
		d.closeUnusable(err)
	}
}

// recheckDevice checks whether a device that is not open could be armed.
func (d *driver) recheckDevice() {
	if d.Mode == Off || d.file != nil || d.excluded != "" ||
		d.problem != "" && d.Now().Sub(d.failedAt) < retryAfter && d.failedAt != 0 {
		return
	}
	d.failedAt = 0
	problem := d.findProblem()
	if problem == "" && d.readAttribute("state") == "active" {
		problem = d.Device + ": " + explainError(unix.EBUSY)
	}
	if problem != d.problem {
		d.Log.Info("watchdog checked", "device", d.Device, "problem", problem)
	}
	d.problem = problem
}

var errNoCharacterDevice = errors.New("not a character device")

// findProblem returns what prevents opening the device. It is empty if the device can be opened. It
// does not arm the device.
func (d *driver) findProblem() string {
	character, _, err := d.Kernel.Stat(d.Device)
	if err == nil && !character {
		err = errNoCharacterDevice // the package "watchdog" of some distributions creates an ordinary file there
	}
	if err == nil {
		err = d.Kernel.Writable(d.Device)
	}
	if err != nil {
		return d.Device + ": " + explainError(err)
	}
	d.nowayout = d.readAttribute("nowayout") == "1"
	return ""
}

// logReset logs, once for each start, that the watchdog has reset the host.
func (d *driver) logReset() {
	if d.lastReset = LastReset(d.readAttribute("bootstatus")); strings.Contains(d.lastReset, ByWatchdog) {
		d.Log.Warn("the watchdog reset this host before the last boot", "device", d.Device)
	}
}

// ByWatchdog is the cause of a reset by the watchdog itself.
const ByWatchdog = "watchdog"

// causes contains the causes of resets by their bits.
var causes = []struct {
	bit  uint64
	name string
}{
	{unix.WDIOF_CARDRESET, ByWatchdog}, {unix.WDIOF_OVERHEAT, "overheating"}, {unix.WDIOF_FANFAULT, "fan failed"},
	{unix.WDIOF_POWERUNDER, "power too low"}, {unix.WDIOF_POWEROVER, "power too high"},
	{unix.WDIOF_EXTERN1, "external relay 1"}, {unix.WDIOF_EXTERN2, "external relay 2"},
}

// LastReset returns the cause of the last restart of the host from a device's attribute
// "bootstatus". It is empty if the device knows none.
func LastReset(bootstatus string) string {
	bits, err := strconv.ParseUint(bootstatus, 0, 32)
	if err != nil {
		return ""
	}
	var found []string
	for _, c := range causes {
		if bits&c.bit != 0 {
			found = append(found, c.name)
		}
	}
	return strings.Join(found, ", ")
}

// readAttribute returns a property of the device. It is empty if the kernel does not know it.
func (d *driver) readAttribute(name string) string {
	_, device, err := d.Kernel.Stat(d.Device)
	if err != nil {
		return ""
	}
	text, err := d.Kernel.Attribute(device, name)
	if err != nil {
		return ""
	}
	return text
}
