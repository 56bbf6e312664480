// SPDX-License-Identifier: Apache-2.0

package watchdog

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// Ensure a path that cannot be a watchdog is never opened. In mode required, the member may then
// not lead. In mode automatic, it leads without a watchdog.
func TestUnsuitableDevice(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fakeKernel)
		part   string
	}{
		"missing":          {func(k *fakeKernel) { k.missing = true }, "no such device"},
		"ordinary file":    {func(k *fakeKernel) { k.ordinary = true }, "not a character device"},
		"no permission":    {func(k *fakeKernel) { k.forbidden = unix.EACCES }, "udev rule"},
		"read-only system": {func(k *fakeKernel) { k.forbidden = unix.EROFS }, "read-only"},
	} {
		for _, m := range []Mode{Automatic, Required} {
			b := newBench(t, m, c.change)
			b.startDriver()
			b.renewed()
			b.expect(t, name, "")
			b.is(t, false, false, c.part)
			*b.kernel = *newFakeKernel()
			b.recheckDevice()
			if m == Required {
				b.is(t, true, false, "")
			} else {
				b.is(t, false, false, c.part)
			}
		}
	}
}

// Ensure a device that does not accept the configured timeout is stopped, and is tried again after
// a pause.
func TestRefusedWhenArmed(t *testing.T) {
	stopped := `, write "V", close`
	for name, c := range map[string]struct {
		change func(*fakeKernel)
		calls  string
		part   string
	}{
		"no watchdog": {func(k *fakeKernel) { k.supportErr = unix.ENOTTY },
			"open, support, close", "not a watchdog"},
		"alarm only": {func(k *fakeKernel) { k.options |= unix.WDIOF_ALARMONLY },
			"open, support" + stopped, "cannot reset"},
		"timeout refused": {func(k *fakeKernel) { k.setErr = unix.EINVAL },
			"open, support, set 25" + stopped, "refused"},
		"timeout not told": {func(k *fakeKernel) { k.getErr = unix.EOPNOTSUPP },
			"open, support, set 25, get" + stopped, "not told"},
		"timeout too short": {func(k *fakeKernel) { k.most = 20 }, "open, support, set 25, get" +
			stopped, "made it 20 s"},
		"fixed and too short": {func(k *fakeKernel) { k.options &^= unix.WDIOF_SETTIMEOUT; k.timeout = 10 },
			"open, support, get" + stopped, "made it 10 s"},
	} {
		for _, m := range []Mode{Automatic, Required} {
			b := newBench(t, m, c.change)
			b.startDriver()
			b.renewed()
			b.expect(t, name, c.calls)
			b.is(t, false, false, c.part)
			*b.kernel = *newFakeKernel()
			for range 59 {
				b.now = b.now.Add(sec)
				b.recheckDevice()
				b.renewed()
			}
			b.expect(t, name+", left alone", "")
			b.now = b.now.Add(sec)
			b.recheckDevice()
			b.renewed()
			b.expect(t, name+", repaired", arming)
			b.is(t, true, true, "")
		}
	}
}

// Ensure a device with a longer timeout than configured is not usable in mode required, and causes
// a warning in mode automatic.
func TestLongerTimeout(t *testing.T) {
	longer := func(k *fakeKernel) { k.least = 60 }
	b := newBench(t, Required, longer)
	b.startDriver()
	b.renewed()
	b.expect(t, "required", `open, support, set 25, get, write "V", close`)
	b.is(t, false, false, "made it 60 s")
	b = newBench(t, Automatic, longer)
	b.startDriver()
	b.renewed()
	b.expect(t, "automatic", arming)
	b.is(t, true, true, "60 s instead of 25 s")
}

// Ensure a device that has the wrong timeout and cannot be stopped is fed, so that it does not
// reset the host, and does not count as usable.
func TestRefusedNoWayOut(t *testing.T) {
	b := newBench(t, Required, func(k *fakeKernel) { k.nowayout, k.setErr = true, unix.EINVAL })
	b.startDriver()
	b.renewed()
	b.applyDeadline(core.StopWatchdog)
	b.expect(t, "armed", "open, support, set 25, feed, feed")
	b.is(t, false, true, "refused")
}

// Ensure a device that another program has open is reported, before and after the first attempt to
// open it, with and without sysfs.
func TestInUse(t *testing.T) {
	for _, silent := range []bool{false, true} {
		for _, m := range []Mode{Automatic, Required} {
			b := newBench(t, m, func(k *fakeKernel) { k.opened, k.running, k.silent = true, true, silent })
			b.startDriver()
			b.renewed()
			b.expect(t, "in use", "open")
			b.is(t, false, false, "another process")
		}
	}
	b := newBench(t, Required, nil)
	b.startDriver()
	b.kernel.opened, b.kernel.running = true, true
	b.recheckDevice()
	b.is(t, false, false, "another process")
	b.expect(t, "taken meanwhile", "")
	b.kernel.opened, b.kernel.running = false, false
	b.recheckDevice()
	b.is(t, true, false, "")
}

// Ensure mode automatic does not use the device if one lost renewal would reset the host.
func TestTooFast(t *testing.T) {
	for _, c := range []struct {
		mode           Mode
		timeout, every time.Duration
		usable         bool
	}{
		{Automatic, time.Second, 750 * time.Millisecond, false},
		{Automatic, 2 * time.Second, time.Second, true},
		{Automatic, 0, 250 * time.Millisecond, false},
		{Required, time.Second, 750 * time.Millisecond, true},
	} {
		b := newBench(t, c.mode, nil)
		b.Timeout, b.RenewEvery = c.timeout, c.every
		b.startDriver()
		if b.isUsable() != c.usable {
			t.Errorf(
				"%s, %s, renewed every %s: usable %v (%s)",
				c.mode,
				c.timeout,
				c.every,
				b.isUsable(),
				b.statusMessage(),
			)
		}
	}
}

// Ensure the log says when the watchdog caused the last reset.
func TestTellsReset(t *testing.T) {
	for status, want := range map[string]string{
		"0": "", "32": "watchdog", "0x20": "watchdog", "4": "external relay 1", "33": "watchdog, overheating", "": "",
	} {
		b := newBench(t, Automatic, func(k *fakeKernel) { k.bootstatus = status })
		b.startDriver()
		said := strings.Contains(b.log.String(), "reset this host")
		if b.lastReset != want || said != strings.Contains(want, "watchdog") {
			t.Errorf("bootstatus %q: %q, said %v", status, b.lastReset, said)
		}
	}
}

// Ensure the real kernel's answers are interpreted correctly for paths that are no watchdog.
func TestAnswersOfLinux(t *testing.T) {
	for path, part := range map[string]string{
		t.TempDir() + "/none": "no such device", t.TempDir(): "not a character device", "/dev/null": "not a watchdog",
	} {
		b := newBench(t, Required, nil)
		b.Kernel, b.Device = Linux{}, path
		b.startDriver()
		b.applyDeadline(b.now.Add(cluster.Span(30) * sec))
		b.is(t, false, false, part)
	}
}
