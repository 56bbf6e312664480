// SPDX-License-Identifier: Apache-2.0

package api

import (
	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// readBoottime reads CLOCK_BOOTTIME, the clock by which a lease expires. If the clock cannot be
// read, it returns an instant after every deadline.
func readBoottime() cluster.Instant {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		return cluster.Instant(1<<63 - 1)
	}
	return cluster.Instant(ts.Nano())
}
