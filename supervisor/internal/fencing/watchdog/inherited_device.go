// SPDX-License-Identifier: Apache-2.0

package watchdog

import (
	"os"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// writeRecord writes the name of the device that is about to be armed into a file, for the next
// process.
func (d *driver) writeRecord() {
	if err := os.WriteFile(d.Record, []byte(d.Device), 0o600); err != nil {
		d.Log.Warn("watchdog device not recorded", "device", d.Device, "error", err)
	}
}

// removeRecord removes the file that names the armed device.
func (d *driver) removeRecord() {
	if d.recordedDevice() == d.Device {
		_ = os.Remove(d.Record) // the next process ignores the record if the device does not run
	}
}

// recordedDevice returns the device that was armed last. It is empty if that device was stopped.
func (d *driver) recordedDevice() string {
	text, _ := os.ReadFile(d.Record)
	return string(text)
}

// openFormerDevice opens a device that an earlier process left armed and that nobody would feed any
// more. This happens when the configuration now names another device or none, or has a ttl that is
// too short for a watchdog.
func (d *driver) openFormerDevice() {
	old := &driver{Config: d.Config}
	old.Device = d.recordedDevice()
	if old.Device == "" || old.Device == d.Device && d.file != nil || old.readAttribute("state") != "active" {
		return
	}
	file, err := d.Kernel.Open(old.Device)
	if err != nil { // the device is the configured one under another name, or another program uses it now
		d.Log.Warn("watchdog of an earlier supervisor not taken over", "device", old.Device, "error", err)
		return
	}
	old.file = file
	if err := old.readProperties(); err != nil {
		old.closeUnusable(err)
		return
	}
	d.former = old
}

// stopFormerDevice stops the device of the earlier process as soon as that device is no longer
// needed. This is the case if PostgreSQL is not writable, if the new device is armed, or if the
// leadership is in force and needs no watchdog. If PostgreSQL may be writable without a leadership,
// the device is not stopped, so that it resets the host.
func (d *driver) stopFormerDevice(until cluster.Instant) {
	without := until > d.Now() && (d.Mode == Off || !d.isUsable())
	if d.former != nil && (until == core.StopWatchdog || d.armed || without) {
		d.former.stopDevice()
		d.former = nil
	}
}
