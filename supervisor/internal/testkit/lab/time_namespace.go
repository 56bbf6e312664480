// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// uptimeStep is the difference between the uptimes that a host and the next one seem to have.
const uptimeStep = 40 * time.Hour

// enterTimeNamespace moves the children of the calling thread to a time namespace in which the host
// has been up for longer. No two real hosts are switched on at the same moment. So an instant of
// CLOCK_BOOTTIME on one host must mean nothing on another.
func enterTimeNamespace(ahead time.Duration) error {
	if ahead == 0 {
		return nil
	}
	if err := unix.Unshare(unix.CLONE_NEWTIME); err != nil {
		return fmt.Errorf("time namespace: %w", err)
	}
	offsets := fmt.Sprintf("monotonic %d 0\nboottime %d 0\n", int64(ahead.Seconds()), int64(ahead.Seconds()))
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/timens_offsets", unix.Gettid()), []byte(offsets), 0); err != nil {
		return fmt.Errorf("time namespace: %w", err)
	}
	return nil
}
