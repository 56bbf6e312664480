// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// LimitDisk gives the node's data directory a disk of its own with the given size in bytes. The
// caller must be root. LimitDisk must be called before the node is started for the first time.
func (n *Node) LimitDisk(bytes int64) error {
	if n.hasOwnDisk {
		return fmt.Errorf("disk of %s: limited already", n.Name)
	}
	options := fmt.Sprintf(
		"size=%d,mode=0755,uid=%d,gid=%d",
		bytes,
		n.cluster.processUser.UID,
		n.cluster.processUser.GID,
	)
	if err := unix.Mount("tmpfs", n.path("disk"), "tmpfs", 0, options); err != nil {
		return fmt.Errorf("limit the disk of %s: %w", n.Name, err)
	}
	n.hasOwnDisk = true
	return nil
}

// UseFreezableDisk gives the node's data directory a disk of its own, with the given size in bytes,
// for FreezeDisk. The same conditions as for LimitDisk apply.
func (n *Node) UseFreezableDisk(bytes int64) error {
	if n.hasOwnDisk {
		return fmt.Errorf("disk of %s: has a disk of its own already", n.Name)
	}
	image, owner := n.path("disk.img"), n.cluster.processUser
	if err := os.WriteFile(image, nil, 0o600); err != nil {
		return err
	}
	if err := os.Truncate(image, bytes); err != nil {
		return err
	}
	if err := runProgram("mkfs.ext4", "-q", "-E", fmt.Sprintf("root_owner=%d:%d", owner.UID, owner.GID), image); err != nil {
		return err
	}
	if err := runProgram("mount", "-o", "loop", image, n.path("disk")); err != nil {
		return err
	}
	n.hasOwnDisk = true
	return nil
}

// FreezeDisk makes every process wait that writes to the disk. ThawDisk lets these processes go on.
func (n *Node) FreezeDisk() error { return runProgram("fsfreeze", "--freeze", n.path("disk")) }

// ThawDisk undoes FreezeDisk.
func (n *Node) ThawDisk() error { return runProgram("fsfreeze", "--unfreeze", n.path("disk")) }

func runProgram(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return nil
}

// FillDisk uses up the free space of a limited disk. FreeDisk releases this space.
func (n *Node) FillDisk() error {
	if !n.hasOwnDisk {
		return fmt.Errorf("disk of %s: not limited, will not fill it", n.Name)
	}
	file, err := os.Create(n.ballastFile())
	if err != nil {
		return err
	}
	defer file.Close()
	block := make([]byte, 64<<10)
	for err == nil {
		_, err = file.Write(block)
	}
	if !errors.Is(err, unix.ENOSPC) {
		return err
	}
	return nil
}

// FreeDisk undoes FillDisk.
func (n *Node) FreeDisk() error { return os.Remove(n.ballastFile()) }

func (n *Node) ballastFile() string { return filepath.Join(n.path("disk"), "ballast") }

func (n *Node) unmountDisk() error {
	if !n.hasOwnDisk {
		return nil
	}
	n.hasOwnDisk = false
	return unix.Unmount(n.path("disk"), unix.MNT_DETACH)
}
