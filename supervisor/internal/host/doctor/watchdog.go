// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"errors"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/watchdog"
)

// watchdogCheck checks the watchdog device without opening it, because opening the device would arm
// it.
type watchdogCheck struct {
	*Doctor
	device uint64
	// fail reports a problem that prevents the use of the device. It is an error only if the
	// configuration requires the watchdog, else a warning.
	fail func(id, change, found string, args ...any)
}

func (d *Doctor) checkWatchdog(ctx context.Context, r *report) {
	c := d.Config.Watchdog
	if c.Mode == config.WatchdogOff {
		r.note("watchdog.mode", "docs/watchdog.md explains why a watchdog is useful, and how to set it up", "no watchdog is used")
		return
	}
	g := &watchdogCheck{Doctor: d, fail: r.fail}
	if c.Mode == config.WatchdogAutomatic {
		g.fail = r.warn
	}
	if !g.isUsable() {
		return
	}
	r.ok("watchdog.device", "%s: %s, timeout %s", c.Device, g.readAttribute("identity"), c.Timeout)
	g.reportArmed(r)
	g.checkTimeout()
	g.checkOtherUsers(ctx)
	if g.readAttribute("nowayout") == "1" {
		r.note("watchdog.nowayout", "",
			"%s cannot be stopped (nowayout). It resets the host %s after the supervisor has ended", c.Device, c.Timeout)
	}
	if strings.Contains(g.readAttribute("identity"), "Software Watchdog") {
		r.note(
			"watchdog.softdog",
			"if the hardware has a watchdog, load its driver",
			"%s is softdog, a timer of the kernel. It resets the host if the supervisor hangs, but not if the "+
				"kernel hangs",
			c.Device,
		)
	}
	if cause := watchdog.LastReset(g.readAttribute("bootstatus")); cause != "" {
		r.note("watchdog.last_reset", "look at the journal of the previous boot: journalctl -b -1 -e",
			"the watchdog's driver reports what reset this host before the last boot: %s", cause)
	}
}

// reportArmed reports what a running supervisor does with the device.
func (g *watchdogCheck) reportArmed(r *report) {
	s := g.status()
	switch {
	case s == nil:
	case s.Self.Watchdog.Armed:
		w := s.Self.Watchdog
		r.ok("watchdog.armed", "armed, resets this host in %.1f s if the supervisor does not renew the leadership; timeout %.0f s",
			w.SecondsLeft, w.TimeoutSeconds)
	default:
		r.ok("watchdog.armed", "not armed, because PostgreSQL on this host accepts no writes, or because the cluster is paused")
	}
}

func (g *watchdogCheck) readAttribute(name string) string {
	text, err := g.kernel.Attribute(g.device, name)
	if err != nil {
		return ""
	}
	return text
}

// isUsable reports whether there is a device that this user may open. It also reports the reason if
// there is none.
func (g *watchdogCheck) isUsable() bool {
	const id = "watchdog.device"
	path := g.Config.Watchdog.Device
	character, device, err := g.kernel.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		g.fail(id, "load the driver's module (modprobe), or set watchdog.device", "there is no %s", path)
	case err != nil:
		g.fail(id, "", "%s: %v", path, err)
	case !character:
		g.fail(id, "remove this file (Debian's package watchdog creates it), and load the driver's module",
			"%s is an ordinary file, not a device", path)
	default:
		if err := g.kernel.Writable(path); err != nil {
			g.fail(
				id,
				"give PostgreSQL's user access to it with the udev rule in /usr/lib/udev/rules.d/70-pgvigil-watchdog.rules",
				"%s cannot be written: %v",
				path,
				err,
			)
			return false
		}
	}
	g.device = device
	return err == nil && character
}

// checkTimeout checks whether the driver supports the configured timeout.
func (g *watchdogCheck) checkTimeout() {
	timeout := int(g.Config.Watchdog.Timeout / time.Second)
	least, _ := strconv.Atoi(g.readAttribute("min_timeout"))
	most, _ := strconv.Atoi(g.readAttribute("max_timeout"))
	switch {
	case timeout < 1 || timeout < least:
		g.fail("watchdog.timeout", "set a longer ttl, or a shorter watchdog.safety_margin",
			"the timeout is ttl less safety_margin, which is %d s, but the device needs at least %d s", timeout, max(1, least))
	case most > 0 && timeout > most:
		g.fail("watchdog.timeout", "set a shorter ttl, or a longer watchdog.safety_margin",
			"the timeout is ttl less safety_margin, which is %d s, but the device allows at most %d s", timeout, most)
	}
}

// checkOtherUsers checks whether another process uses the device, or is going to use it.
func (g *watchdogCheck) checkOtherUsers(ctx context.Context) {
	s := g.status()
	armed := s != nil && s.Self.Watchdog.Armed
	if usec := systemdProperty(ctx, "RuntimeWatchdogUSec"); usec != "" && usec != "0" && usec != "infinity" {
		g.fail(
			"watchdog.systemd",
			"set RuntimeWatchdogSec=off in /etc/systemd/system.conf and run systemctl daemon-reexec, or give "+
				"systemd another WatchdogDevice",
			"systemd uses a watchdog too (RuntimeWatchdogSec=%s), but only one process can open a device",
			usec,
		)
	} else if !armed && g.readAttribute("state") == "active" {
		g.fail("watchdog.open", "find this process with fuser "+g.Config.Watchdog.Device+", and stop it",
			"%s is running, but the supervisor did not arm it: another process has it open, or left it running",
			g.Config.Watchdog.Device)
	}
}
