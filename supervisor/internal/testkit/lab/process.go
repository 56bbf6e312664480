// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// process is a program of a node that the lab itself started.
type process struct {
	// pid is the process id on the node's host.
	pid int
	// send sends a signal to the process.
	send func(syscall.Signal) error
	done chan struct{}
	err  error
}

// startProcess starts a program of the node in the background. It appends the program's output to
// the log.
func (n *Node) startProcess(logName, program string, args ...string) (*process, error) {
	if n.isVirtual() {
		return n.startProcessInMachine(logName, program, args...)
	}
	return n.startProcessAs(n.cluster.processUser.Credential, logName, program, args...)
}

// startProcessAs is like startProcess, but runs the program as another user. If user is nil, the
// program runs as the caller's user. startProcessAs does not work for virtual machines.
func (n *Node) startProcessAs(user *syscall.Credential, logName, program string, args ...string) (*process, error) {
	out, err := os.OpenFile(n.path("log", logName), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	command := exec.Command(program, args...)
	command.Dir, command.Stdout, command.Stderr = n.dir, out, out
	command.Env = n.environment()
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: user}
	start := func() error {
		if n.Confine == nil {
			return command.Start()
		}
		if !n.cluster.options.Netns {
			return errors.New("a confined process needs Netns")
		}
		if err := n.Confine(); err != nil {
			return err
		}
		return command.Start()
	}
	if err := n.OnHost(start); err != nil {
		return nil, fmt.Errorf("start %s of %s: %w", program, n.Name, err)
	}
	pid := command.Process.Pid
	p := &process{
		pid:  pid,
		send: func(sig syscall.Signal) error { return syscall.Kill(pid, sig) },
		done: make(chan struct{}),
	}
	go func() {
		p.err = command.Wait()
		close(p.done)
	}()
	return p, nil
}

// OnHost runs f in the node's network namespace, and with the node's uptime.
func (n *Node) OnHost(f func() error) error {
	return inNamespace(n.cluster.network.nodeNamespace(n.index), func() error {
		if n.cluster.options.Netns {
			if err := enterTimeNamespace(time.Duration(n.index) * uptimeStep); err != nil {
				return err
			}
		}
		return f()
	})
}

func (n *Node) environment() []string {
	env := []string{
		"PATH=" + os.Getenv("PATH"),
		"HOME=" + n.cluster.processUser.Home,
		"USER=" + n.cluster.processUser.Name,
		"LANG=C.UTF-8",
		"GODEBUG=" + os.Getenv("GODEBUG"), // switches the FIPS 140 mode on
	}
	return append(env, n.Env...)
}

// isRunning reports whether the process has not ended yet. It is false for a nil process.
func (p *process) isRunning() bool {
	if p == nil {
		return false
	}
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

var errNotRunning = errors.New("not running")

func (p *process) signal(sig syscall.Signal) error {
	if !p.isRunning() {
		return errNotRunning
	}
	return p.send(sig)
}

// kill sends SIGKILL and waits until the process is gone. It returns no error if the process does
// not run.
func (p *process) kill() error {
	if !p.isRunning() {
		return nil
	}
	sent := p.send(syscall.SIGKILL) // this fails if the process or its whole host has just ended
	select {
	case <-p.done:
		return nil
	case <-time.After(time.Minute):
		return errors.Join(sent, fmt.Errorf("process %d outlived SIGKILL by a minute", p.pid))
	}
}

// stopOrKill sends SIGTERM to the process. If the process still runs after the given time, it is
// killed.
func (p *process) stopOrKill(patience time.Duration) error {
	if err := p.signal(syscall.SIGTERM); errors.Is(err, errNotRunning) {
		return nil
	}
	select {
	case <-p.done:
		return nil
	case <-time.After(patience):
		return p.kill()
	}
}
