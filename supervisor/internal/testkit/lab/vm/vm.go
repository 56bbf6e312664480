// SPDX-License-Identifier: Apache-2.0

// Package vm runs a host of a cluster as a virtual machine. A network namespace shares the wall
// clock, the kernel and its watchdog with the machine around it. A virtual machine has its own.
//
// QEMU emulates the guest. The guest sees the root file system of this machine, read-only. So
// PostgreSQL, its libraries and pgvigil's programs have the same paths inside and outside. The
// guest shares one writable directory with this machine. Files that the guest must not share are in
// its memory. They are gone when the guest is switched off. Instead of this machine's root file
// system, a guest may have another one that contains a systemd. Then this systemd sets up the host.
// The package needs root.
package vm

import (
	"context"
	"errors"
	"fmt"
	"net/rpc"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"
)

// Config describes a virtual machine. All fields without a default are required.
type Config struct {
	// Name is the host name of the guest.
	Name string
	// Dir is a directory that no other virtual machine uses. Its path must be short enough for a
	// Unix socket in it.
	Dir string
	// Console is the file to which the output of the kernel and of the guest's first process is
	// appended.
	Console string
	// System is the root directory of a system with systemd. The guest boots this system and keeps
	// its changes in memory. Then Tap and all fields from Private to GID are not used.
	System string
	// Later names modules that a guest with a System does not load by itself. Machine.LoadModules
	// loads them.
	Later []string
	// Tap is the tap device of the network card. It is in the network namespace in which the
	// machine is started.
	Tap string
	// Address is the IP address of the guest, in a network of 24 bits.
	Address string
	// Share is the directory that the guest may write to. A guest with a System finds it at
	// SystemShare. Private names directories below Share that only the guest sees. They are in its
	// memory.
	Share   string
	Private []string
	// Warm lists directories whose files the guest reads when it starts. Otherwise the guest would
	// read the programs in them page by page when it first runs them.
	Warm []string
	// UID and GID are the owner of the private directories and of the watchdog.
	UID, GID int
	// Memory is the size of the memory in MiB. The default is 768.
	Memory int
	// Watchdog adds a device that resets the machine if the device is armed and nobody feeds it. A
	// guest with a System gets an i6300esb. Other guests load softdog. A reset switches the machine
	// off, unless RebootOnReset was called.
	Watchdog bool
}

// Machine is a virtual machine that was started.
type Machine struct {
	// PID is the process id of QEMU. Stopping this process freezes the machine. Killing it is a
	// power failure.
	PID int

	config Config
	rpc    *rpc.Client
	// outputs counts the calls of Exec.
	outputs atomic.Int32
	done    chan struct{}
	err     error
}

// Start starts the machine and returns when the guest accepts commands or the context ends. It
// starts QEMU through onHost, which runs a function in the right network namespace.
func Start(ctx context.Context, config Config, onHost func(func() error) error) (*Machine, error) {
	if config.Memory == 0 {
		config.Memory = 768
	}
	qemu, err := findQEMU()
	if err != nil {
		return nil, err
	}
	kernel, err := findKernel()
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(config.Dir, 0o755); err != nil {
		return nil, err
	}
	if err := makeInitramfs(ctx, config, kernel); err != nil {
		return nil, fmt.Errorf("initial file system of the virtual machine: %w", err)
	}
	m := &Machine{config: config, done: make(chan struct{})}
	if err := m.startQEMU(qemu, kernel, onHost); err != nil {
		return nil, err
	}
	if err := m.waitForGuest(ctx); err != nil {
		return nil, errors.Join(
			fmt.Errorf("virtual machine %s: %w (see %s)", config.Name, err, config.Console),
			m.Kill(),
		)
	}
	return m, nil
}

// findQEMU returns the path of the program that emulates a machine.
func findQEMU() (string, error) {
	for _, name := range []string{"qemu-system-x86_64", "/usr/libexec/qemu-kvm"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", errors.New("virtual machines need qemu-system-x86_64 (contrib/setup/packages.sh test)")
}

func (m *Machine) startQEMU(qemu string, kernel kernel, onHost func(func() error) error) error {
	out, err := os.OpenFile(m.config.Console, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer out.Close()
	_, _ = os.Remove(m.ordersSocket()), os.Remove(m.config.monitorSocket())
	// Emulation is slow. If it also had to wait for a processor on a busy machine, the guest would
	// look like a host that fails.
	command := exec.Command("nice", append([]string{"-n", "-10", qemu}, qemuArguments(m.config, kernel)...)...)
	command.Dir, command.Stdout, command.Stderr = m.config.Dir, out, out
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := onHost(command.Start); err != nil {
		return fmt.Errorf("start %s: %w", qemu, err)
	}
	m.PID = command.Process.Pid
	go func() {
		m.err = command.Wait()
		close(m.done)
	}()
	return nil
}

// Done returns a channel that is closed when the machine has been switched off, for whatever
// reason.
func (m *Machine) Done() <-chan struct{} { return m.done }

// Kill simulates a power failure. It returns no error if the machine is off already.
func (m *Machine) Kill() error {
	if err := syscall.Kill(m.PID, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		return err
	}
	select {
	case <-m.done:
		return nil
	case <-time.After(10 * time.Second):
		return fmt.Errorf("virtual machine %s outlived SIGKILL by 10 s", m.config.Name)
	}
}

func (m *Machine) ordersSocket() string { return filepath.Join(m.config.Dir, "orders") }
func (c Config) initramfsPath() string  { return filepath.Join(c.Dir, "initramfs") }

// IsOff reports whether the machine has been switched off.
func (m *Machine) IsOff() bool {
	select {
	case <-m.done:
		return true
	default:
		return false
	}
}
