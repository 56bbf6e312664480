// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// drainTime is how long output is still read after the process has ended. Another process may keep
// the pipe open.
const drainTime = 500 * time.Millisecond

// process is a plugin process. It is the runner that go-plugin uses. The process leads a process
// group. When it ends, all processes that are left in the group are killed before the process is
// reaped. Until it is reaped, the kernel cannot give the number of the group to another group.
type process struct {
	spec      Spec
	spawner   *spawner
	cmd       *exec.Cmd
	forwarder *logForwarder

	// handshake passes the first line of stdout to go-plugin.
	handshake       *io.PipeReader
	handshakeWriter *io.PipeWriter
	outputs         sync.WaitGroup

	// exited is closed when the process has been reaped. drained is closed when all its output has
	// been read, too.
	exited  chan struct{}
	drained chan struct{}

	mu            sync.Mutex
	pid           int
	killRequested bool // the host has killed the process, or must kill it as soon as it starts
	reaped        bool
	state         string
}

// newProcess prepares a process. The environment is set later, when go-plugin has added its own
// variables.
func newProcess(s Spec, path string, sp *spawner, j *logForwarder) *process {
	r, w := io.Pipe()
	cmd := exec.Command(path, s.Args...)
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return &process{
		spec: s, spawner: sp, cmd: cmd, forwarder: j,
		handshake: r, handshakeWriter: w,
		exited: make(chan struct{}), drained: make(chan struct{}),
	}
}

// Start starts the process on the spawner's thread. Its stdin is /dev/null.
func (p *process) Start(ctx context.Context) error {
	stdout, stdoutWriter, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("stdout of plugin: %w", err)
	}
	stderr, stderrWriter, err := os.Pipe()
	if err != nil {
		return errors.Join(fmt.Errorf("stderr of plugin: %w", err), stdout.Close(), stdoutWriter.Close())
	}
	p.cmd.Stdout, p.cmd.Stderr = stdoutWriter, stderrWriter
	err = p.spawner.startProcess(ctx, p.cmd)
	_, _ = stdoutWriter.Close(), stderrWriter.Close()
	if err != nil {
		_, _ = stdout.Close(), stderr.Close()
		return fmt.Errorf("start of %s: %w", p.cmd.Path, err)
	}
	doomed := p.recordStart()
	resetOOMScore(p.pid)
	p.outputs.Go(func() { p.readStdout(stdout) })
	p.outputs.Go(func() { p.readStderr(stderr) })
	go p.waitAndReap(stdout, stderr)
	if doomed {
		return errors.Join(context.Canceled, p.Kill(ctx), p.handshake.Close())
	}
	if err := recordGroup(p.spec.socketDir(), p.pid); err != nil {
		return errors.Join(err, p.Kill(ctx), p.handshake.Close())
	}
	return nil
}

// recordStart records the process ID. It reports whether Kill was called before.
func (p *process) recordStart() (doomed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pid = p.cmd.Process.Pid
	p.forwarder.setProcessID(p.pid)
	return p.killRequested
}

// readStdout passes the first line to go-plugin and logs the rest. A plugin should print nothing
// after the first line.
func (p *process) readStdout(stdout *os.File) {
	first, rest := &firstLine{to: p.handshakeWriter}, p.forwarder.newWriter()
	_, _ = io.Copy(io.MultiWriter(first, skipLine{first, rest}), stdout)
	first.forwardLine()
	rest.emitLine()
	_ = p.handshakeWriter.Close()
}

func (p *process) readStderr(stderr *os.File) {
	lines := p.forwarder.newWriter()
	_, _ = io.Copy(lines, stderr)
	lines.emitLine()
}

// waitAndReap waits until the process has ended, kills the processes that are left in its group,
// and records how the process ended.
func (p *process) waitAndReap(outputs ...*os.File) {
	waitForExit(p.pid)
	p.mu.Lock()
	_ = unix.Kill(-p.pid, unix.SIGKILL)
	_ = p.cmd.Wait()
	p.reaped = true
	p.state = p.cmd.ProcessState.String()
	if p.killRequested && diedBySIGKILL(p.cmd.ProcessState) {
		p.state = "killed by the supervisor"
	}
	p.mu.Unlock()
	close(p.exited)
	p.forwarder.stopThrottling()
	for _, f := range outputs {
		_ = f.SetReadDeadline(time.Now().Add(drainTime))
	}
	p.outputs.Wait()
	for _, f := range outputs {
		_ = f.Close()
	}
	p.forwarder.flush()
	close(p.drained)
}

func diedBySIGKILL(state *os.ProcessState) bool {
	status, ok := state.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && status.Signal() == syscall.SIGKILL
}

// waitForExit returns when the process has ended. The process stays a zombie.
func waitForExit(pid int) {
	for {
		err := unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil)
		if !errors.Is(err, unix.EINTR) {
			return
		}
	}
}

// Wait waits until the process has ended and its output has been read.
func (p *process) Wait(context.Context) error {
	<-p.drained
	return nil
}

// Kill kills the process and its group. It does not wait for the end.
func (p *process) Kill(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.killRequested = true
	if p.pid == 0 || p.reaped {
		return nil
	}
	if err := unix.Kill(-p.pid, unix.SIGKILL); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("kill of process group %d: %w", p.pid, err)
	}
	return nil
}

// Stdout returns a reader for the handshake line only.
func (p *process) Stdout() io.ReadCloser { return p.handshake }

// Stderr returns an empty reader. A plugin could print lines that make go-plugin's own reader
// panic.
func (p *process) Stderr() io.ReadCloser { return io.NopCloser(strings.NewReader("")) }

// Name returns the path of the binary.
func (p *process) Name() string { return p.cmd.Path }

// ID returns the process ID. It is empty before the start.
func (p *process) ID() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pid == 0 {
		return ""
	}
	return strconv.Itoa(p.pid)
}

// Diagnose returns nothing. The last lines of output explain more.
func (p *process) Diagnose(context.Context) string { return "" }

// PluginToHost returns an error unless the address is a Unix socket in the plugin's own directory.
func (p *process) PluginToHost(network, address string) (string, string, error) {
	return checkAddress(p.spec.socketDir(), network, address)
}

// HostToPlugin returns the address unchanged, because supervisor and plugin use the same file
// system.
func (p *process) HostToPlugin(network, address string) (string, string, error) {
	return network, address, nil
}

// exitState returns how the process ended, such as "exit status 1". It is empty while the process
// runs.
func (p *process) exitState() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state
}
