// SPDX-License-Identifier: Apache-2.0

package watchdog

import (
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// kennel is a kernel with several watchdog devices, by their paths. The number of a device is the
// length of its path.
type kennel map[string]*fakeKernel

func (k kennel) Stat(path string) (bool, uint64, error) {
	if k[path] == nil {
		return false, 0, unix.ENOENT
	}
	return true, uint64(len(path)), nil
}

func (k kennel) Attribute(device uint64, name string) (string, error) {
	for path, one := range k {
		if uint64(len(path)) == device {
			return one.Attribute(42, name)
		}
	}
	return "", unix.ENOENT
}

func (k kennel) Writable(string) error          { return nil }
func (k kennel) Open(path string) (File, error) { return k[path].Open(path) }

// left returns a new driver whose predecessor led and left the device "/dev/old" armed.
func left(t *testing.T, m Mode) (*bench, *fakeKernel) {
	t.Helper()
	b := newBench(t, m, nil)
	old := newFakeKernel()
	former := driver{Config: b.Config}
	b.Kernel = kennel{"/dev/old": old, b.Device: b.kernel}
	former.Kernel, former.Device = b.Kernel, "/dev/old"
	former.armDevice(b.now.Add(30 * sec))
	old.opened = false // the earlier process has ended
	old.take()
	return b, old
}

// Ensure an old device that was left armed keeps running until the new device is armed, and is
// stopped then.
func TestAnotherDevice(t *testing.T) {
	b, old := left(t, Required)
	b.startDriver()
	b.applyDeadline(b.now.Add(20 * sec)) // the deadline is too near to arm the new device
	if got := old.take(); got != "open, support" || b.armed {
		t.Errorf("before ours is armed: %s", got)
	}
	b.renewed()
	b.renewed()
	if got := old.take(); got != `write "V", close` || !b.armed {
		t.Errorf("once ours is armed: %s", got)
	}
	if got := b.recordedDevice(); got != b.Device {
		t.Errorf("noted: %q", got)
	}
	b.applyDeadline(core.StopWatchdog)
	if got := b.recordedDevice(); got != "" || b.kernel.running {
		t.Errorf("noted after the stop: %q", got)
	}

	b, old = left(t, Off)
	b.openFormerDevice()
	b.applyDeadline(core.StarveWatchdog)
	b.applyDeadline(b.now - 1)
	if !old.running {
		t.Error("stopped, though PostgreSQL may be writable without a leadership")
	}
	b.applyDeadline(b.now + 1)
	if old.running {
		t.Error("not stopped, though the leadership is in force and no watchdog wanted")
	}

	b, old = left(t, Required)
	b.startDriver()
	b.applyDeadline(core.StopWatchdog)
	if old.running || b.recordedDevice() != "" {
		t.Errorf("not leading: %s; noted %q", old.take(), b.recordedDevice())
	}

	for name, change := range map[string]func(*bench){
		"ours is missing":  func(b *bench) { delete(b.Kernel.(kennel), b.Device) },
		"ttl is too short": func(b *bench) { b.Timeout = time.Second },
	} {
		b, old := left(t, Automatic)
		change(b)
		b.startDriver()
		b.renewed()
		if old.running || b.recordedDevice() != "" || b.kernel.running {
			t.Errorf("%s: %s; noted %q, ours runs: %v", name, old.take(), b.recordedDevice(), b.kernel.running)
		}
	}
}

// Ensure mode off stops a device that was left armed, and no other device.
func TestSwitchedOff(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(old *fakeKernel, record string)
		want    string
		running bool
	}{
		"left armed": {nil, `open, support, write "V", close`, false},
		"not noted":  {func(_ *fakeKernel, record string) { os.Remove(record) }, "", true},
		"stopped":    {func(old *fakeKernel, _ string) { old.running = false }, "", false},
		"another's":  {func(old *fakeKernel, _ string) { old.opened = true }, "open", true},
		"nowayout": {func(old *fakeKernel, _ string) { old.nowayout = true },
			`open, support, write "V", close`, true},
	} {
		b, old := left(t, Off)
		if c.change != nil {
			c.change(old, b.Record)
		}
		w := New(b.Config)
		w.Start()
		w.SetDeadline(b.now.Add(5 * sec))
		w.Close()
		if got := old.take(); got != c.want || old.running != c.running || b.kernel.take() != "" {
			t.Errorf("%s: %s; runs: %v", name, got, old.running)
		}
		if told := strings.Contains(b.log.String(), "watchdog not stopped"); told != (name == "nowayout") {
			t.Errorf("%s: told %v", name, told)
		}
	}
}
