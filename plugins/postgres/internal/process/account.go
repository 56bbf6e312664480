// SPDX-License-Identifier: Apache-2.0

package process

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// Account is the operating system user that runs PostgreSQL and its programs.
type Account struct {
	Name string
	UID  uint32
	// GID is the primary group of the user.
	GID uint32
	// Groups are all groups of the user.
	Groups []uint32
	// Home directory of the user.
	Home string
	// Environment contains variables for PostgreSQL and its programs, in the form NAME=value.
	Environment []string
	// DropRoot is true if this process is root. A program that this process starts must then change
	// to the user first.
	DropRoot bool
}

// LookupAccount returns the account to use. If this process is root, that is the named user.
// Otherwise it is the user of this process, whatever the name says.
func LookupAccount(name string) (Account, error) {
	if os.Geteuid() != 0 {
		u, err := user.LookupId(strconv.Itoa(os.Geteuid()))
		if err != nil {
			return Account{}, fmt.Errorf("own user: %w", err)
		}
		return accountFromUser(u)
	}
	u, err := user.Lookup(name)
	if err != nil {
		return Account{}, fmt.Errorf("operating system user %q: %w", name, err)
	}
	a, err := accountFromUser(u)
	if err == nil && a.UID == 0 {
		return Account{}, fmt.Errorf("operating system user %q is root, which PostgreSQL refuses", name)
	}
	a.DropRoot = true
	return a, err
}

func accountFromUser(u *user.User) (Account, error) {
	uid, err := strconv.ParseUint(u.Uid, 10, 32)
	if err != nil {
		return Account{}, fmt.Errorf("user id of %s: %w", u.Username, err)
	}
	gid, err := strconv.ParseUint(u.Gid, 10, 32)
	if err != nil {
		return Account{}, fmt.Errorf("group id of %s: %w", u.Username, err)
	}
	return Account{Name: u.Username, UID: uint32(uid), GID: uint32(gid), Groups: groupIDs(u), Home: u.HomeDir}, nil
}

// groupIDs returns the groups of the user. Groups that cannot be read are left out. The primary
// group is in Account.GID anyway.
func groupIDs(u *user.User) []uint32 {
	ids, err := u.GroupIds()
	if err != nil {
		return nil
	}
	var out []uint32
	for _, id := range ids {
		if n, err := strconv.ParseUint(id, 10, 32); err == nil {
			out = append(out, uint32(n))
		}
	}
	return out
}

// Command prepares a program that runs as the account. The program gets the variables
// in Environment and those of a login, such as HOME. Of this process, it gets only PATH.
func (a Account) Command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = "/"
	path := cmp.Or(os.Getenv("PATH"), "/usr/local/bin:/usr/bin:/bin")
	cmd.Env = []string{"PATH=" + path, "HOME=" + a.Home, "USER=" + a.Name, "LOGNAME=" + a.Name}
	cmd.Env = append(cmd.Env, a.Environment...)
	cmd.SysProcAttr = &syscall.SysProcAttr{}
	if a.DropRoot {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: a.UID, Gid: a.GID, Groups: a.Groups}
	}
	return cmd
}

// IsKeptFrom reports whether a file exists that the account may not read.
func (a Account) IsKeptFrom(path string) bool {
	if !a.DropRoot {
		return errors.Is(unix.Access(path, unix.R_OK), unix.EACCES)
	}
	info, err := os.Stat(path)
	return err == nil && !a.HasPermission(info, unix.R_OK)
}

// HasPermission reports whether the account has the permissions need on a file. need is one octal
// digit, such as 1 for entering a directory.
func (a Account) HasPermission(info os.FileInfo, need uint32) bool {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return true
	}
	mode := uint32(info.Mode().Perm())
	switch {
	case s.Uid == a.UID:
		mode >>= 6
	case s.Gid == a.GID || slices.Contains(a.Groups, s.Gid):
		mode >>= 3
	}
	return mode&need == need
}

// TakeOwnership makes the account the owner of path. It does nothing if this process is not root.
// If path is a symbolic link, only the link changes its owner, not the target. Otherwise the
// account could place a link and so become the owner of any file.
func (a Account) TakeOwnership(path string) error {
	if !a.DropRoot {
		return nil
	}
	return os.Lchown(path, int(a.UID), int(a.GID))
}

// TakeFile makes the account the owner of an open file. It does nothing if this process is not
// root. It does not use the path of the file, because the account may have put another file there.
func (a Account) TakeFile(f *os.File) error {
	if !a.DropRoot {
		return nil
	}
	return f.Chown(int(a.UID), int(a.GID))
}
