// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"testing"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/watchdog"
)

// device is a watchdog whose attributes can be read. The test fails if somebody opens it.
type device struct {
	attributes map[string]string
	forbidden  error
	t          *testing.T
}

func (d device) Stat(string) (bool, uint64, error) { return true, 42, nil }
func (d device) Writable(string) error             { return d.forbidden }

func (d device) Attribute(device uint64, name string) (string, error) {
	if device != 42 {
		return "", unix.ENOENT
	}
	return d.attributes[name], nil
}

func (d device) Open(string) (watchdog.File, error) {
	d.t.Error("the device was opened, which arms it")
	return nil, unix.EBUSY
}

func TestWatchdog(t *testing.T) {
	h := newHost(t)
	h.more = `watchdog { mode = "required" }` // the timeout is 25 s: ttl (30 s) less safety_margin (5 s)
	d := h.doctor(t)
	for name, c := range map[string]struct {
		attributes map[string]string
		forbidden  error
		id         string
		severity   Severity
		words      string
	}{
		"fit": {map[string]string{"identity": "i6300ESB timer", "min_timeout": "1", "max_timeout": "2046"}, nil,
			"watchdog.device", OK, "i6300ESB timer"},
		"softdog":  {map[string]string{"identity": "Software Watchdog"}, nil, "watchdog.softdog", Note, "softdog"},
		"nowayout": {map[string]string{"nowayout": "1"}, nil, "watchdog.nowayout", Note, "cannot be stopped"},
		"reset":    {map[string]string{"bootstatus": "32"}, nil, "watchdog.last_reset", Note, "reset this host"},
		"too short": {map[string]string{"max_timeout": "15"}, nil, "watchdog.timeout", Error,
			"25 s, but the device allows at most 15 s"},
		"too long": {map[string]string{"min_timeout": "60"}, nil, "watchdog.timeout", Error, "at least 60 s"},
		"another's": {map[string]string{"state": "active"}, nil, "watchdog.open", Error,
			"another process has it open"},
		"permission": {nil, unix.EACCES, "watchdog.device", Error, "udev rule"},
	} {
		t.Run(name, func(t *testing.T) {
			d.kernel = device{c.attributes, c.forbidden, t}
			expect(t, alone(t, d, d.checkWatchdog), c.id, c.severity, c.words)
		})
	}
	t.Run("armed by the supervisor", func(t *testing.T) {
		own := *d
		own.kernel = device{map[string]string{"state": "active"}, nil, t}
		own.status = func() *api.Status {
			return &api.Status{
				Self: api.Self{Watchdog: api.Watchdog{Armed: true, TimeoutSeconds: 25, SecondsLeft: 21.5}},
			}
		}
		found := alone(t, &own, own.checkWatchdog)
		expect(t, found, "watchdog.armed", OK, "in 21.5 s", "timeout 25 s")
		for _, f := range found {
			if f.ID == "watchdog.open" {
				t.Errorf("%+v", f)
			}
		}
	})
}

// Ensure the doctor reports a watchdog that is missing or is an ordinary file. This is an error
// only if the configuration requires a watchdog. The test uses the real kernel.
func TestWatchdogFile(t *testing.T) {
	h := newHost(t)
	for mode, severity := range map[string]Severity{"required": Error, "automatic": Warning} {
		h.more = `watchdog {
  mode   = "` + mode + `"
  device = "` + h.path("watchdog") + `"
}`
		d := h.doctor(t)
		d.kernel = watchdog.Linux{}
		expect(
			t,
			alone(t, d, d.checkWatchdog),
			"watchdog.device",
			severity,
			"there is no "+h.path("watchdog"),
			"modprobe",
		)
		path := write(t, h.path("watchdog"), "", 0o600)
		expect(t, alone(t, d, d.checkWatchdog), "watchdog.device", severity, path+" is an ordinary file")
		remove(t, path)
	}
}
