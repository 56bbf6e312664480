// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
)

// Process is a process of a node, as /proc describes it.
type Process struct {
	PID, Parent int
	// Program is the base name of the process's executable. Title is its command line, with spaces
	// between the words.
	Program, Title string
}

// Processes returns every process that belongs to the node, including orphans. The executable of
// such a process is one of pgvigil's or PostgreSQL's programs. In addition, the process runs in the
// node's directory, or names this directory in its command line or environment, or is the child of
// a process that belongs to the node. For a virtual machine, the result is the process of the
// machine itself. It does not contain the processes inside the machine.
func (n *Node) Processes() []Process {
	all := listProcesses()
	mine := make(map[int]bool)
	for _, p := range all {
		mine[p.PID] = n.ownsProcess(p)
	}
	for grown := true; grown; {
		grown = false
		for _, p := range all {
			if !mine[p.PID] && mine[p.Parent] && n.runsNodeProgram(p.PID) {
				mine[p.PID], grown = true, true
			}
		}
	}
	var found []Process
	for _, p := range all {
		if mine[p.PID] {
			found = append(found, p)
		}
	}
	return found
}

func (n *Node) ownsProcess(p Process) bool {
	if !n.runsNodeProgram(p.PID) {
		return false
	}
	return p.usesDir(n.dir)
}

// usesDir reports whether the process runs in a directory, or names this directory in its command
// line or environment.
func (p Process) usesDir(dir string) bool {
	cwd, _ := os.Readlink(procPath(p.PID, "cwd"))
	if strings.HasPrefix(cwd+"/", dir+"/") || strings.Contains(p.Title, dir+"/") {
		return true
	}
	environ, _ := os.ReadFile(procPath(p.PID, "environ"))
	return bytes.Contains(environ, []byte(dir+"/"))
}

// runsNodeProgram reports whether a process runs one of the programs that a node consists of.
func (n *Node) runsNodeProgram(pid int) bool {
	exe, err := os.Readlink(procPath(pid, "exe"))
	if err != nil {
		return false
	}
	exe = strings.TrimSuffix(exe, " (deleted)")
	if n.isVirtual() {
		return isEmulator(filepath.Base(exe))
	}
	return strings.HasPrefix(exe, n.cluster.options.Bin+"/") || strings.HasPrefix(exe, n.cluster.pgBin+"/")
}

// isEmulator reports whether a program runs virtual machines.
func isEmulator(program string) bool { return strings.HasPrefix(program, "qemu-") }

// listProcesses lists all processes except zombies and this process.
func listProcesses() []Process {
	pids, err := procfs.ListPIDs()
	if err != nil {
		return nil
	}
	var all []Process
	for _, pid := range pids {
		if stat, err := procfs.ReadStat(pid); err == nil && !stat.IsDead() && pid != os.Getpid() {
			all = append(all, describeProcess(stat))
		}
	}
	return all
}

func describeProcess(stat procfs.Stat) Process {
	exe, _ := os.Readlink(procPath(stat.PID, "exe"))
	title, _ := os.ReadFile(procPath(stat.PID, "cmdline"))
	return Process{
		PID: stat.PID, Parent: stat.Parent, Program: filepath.Base(strings.TrimSuffix(exe, " (deleted)")),
		Title: strings.TrimSpace(string(bytes.ReplaceAll(title, []byte{0}, []byte{' '}))),
	}
}

func procPath(pid int, name string) string { return filepath.Join("/proc", strconv.Itoa(pid), name) }

// signalAll sends a signal to the processes. It ignores processes that have ended in the meantime.
func signalAll(processes []Process, sig syscall.Signal) {
	for _, p := range processes {
		_ = syscall.Kill(p.PID, sig)
	}
}
