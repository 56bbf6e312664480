// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
)

// tearDown ends everything of the node permanently. First it kills whatever would start PostgreSQL
// again. Then it stops PostgreSQL in a way that lets PostgreSQL release its shared memory. Then it
// kills the rest.
func (n *Node) tearDown() error {
	first := n.findProcesses(func(p Process) bool { return p.Program != "postgres" && p.Program != "pgvigil-launcher" })
	signalAll(first, syscall.SIGKILL)
	if pid, err := n.PostmasterPID(); err == nil {
		_ = syscall.Kill(pid, syscall.SIGCONT)
		_ = syscall.Kill(pid, syscall.SIGQUIT)
		n.waitForExit(pid, 2*time.Second)
	}
	return errors.Join(n.killAll(), n.freeSharedMemory(), n.unmountDisk())
}

// waitForExit returns when a process is gone or the time is over.
func (n *Node) waitForExit(pid int, patience time.Duration) {
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	for end := time.Now().Add(patience); time.Now().Before(end); <-ticker.C {
		if stat, err := procfs.ReadStat(pid); err != nil || stat.IsDead() {
			return
		}
	}
}

// freeSharedMemory removes the System V shared memory that a killed postmaster left behind. The
// file postmaster.pid contains its id.
func (n *Node) freeSharedMemory() error {
	text, err := os.ReadFile(filepath.Join(n.DataDir(), "postmaster.pid"))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	lines := strings.Split(string(text), "\n")
	const shmem = 6
	if len(lines) <= shmem {
		return nil
	}
	fields := strings.Fields(lines[shmem])
	if len(fields) != 2 {
		return nil
	}
	id, err := strconv.Atoi(fields[1])
	if err != nil {
		return nil
	}
	return removeUnusedSegment(id, uint32(n.cluster.processUser.UID))
}

// removeUnusedSegment removes a segment of shared memory if it belongs to the given user and no
// process uses it.
func removeUnusedSegment(id int, uid uint32) error {
	var desc unix.SysvShmDesc
	_, err := unix.SysvShmCtl(id, unix.IPC_STAT, &desc)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EIDRM) {
		return nil
	}
	if err != nil || desc.Nattch > 0 || desc.Perm.Uid != uid {
		return err
	}
	_, err = unix.SysvShmCtl(id, unix.IPC_RMID, nil)
	return err
}
