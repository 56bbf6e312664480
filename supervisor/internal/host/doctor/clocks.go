// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// slowSources are clock sources that are slow to read, because they are outside the processor.
var slowSources = []string{"hpet", "acpi_pm", "jiffies", "pit"}

// checkClocks checks the clocks of this host. Safety does not depend on synchronised clocks, but
// readers of logs and certificates do.
func (d *Doctor) checkClocks(_ context.Context, r *report) {
	var t unix.Timex
	switch state, err := unix.Adjtimex(&t); {
	case err != nil:
		r.note("time.synchronised", "", "the kernel does not say whether the clock is synchronised: %v", err)
	case state == unix.TIME_ERROR || t.Status&unix.STA_UNSYNC != 0:
		r.note("time.synchronised", "enable chronyd, systemd-timesyncd or ntpd",
			"the clock is not synchronised. pgvigil does not need this, but you cannot compare "+
				"the logs of two hosts, and certificates may seem to have expired")
	default:
		r.ok("time.synchronised", "the clock is synchronised")
	}
	text, err := os.ReadFile("/sys/devices/system/clocksource/clocksource0/current_clocksource")
	source := strings.TrimSpace(string(text))
	switch {
	case err != nil:
	case slices.Contains(slowSources, source):
		r.warn("time.source", "look in the kernel's log why the kernel does not use a faster source (tsc, kvm-clock)",
			"the clock source is %s, which is slow to read", source)
	default:
		r.ok("time.source", "the clock source is %s", source)
	}
}
