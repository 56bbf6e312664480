// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"strconv"
)

// defaultMemoryLimit is how much memory a plugin may use if its Spec does not say so. The plugins
// of pgvigil use about 25 MB. PostgreSQL and the programs that copy its data are separate processes
// and do not count.
const defaultMemoryLimit = 1 << 30

// resetOOMScore makes the kernel treat a plugin like any other process when memory runs out.
// Plugins inherit the protection of the supervisor. A plugin that leaks memory would otherwise
// outlive the backends of PostgreSQL. The plugin runs even if this fails.
func resetOOMScore(pid int) {
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte("0"), 0)
}

// checkMemory returns an error if the process uses more memory than it may.
func (p *process) checkMemory() error {
	limit := cmp.Or(p.spec.Memory, defaultMemoryLimit)
	text, err := os.ReadFile("/proc/" + p.ID() + "/statm")
	fields := bytes.Fields(text)
	if err != nil || len(fields) < 2 {
		return nil // the process has just ended
	}
	pages, err := strconv.ParseUint(string(fields[1]), 10, 64)
	if used := pages * uint64(os.Getpagesize()); err == nil && used > limit {
		return fmt.Errorf(
			"plugin %s uses %d MB of memory, more than the %d MB it may have",
			p.spec.Name,
			used>>20,
			limit>>20,
		)
	}
	return nil
}
