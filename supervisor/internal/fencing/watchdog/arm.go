// SPDX-License-Identifier: Apache-2.0

package watchdog

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

var (
	errAlarmOnly  = errors.New("the driver says that the device cannot reset the host")
	errNoWatchdog = errors.New("not a watchdog")
)

// armDevice starts the device with the configured timeout and feeds it. A device that does not
// accept the timeout is stopped. If it cannot be stopped, it is fed from then on, but does not
// count as usable.
func (d *driver) armDevice(until cluster.Instant) {
	d.writeRecord()
	if d.file == nil {
		f, err := d.Kernel.Open(d.Device)
		if err != nil {
			d.recordFailure("not opened", err)
			return
		}
		d.file = f
	}
	if err := d.configureDevice(); err != nil {
		d.recordFailure("not armed", err)
		if !d.nowayout {
			d.closeUnusable(err)
			return
		}
	}
	d.armed, d.hasOldTimeout = true, false
	d.Log.Info("watchdog armed", "device", d.Device, "identity", d.identity, "timeout", d.Timeout, "warning", d.warning)
	d.feedUntil(until)
}

// configureDevice reads the properties of the device and sets its timeout. It also updates the
// field warning.
func (d *driver) configureDevice() error {
	if err := d.readProperties(); err != nil {
		return err
	}
	if d.options&unix.WDIOF_ALARMONLY != 0 {
		return errAlarmOnly
	}
	want := int(d.Timeout / time.Second)
	if d.options&unix.WDIOF_SETTIMEOUT != 0 {
		if err := d.file.SetTimeout(want); err != nil {
			return fmt.Errorf("timeout of %d s refused: %w", want, err)
		}
	}
	got, err := d.file.Timeout()
	if err != nil {
		return fmt.Errorf("timeout not told: %w", err)
	}
	d.timeout = time.Duration(got) * time.Second
	d.warning = d.operatorWarning(got, want)
	return d.checkTimeout(got, want)
}

// readProperties asks an open device for its properties.
func (d *driver) readProperties() error {
	options, identity, err := d.file.Support()
	if err != nil {
		return fmt.Errorf("%w: %w", errNoWatchdog, err)
	}
	d.options, d.identity = options, identity
	return nil
}

// checkTimeout returns an error if the device uses another timeout than the configured one. A
// longer timeout is harmless if the watchdog is optional, but guarantees nothing. A shorter timeout
// would reset the host before the supervisor could end PostgreSQL.
func (d *driver) checkTimeout(got, want int) error {
	if got < want || got > want && d.Mode == Required {
		return fmt.Errorf(
			"set to %d s, the driver made it %d s; a safety_margin of ttl less %d s fits it",
			want,
			got,
			got,
		)
	}
	return nil
}

// operatorWarning returns what an operator should know about the device.
func (d *driver) operatorWarning(got, want int) string {
	switch {
	case d.nowayout:
		return fmt.Sprintf(
			"%s cannot be stopped (nowayout): the host is reset %d s after the supervisor ends",
			d.Device,
			got,
		)
	case got > want:
		return fmt.Sprintf(
			"%s is set to %d s instead of %d s: another member may lead before the watchdog resets the host",
			d.Device,
			got,
			want,
		)
	case d.options&unix.WDIOF_MAGICCLOSE == 0:
		return fmt.Sprintf("%s stops when the supervisor dies (no magic close)", d.Device)
	}
	return ""
}

// closeUnusable closes a device that cannot be used. The reported reason does not change, even if
// closing the device fails, too.
func (d *driver) closeUnusable(why error) {
	if errors.Is(why, errNoWatchdog) {
		d.file.Close()
		d.file, d.armed = nil, false
		return
	}
	problem := d.problem
	d.stopDevice()
	d.problem = problem
}

// explainError adds to an error what an operator can do.
func explainError(err error) string {
	switch {
	case errors.Is(err, unix.EBUSY):
		return "another process has it open (systemd, with RuntimeWatchdogSec?)"
	case errors.Is(err, unix.EACCES), errors.Is(err, unix.EPERM):
		return "permission denied (a udev rule can give it to the user who runs pgvigild)"
	case errors.Is(err, unix.ENOENT):
		return "no such device (is the driver's module loaded?)"
	}
	return err.Error()
}
