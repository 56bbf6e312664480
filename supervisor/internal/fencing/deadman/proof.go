// SPDX-License-Identifier: Apache-2.0

package deadman

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"golang.org/x/sys/unix"
)

// testScript takes a name by which fencing recognizes a server, prints a line, and waits for the end
// of its input. So the test process also ends if it cannot be killed, or if the supervisor dies.
const testScript = "printf fence-postgres >/proc/self/comm && echo && read -r line"

// ProveFencing returns nil if this process can find and kill a process in the way that Fence does.
// It starts a test process in the directory, and signals no other process. The error says what to
// change.
//
// The timers of the launcher need no proof here: without them, the launcher starts no PostgreSQL.
func ProveFencing(ctx context.Context, dir string) error {
	pid, end, err := startTestProcess(ctx, dir)
	if err != nil {
		return fmt.Errorf("no test process: %w (check free memory, the limits for processes, and /bin/sh)", err)
	}
	defer end()
	found, err := procfs.FindPostgres(dir)
	i := slices.IndexFunc(found, func(p procfs.Process) bool { return p.PID == pid })
	if i < 0 {
		err = cmp.Or(err, error(unix.ESRCH))
		return fmt.Errorf("test process not found in /proc: %w (let the supervisor read /proc of its own processes)", err)
	}
	if err := killAndWait(ctx, found[i]); err != nil {
		return fmt.Errorf("test process not killed: %w (allow the system call kill in SystemCallFilter of the "+
			"unit, and look for denials of SELinux or AppArmor)", err)
	}
	return nil
}

// startTestProcess returns when the process has its name. The function end ends the process.
func startTestProcess(ctx context.Context, dir string) (pid int, end func(), err error) {
	cmd := exec.Command("/bin/sh", "-c", testScript)
	cmd.Dir, cmd.Env = dir, []string{}
	input, err := cmd.StdinPipe()
	if err != nil {
		return 0, nil, err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return 0, nil, errors.Join(err, input.Close())
	}
	if err := cmd.Start(); err != nil {
		return 0, nil, err
	}
	end = func() {
		input.Close()
		go func() { _ = cmd.Wait() }() // a process that hangs must not keep the caller waiting
	}
	defer context.AfterFunc(ctx, func() { output.Close() })()
	if _, err := output.Read(make([]byte, 1)); err != nil {
		end()
		return 0, nil, errors.New("/bin/sh has not answered")
	}
	return cmd.Process.Pid, end, nil
}

// killAndWait returns an error without the pid, so that the text is the same after each attempt.
func killAndWait(ctx context.Context, p procfs.Process) error {
	if err := Signal(p, unix.SIGKILL); err != nil {
		return cmp.Or(errors.Unwrap(err), err)
	}
	for p.Alive() {
		if !sleep.WithContext(ctx, fenceInterval) {
			return errors.New("still alive after SIGKILL")
		}
	}
	return nil
}
