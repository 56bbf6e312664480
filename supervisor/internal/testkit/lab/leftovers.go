// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
)

// labDirPrefix is the beginning of the path of each directory that NewDir creates.
const labDirPrefix = "/tmp/pgvigil-lab-"

// NewDir creates an empty directory for a lab. If this process ends without removing the directory,
// the next lab on this machine kills the processes that run there and removes the directory.
func NewDir() (string, error) {
	dir, err := os.MkdirTemp(filepath.Dir(labDirPrefix), filepath.Base(labDirPrefix))
	if err != nil {
		return "", err
	}
	return dir, ClaimDir(dir)
}

// RemoveIfAbandoned checks whether the process that claimed a directory has ended. If so, it kills
// the remaining processes of the directory and removes the directory. It leaves any other directory
// as it is.
func RemoveIfAbandoned(dir string) error {
	if !isAbandoned(filepath.Join(dir, "owner")) {
		return nil
	}
	return removeLabDir(dir)
}

// removeLeftovers kills and removes what earlier labs left behind. A lab leaves something behind if
// its process ends without closing it, such as a test that exceeds its time limit.
func removeLeftovers() error {
	var errs []error
	dirs, _ := filepath.Glob(labDirPrefix + "*/owner")
	for _, file := range dirs {
		if isAbandoned(file) {
			errs = append(errs, removeLabDir(filepath.Dir(file)))
		}
	}
	spaces, _ := filepath.Glob("/run/netns/pgv-*")
	for _, path := range spaces {
		owner, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(path), "pgv-"), "-")
		pid, err := strconv.Atoi(owner)
		if err == nil && processStartTime(pid) == "" && os.Geteuid() == 0 {
			errs = append(errs, deleteNamespace(path))
		}
	}
	return errors.Join(errs...)
}

// ClaimDir records that a directory belongs to this process. It writes the id and the start time of
// the process. No later process has both.
func ClaimDir(dir string) error {
	return os.WriteFile(
		filepath.Join(dir, "owner"),
		fmt.Appendf(nil, "%d %s\n", os.Getpid(), processStartTime(os.Getpid())),
		0o644,
	)
}

// isAbandoned reports whether the process that claimed a directory is gone. It is false if the
// directory belongs to another user.
func isAbandoned(file string) bool {
	info, err := os.Stat(file)
	if err != nil || info.Sys().(*syscall.Stat_t).Uid != uint32(os.Geteuid()) {
		return false
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	fields := strings.Fields(string(text))
	if len(fields) != 2 {
		return false
	}
	pid, err := strconv.Atoi(fields[0])
	return err == nil && processStartTime(pid) != fields[1]
}

// processStartTime returns the start time of a process in clock ticks since boot. It is empty if
// the process does not exist.
func processStartTime(pid int) string {
	stat, err := procfs.ReadStat(pid)
	if err != nil {
		return ""
	}
	return strconv.FormatUint(stat.StartTicks, 10)
}

func removeLabDir(dir string) error {
	for end := time.Now().Add(10 * time.Second); ; {
		left := findLabProcesses(dir)
		if len(left) == 0 {
			break
		}
		if time.Now().After(end) {
			return fmt.Errorf(
				"process %d (%s) of the abandoned lab in %s does not end",
				left[0].PID,
				left[0].Title,
				dir,
			)
		}
		signalAll(left, syscall.SIGKILL)
		<-time.After(5 * time.Millisecond)
	}
	return errors.Join(unmountAll(dir), os.RemoveAll(dir))
}

// findLabProcesses lists the processes that run in a directory, or name it, and run a program that
// labs use.
func findLabProcesses(dir string) []Process {
	var found []Process
	for _, p := range listProcesses() {
		if p.isLabProgram() && p.usesDir(dir) {
			found = append(found, p)
		}
	}
	return found
}

func (p Process) isLabProgram() bool {
	switch p.Program {
	case "postgres", "etcd", "haproxy", "keepalived", "pgbouncer":
		return true
	}
	patroni := strings.HasPrefix(p.Program, "python") && strings.Contains(p.Title, "/patroni.yml")
	return patroni || strings.HasPrefix(p.Program, "pgvigil") || strings.HasPrefix(p.Program, "pg_") ||
		isEmulator(p.Program)
}

func unmountAll(dir string) error {
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return err
	}
	var errs []error
	for line := range strings.Lines(string(mounts)) {
		if fields := strings.Fields(line); len(fields) > 1 && strings.HasPrefix(fields[1], dir+"/") {
			errs = append(errs, syscall.Unmount(fields[1], syscall.MNT_FORCE))
		}
	}
	return errors.Join(errs...)
}
