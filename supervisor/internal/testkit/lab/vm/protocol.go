// SPDX-License-Identifier: Apache-2.0

package vm

import "time"

// This machine and the guest must agree on these names.
const (
	// PortName is the serial port over which the guest receives commands.
	PortName = "pgvigil.orders"
	// RootTag and ShareTag name the file systems that this machine offers to the guest.
	RootTag  = "root"
	ShareTag = "share"
	// PlanFile is the path of the Plan in the guest's initial file system.
	PlanFile = "/plan.json"
	// SystemShare is the directory where a guest with a System finds Config.Share.
	SystemShare = "/mnt"
)

// Plan tells the guest's first process how to set up the machine.
type Plan struct {
	Name, Address string
	// Modules are the paths of kernel modules, in an order in which they can be loaded. Later are
	// those that Machine.LoadModules loads.
	Modules, Later []string
	// Systemd says that the root file system contains a systemd, which must become the first
	// process.
	Systemd  bool
	Share    string
	Private  []string
	Warm     []string
	UID, GID int
}

// Program is a process to start in the guest. Its output is appended to Log.
type Program struct {
	Path     string
	Args     []string
	Env      []string
	Dir, Log string
	UID, GID int
}

// Signal is a signal for one process. If Program is not empty, the signal is for all processes that
// run a program of that base name.
type Signal struct {
	PID     int
	Program string
	Number  int
}

// Clocks are the readings of the guest's clocks.
type Clocks struct {
	// Wall is CLOCK_REALTIME.
	Wall time.Time
	// Uptime is CLOCK_BOOTTIME.
	Uptime time.Duration
}

// None is the argument or the answer of a command that has none.
type None struct{}
