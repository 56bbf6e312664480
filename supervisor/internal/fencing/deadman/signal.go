// SPDX-License-Identifier: Apache-2.0

package deadman

import (
	"errors"
	"fmt"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"golang.org/x/sys/unix"
)

// Signal sends a signal to this process and to no other process, even if the pid has been reused.
// It returns nil if the process is gone.
func Signal(p procfs.Process, sig unix.Signal) error {
	if p.PID <= 0 {
		return nil
	}
	fd, err := unix.PidfdOpen(p.PID, 0)
	if err != nil {
		return signalByPID(p, sig)
	}
	defer func() { _ = unix.Close(fd) }()
	// The descriptor belongs to the process that had the pid when the descriptor was opened. Alive
	// looks at the pid after that. If p has the pid now, p also had it then, and the signal reaches
	// p.
	if !p.Alive() {
		return nil
	}
	if err := unix.PidfdSendSignal(fd, sig, nil, 0); err != nil {
		return signalByPID(p, sig)
	}
	return nil
}

// signalByPID is for every failure of a pidfd, because fencing must not depend on one. Kernels before
// 5.3 have none, the system call filter of RHEL 8's systemd refuses them, and descriptors can run out.
func signalByPID(p procfs.Process, sig unix.Signal) error {
	if !p.Alive() {
		return nil
	}
	return ignoreGone(p.PID, unix.Kill(p.PID, sig))
}

func ignoreGone(pid int, err error) error {
	if err == nil || errors.Is(err, unix.ESRCH) {
		return nil
	}
	return fmt.Errorf("signal process %d: %w", pid, err)
}
