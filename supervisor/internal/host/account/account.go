// SPDX-License-Identifier: Apache-2.0

// Package account finds the operating system user that PostgreSQL runs as, and lets root act with the
// rights of that user.
package account

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// DropPrivileges creates the directories and gives them to the operating system user that
// PostgreSQL runs as. Then it executes this program again as that user. The process needs a new
// image, because otherwise its /proc entries would still belong to root.
//
// DropPrivileges returns only on failure, or if the caller is not root. If the caller is not root,
// it does nothing.
func DropPrivileges(name string, dirs ...string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	a, err := Find(name)
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := a.MakeDir(dir); err != nil {
			return err
		}
	}
	if err := switchUser(a.User, a.UID, a.GID); err != nil {
		return fmt.Errorf("privileges of %s: %w", name, err)
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("own binary: %w", err)
	}
	err = syscall.Exec(
		self,
		os.Args,
		append(os.Environ(), "USER="+a.User.Username, "LOGNAME="+a.User.Username, "HOME="+a.User.HomeDir),
	)
	return fmt.Errorf("%s cannot be run by %s: %w", self, name, err)
}

// Account is an operating system user with its numeric ids.
type Account struct {
	User     *user.User
	UID, GID int
}

// Find returns a user that PostgreSQL may run as. It refuses root.
func Find(name string) (Account, error) {
	u, err := user.Lookup(name)
	if errors.As(err, new(user.UnknownUserError)) {
		return Account{}, fmt.Errorf(
			"operating system user %q does not exist, and root may not run PostgreSQL: make one (useradd "+
				"--system %s), or set user in block postgres",
			name,
			name,
		)
	}
	if err != nil {
		return Account{}, fmt.Errorf("user to run as: %w", err)
	}
	uid, err1 := strconv.Atoi(u.Uid)
	gid, err2 := strconv.Atoi(u.Gid)
	if err := errors.Join(err1, err2); err != nil {
		return Account{}, fmt.Errorf("user %s: %w", name, err)
	}
	if uid == 0 {
		return Account{}, fmt.Errorf("user of block postgres is %s: PostgreSQL refuses to run as root", name)
	}
	return Account{u, uid, gid}, nil
}

func switchUser(u *user.User, uid, gid int) error {
	groups := []int{gid}
	ids, err := u.GroupIds()
	if err != nil {
		return err
	}
	for _, id := range ids {
		if g, err := strconv.Atoi(id); err == nil && g != gid {
			groups = append(groups, g)
		}
	}
	return errors.Join(syscall.Setgroups(groups), syscall.Setgid(gid), syscall.Setuid(uid))
}
