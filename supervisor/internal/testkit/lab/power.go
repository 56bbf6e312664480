// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"errors"
	"os"
	"slices"
	"strings"
	"syscall"
)

// CutPower is like KillHost, but for several nodes at the same moment: no node sees another one
// fail. It also ends the site's programs that PostgreSQL has started, such as an archive_command.
// It does not work for virtual machines.
func CutPower(nodes ...*Node) error {
	for _, n := range nodes {
		_ = n.FreezeSupervisor() // at once, because listing the processes takes a while
	}
	for _, n := range nodes {
		n.FreezeHost()
	}
	var errs []error
	for _, n := range nodes {
		errs = append(errs, n.KillHost())
		signalAll(slices.DeleteFunc(listProcesses(), func(p Process) bool {
			cwd, _ := os.Readlink(procPath(p.PID, "cwd"))
			return !strings.HasPrefix(cwd+"/", n.DataDir()+"/") || !n.sharesNetwork(p.PID)
		}), syscall.SIGKILL)
	}
	return errors.Join(errs...)
}

// sharesNetwork reports whether a process is in the node's own network namespace. The shell of a
// person who looks at the node's files is not.
func (n *Node) sharesNetwork(pid int) bool {
	own, err := os.Stat("/run/netns/" + n.cluster.network.nodeNamespace(n.index))
	if err != nil {
		return false
	}
	its, err := os.Stat(procPath(pid, "ns/net"))
	return err == nil && os.SameFile(own, its)
}
