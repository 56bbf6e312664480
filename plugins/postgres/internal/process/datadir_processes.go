// SPDX-License-Identifier: Apache-2.0

package process

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
)

// PostgresProcesses returns the living PostgreSQL processes that work in the directory dir. An
// empty list without an error proves that there is none. The error says that some process could not
// be identified. Then treat the directory as occupied.
func PostgresProcesses(dir string) (pids []int, err error) {
	err = retryWhileUnknown(func() error {
		pids = nil
		left, err := procfs.RemainingPostgres(dir)
		for _, p := range left {
			pids = append(pids, p.PID)
		}
		if len(left) > 0 {
			return nil // an unidentified process does not matter once another one is identified as PostgreSQL
		}
		return err
	})
	return pids, err
}

// IsPostgresIn reports whether the process with this PID is a living PostgreSQL process that works
// in dir.
func IsPostgresIn(pid int, dir string) (in bool, err error) {
	err = retryWhileUnknown(func() error {
		in, err = procfs.IsPostgresIn(pid, dir)
		return err
	})
	return in, err
}

// retryWhileUnknown calls f again for a few milliseconds if a process could not be identified.
// While a process is being started, the kernel may refuse access to it for a moment.
func retryWhileUnknown(f func() error) error {
	err := f()
	for pause := time.Millisecond; errors.Is(err, procfs.ErrUnknown) && pause < 16*time.Millisecond; pause *= 2 {
		time.Sleep(pause)
		err = f()
	}
	return err
}

// ChildrenOf returns the living children of a process.
func ChildrenOf(pid int) ([]int, error) {
	all, err := ListChildren(pid) // spares a failover the look at every process of the host
	if err != nil {
		all, err = procfs.ListPIDs()
	}
	if err != nil {
		return nil, err
	}
	var out []int
	for _, p := range all {
		if s, err := procfs.ReadStat(p); err == nil && s.Parent == pid && !s.IsDead() {
			out = append(out, p)
		}
	}
	return out, nil
}

// ListChildren returns the kernel's list of the children of a process, the oldest first. It reads
// only one file, which not every kernel has. The list may skip a child while an older one ends.
// Processes of PostgreSQL start their children from their first thread.
func ListChildren(pid int) ([]int, error) {
	list, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", pid))
	if err != nil {
		return nil, err
	}
	var children []int
	for field := range strings.FieldsSeq(string(list)) {
		child, err := strconv.Atoi(field)
		if err != nil {
			return nil, fmt.Errorf("children of process %d: %w", pid, err)
		}
		children = append(children, child)
	}
	return children, nil
}

// IsStopped reports whether a signal or a tracer has stopped the process.
func IsStopped(pid int) bool {
	s, err := procfs.ReadStat(pid)
	return err == nil && s.IsStopped()
}

// CommandLine returns the command line of a process. It is empty if the process has ended.
func CommandLine(pid int) string {
	raw, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cmdline")
	return string(raw)
}
