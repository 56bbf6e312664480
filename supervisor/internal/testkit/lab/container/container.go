// SPDX-License-Identifier: Apache-2.0

// Package container boots a Debian system with its own systemd on this machine
// (contrib/lab/systemd.sh). It is for tests that need a systemd, because they test units,
// notifications or the journal.
package container

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

//go:embed boot.sh
var bootScript string

// Container is a host that runs.
type Container struct {
	bootCommand *exec.Cmd
	ended       chan struct{}
	output      bytes.Buffer
	cgroup      string
	// firstPID is the id of the host's first process, as this machine sees it.
	firstPID int
}

// SystemRoot returns the directory of the system to boot. This is the value of
// PGVIGIL_TEST_SYSTEMD, or the directory where contrib/lab/systemd.sh stores the system.
func SystemRoot() (string, error) { return findRoot("PGVIGIL_TEST_SYSTEMD", "systemd-trixie", "") }

// SystemRootWithApt returns the directory of a system without PostgreSQL. The apt of this system
// has packages to install. The variable is PGVIGIL_TEST_APT.
func SystemRootWithApt() (string, error) {
	return findRoot("PGVIGIL_TEST_APT", "systemd-trixie-apt", " --apt")
}

func findRoot(variable, usual, option string) (string, error) {
	dir := cmp.Or(os.Getenv(variable), filepath.Join("/var/cache/pgvigil", usual))
	if _, err := os.Stat(filepath.Join(dir, "usr/lib/systemd/systemd")); err != nil {
		return "", fmt.Errorf("no system to boot (%s=$(contrib/lab/systemd.sh%s) makes one): %w", variable, option, err)
	}
	return dir, nil
}

// Boot boots a host and returns when the host has started its services. The files that the host
// writes are stored in dir. If a host is booted with the same dir again, it finds them.
func Boot(ctx context.Context, root, dir string) (*Container, error) {
	return BootInNamespace(ctx, root, dir, "")
}

// BootInNamespace is like Boot, but the host uses an existing network namespace. If the name is
// empty, the host gets a namespace of its own that has only a loopback interface.
func BootInNamespace(ctx context.Context, root, dir, network string) (*Container, error) {
	hierarchy, err := findCgroupRoot()
	if err != nil {
		return nil, err
	}
	c := &Container{ended: make(chan struct{}), cgroup: filepath.Join(hierarchy, filepath.Base(dir))}
	if err := os.Mkdir(c.cgroup, 0o755); err != nil {
		return nil, err
	}
	c.bootCommand = exec.Command("sh", "-c", bootScript, "boot.sh", root, dir, c.cgroup, network)
	c.bootCommand.Stdout, c.bootCommand.Stderr = &c.output, &c.output
	if err := c.start(); err != nil {
		return nil, errors.Join(err, c.removeGroup())
	}
	if err := c.waitUntilBooted(ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// start begins the boot. The host must end together with this process, however this process ends.
// The kernel kills the host when the thread that started it ends. So this thread waits until the
// host has ended.
func (c *Container) start() error {
	c.bootCommand.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := c.bootCommand.Start()
		started <- err
		if err == nil {
			_ = c.bootCommand.Wait()
			close(c.ended)
		}
	}()
	return <-started
}

// findCgroupRoot returns the directory of the control group hierarchy that systemd needs (cgroup2).
func findCgroupRoot() (string, error) {
	for _, dir := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(filepath.Join(dir, "cgroup.procs")); err == nil {
			return dir, nil
		}
	}
	return "", errors.New("no cgroup2 file system in /sys/fs/cgroup")
}

// waitUntilBooted waits until the first process is systemd and has started its services.
func (c *Container) waitUntilBooted(ctx context.Context) error {
	for {
		if c.firstPID = c.findFirstProcess(); c.firstPID != 0 {
			state, _ := c.Exec(ctx, "systemctl", "is-system-running", "--wait")
			if state == "running" || state == "degraded" {
				return nil
			}
		}
		select {
		case <-c.ended:
			return fmt.Errorf("container did not boot: %s", c.output.String())
		case <-ctx.Done():
			return fmt.Errorf("container: %w", ctx.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// findFirstProcess returns the only child of the boot script, which is the first process of the
// host. It returns 0 before that process exists.
func (c *Container) findFirstProcess() int {
	pid := strconv.Itoa(c.bootCommand.Process.Pid)
	text, _ := os.ReadFile(filepath.Join("/proc", pid, "task", pid, "children"))
	child, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return child
}

// Command returns a command that runs a program on the host.
func (c *Container) Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	enter := []string{
		"--target", strconv.Itoa(c.firstPID), "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup",
		"env", "-i", "PATH=/usr/sbin:/usr/bin", "LANG=C.UTF-8", "SYSTEMD_PAGER=", "SYSTEMD_COLORS=0", name,
	}
	return exec.CommandContext(ctx, "nsenter", append(enter, args...)...)
}

// Exec runs a program on the host and returns what the program printed, without the last line
// break. The error contains what the program wrote to standard error.
func (c *Container) Exec(ctx context.Context, name string, args ...string) (string, error) {
	cmd := c.Command(ctx, name, args...)
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, complaints.String())
	}
	return strings.TrimSuffix(string(out), "\n"), err
}

// Path returns the path at which this machine finds a file of the host.
func (c *Container) Path(name string) string {
	return filepath.Join("/proc", strconv.Itoa(c.firstPID), "root", name)
}

// Wait waits until the host has shut down by itself.
func (c *Container) Wait(ctx context.Context) error {
	select {
	case <-c.ended:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("container is still up: %w", ctx.Err())
	}
}

// Close ends all processes on the host, as a power failure would.
func (c *Container) Close() error {
	err := os.WriteFile(filepath.Join(c.cgroup, "cgroup.kill"), []byte("1"), 0)
	<-c.ended
	return errors.Join(err, c.removeGroup())
}

// removeGroup removes the host's control groups. It tries for some time, because the processes in
// them may need a moment to end.
func (c *Container) removeGroup() error {
	var groups []string
	err := filepath.WalkDir(c.cgroup, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			groups = append(groups, path)
		}
		return err
	})
	slices.Reverse(groups) // remove inner groups before outer ones
	for _, dir := range groups {
		for end := time.Now().Add(10 * time.Second); ; <-time.After(10 * time.Millisecond) {
			if rm := os.Remove(dir); rm == nil || time.Now().After(end) {
				err = errors.Join(err, rm)
				break
			}
		}
	}
	return err
}
