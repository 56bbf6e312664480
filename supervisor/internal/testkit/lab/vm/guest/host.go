// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/vm"
)

// mount is a file system and the place where it is mounted.
type mount struct {
	source, target, kind string
	flags                uintptr
	data                 string
}

func (m mount) mountTarget() error {
	if err := os.MkdirAll(m.target, 0o755); err != nil && !os.IsExist(err) {
		return err
	}
	if err := unix.Mount(m.source, m.target, m.kind, m.flags, m.data); err != nil {
		return fmt.Errorf("mount %s on %s: %w", m.kind, m.target, err)
	}
	return nil
}

func mountAll(mounts []mount) error {
	for _, m := range mounts {
		if err := m.mountTarget(); err != nil {
			return err
		}
	}
	return nil
}

// makeHost loads the drivers, changes to the root file system and configures the network.
func makeHost(plan vm.Plan) error {
	if err := (mount{"dev", "/dev", "devtmpfs", 0, ""}).mountTarget(); err != nil {
		return err
	}
	for _, path := range plan.Modules {
		if err := loadModule(path); err != nil {
			return err
		}
	}
	if plan.Systemd {
		return bootSystem(plan)
	}
	if err := moveToRoot(plan); err != nil {
		return err
	}
	if err := giveWatchdog(plan.UID, plan.GID); err != nil {
		return err
	}
	if err := unix.Sethostname([]byte(plan.Name)); err != nil {
		return err
	}
	if err := configureNetwork(plan.Address); err != nil {
		return err
	}
	for _, dir := range plan.Warm {
		if err := cacheFiles(dir); err != nil {
			return err
		}
	}
	return nil
}

// cacheFiles reads all files below a directory, so that they are in the kernel's cache.
func cacheFiles(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		_, err = io.CopyBuffer(discard{}, file, make([]byte, 1<<20))
		return err
	})
}

// discard has no method except Write. So a copy to it uses the given buffer.
type discard struct{}

func (discard) Write(p []byte) (int, error) { return len(p), nil }

func loadModule(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := unix.FinitModule(int(file.Fd()), "", 0); err != nil {
		return fmt.Errorf("load %s: %w", path, err)
	}
	return nil
}

const newRoot = "/root"

// These are options of the file systems that the machine around the guest offers. The guest may
// cache files that do not change while it runs. It must not cache shared files.
const (
	cachedOptions   = "trans=virtio,version=9p2000.L,msize=524288,cache=loose"
	uncachedOptions = "trans=virtio,version=9p2000.L,msize=524288,cache=none"
)

// moveToRoot makes the root file system of the machine around this guest the guest's root. It
// mounts other file systems over the directories that must belong to the guest.
func moveToRoot(plan vm.Plan) error {
	mounts := []mount{
		{vm.RootTag, newRoot, "9p", unix.MS_RDONLY, cachedOptions},
		{"proc", newRoot + "/proc", "proc", 0, ""},
		{"sys", newRoot + "/sys", "sysfs", 0, ""},
		{"dev", newRoot + "/dev", "devtmpfs", 0, ""},
		{"shm", newRoot + "/dev/shm", "tmpfs", 0, "mode=1777"},
		{"run", newRoot + "/run", "tmpfs", 0, "mode=755"},
		{vm.ShareTag, filepath.Join(newRoot, plan.Share), "9p", 0, uncachedOptions},
	}
	for _, name := range plan.Private {
		mounts = append(mounts, mount{"own", filepath.Join(newRoot, plan.Share, name), "tmpfs", 0,
			fmt.Sprintf("mode=700,uid=%d,gid=%d", plan.UID, plan.GID)})
	}
	if err := mountAll(mounts); err != nil {
		return err
	}
	if err := unix.Chroot(newRoot); err != nil {
		return err
	}
	return unix.Chdir("/")
}

// giveWatchdog gives the watchdog, if there is one, to the user of the supervisor, as a udev rule
// does.
func giveWatchdog(uid, gid int) error {
	found, err := filepath.Glob("/dev/watchdog*")
	for _, path := range found {
		if err := os.Chown(path, uid, gid); err != nil {
			return err
		}
	}
	return err
}

// configureNetwork configures the loopback interface and the only network card.
func configureNetwork(address string) error {
	if err := configureInterface("lo", "127.0.0.1", "255.0.0.0"); err != nil {
		return err
	}
	return configureInterface("eth0", address, "255.255.255.0")
}

func configureInterface(device, address, mask string) error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	for _, step := range []struct {
		request uint
		set     func(*unix.Ifreq) error
	}{
		{unix.SIOCSIFADDR, addressSetter(address)},
		{unix.SIOCSIFNETMASK, addressSetter(mask)},
		{unix.SIOCSIFFLAGS, func(r *unix.Ifreq) error { r.SetUint16(unix.IFF_UP | unix.IFF_RUNNING); return nil }},
	} {
		request, err := unix.NewIfreq(device)
		if err != nil {
			return err
		}
		if err := step.set(request); err != nil {
			return err
		}
		if err := unix.IoctlIfreq(socket, step.request, request); err != nil {
			return fmt.Errorf("bring up %s: %w", device, err)
		}
	}
	return nil
}

func addressSetter(text string) func(*unix.Ifreq) error {
	return func(r *unix.Ifreq) error {
		address, err := netip.ParseAddr(text)
		if err != nil {
			return err
		}
		return r.SetInet4Addr(address.AsSlice())
	}
}
