// SPDX-License-Identifier: Apache-2.0

package launcher

import "testing"

// FuzzCommand parses arbitrary lines.
func FuzzCommand(f *testing.F) {
	for _, line := range []string{"status", "arm 5000000000", "disarm", "kill 200000000", "arm -1", "arm 99999999999999999999"} {
		f.Add(line, int64(1_000_000_000))
	}
	f.Fuzz(func(_ *testing.T, line string, now int64) { _, _ = parseCommand(line, now) })
}
