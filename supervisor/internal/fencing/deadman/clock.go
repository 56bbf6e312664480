// SPDX-License-Identifier: Apache-2.0

package deadman

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// BootNow returns the time of CLOCK_BOOTTIME in nanoseconds. This clock counts the time since boot,
// including the time while the host was suspended. Nobody can set it. All processes of the host
// share it, and all deadlines of this package use it.
func BootNow() int64 {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		// Linux has had this clock since 2.6.39, and the call cannot fail for another reason.
		panic(fmt.Sprintf("read CLOCK_BOOTTIME: %v", err))
	}
	return ts.Nano()
}
