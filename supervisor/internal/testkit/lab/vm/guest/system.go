// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/vm"
)

const (
	// guestDir is the directory where a host with systemd finds the initial file system, with this
	// program, its plan and the modules.
	guestDir = "/run/lab"
	// unitText is the text of the unit that starts this program after everything else was started.
	unitText = `[Unit]
After=multi-user.target
[Service]
ExecStart=` + guestDir + `/init
StandardError=journal+console
`
	unitPath = "/etc/systemd/system/lab.service"
)

// bootSystem creates a root file system: the file system that the machine shares with the guest,
// with a layer in memory for the changes. Then it starts the systemd of this file system.
func bootSystem(plan vm.Plan) error {
	err := mountAll([]mount{
		{vm.RootTag, "/lower", "9p", unix.MS_RDONLY, cachedOptions},
		{"own", "/own", "tmpfs", 0, "size=80%"},
	})
	if err != nil {
		return err
	}
	if err := errors.Join(os.Mkdir("/own/upper", 0o755), os.Mkdir("/own/work", 0o755)); err != nil {
		return err
	}
	err = mountAll([]mount{
		{"root", newRoot, "overlay", 0, "lowerdir=/lower,upperdir=/own/upper,workdir=/own/work"},
		{"run", newRoot + "/run", "tmpfs", 0, "mode=755"},
		{vm.ShareTag, newRoot + plan.Share, "9p", 0, uncachedOptions},
		{"/", newRoot + guestDir, "", unix.MS_BIND, ""},
	})
	if err != nil {
		return err
	}
	wants := filepath.Join(newRoot, "/etc/systemd/system/multi-user.target.wants/lab.service")
	if err := errors.Join(os.WriteFile(newRoot+unitPath, []byte(unitText), 0o644), os.Symlink(unitPath, wants)); err != nil {
		return err
	}
	return execSystemd()
}

// execSystemd makes newRoot the root file system, and replaces this process by systemd.
func execSystemd() error {
	if err := unix.Chdir(newRoot); err != nil {
		return err
	}
	if err := unix.Mount(".", "/", "", unix.MS_MOVE, ""); err != nil {
		return err
	}
	if err := unix.Chroot("."); err != nil {
		return err
	}
	return syscall.Exec("/usr/lib/systemd/systemd", []string{"systemd"}, []string{"PATH=/usr/sbin:/usr/bin"})
}

// Load loads the modules that the host does not load by itself.
func (*Guest) Load(_ vm.None, _ *vm.None) error {
	plan, err := readPlan(guestDir)
	if err != nil {
		return err
	}
	for _, path := range plan.Later {
		if err := loadModule(guestDir + path); err != nil {
			return err
		}
	}
	return nil
}
