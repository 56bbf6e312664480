// SPDX-License-Identifier: Apache-2.0

// Package account finds the user that the processes of a lab run as, and creates files for that
// user.
package account

import (
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// Account is the user that the processes of the nodes run as. This is the caller. If the caller is
// root, it is the user postgres, because PostgreSQL refuses to run as root.
type Account struct {
	UID, GID   int
	Name, Home string
	// Credential is the user with which a process must be started. It is nil if this is the
	// caller's own user.
	Credential *syscall.Credential
}

// Find returns the account for the caller of this program.
func Find() (Account, error) {
	if uid := os.Geteuid(); uid != 0 {
		me, err := user.LookupId(strconv.Itoa(uid))
		if err != nil {
			return Account{}, fmt.Errorf("the user running this: %w", err)
		}
		return Account{UID: uid, GID: os.Getegid(), Name: me.Username, Home: me.HomeDir}, nil
	}
	account, err := user.Lookup("postgres")
	if err != nil {
		return Account{}, fmt.Errorf("run as root, the nodes need a user to run as: %w", err)
	}
	uid, err := strconv.Atoi(account.Uid)
	if err != nil {
		return Account{}, fmt.Errorf("uid of postgres: %w", err)
	}
	gid, err := strconv.Atoi(account.Gid)
	if err != nil {
		return Account{}, fmt.Errorf("gid of postgres: %w", err)
	}
	credential := &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	return Account{UID: uid, GID: gid, Name: "postgres", Home: account.HomeDir, Credential: credential}, nil
}

// Mkdir creates a directory that belongs to the account.
func (a Account) Mkdir(path string, mode fs.FileMode) error {
	if err := os.MkdirAll(path, mode); err != nil {
		return err
	}
	return os.Chown(path, a.UID, a.GID)
}

// WriteFile writes a file that belongs to the account. Other users cannot read it.
func (a Account) WriteFile(path, text string) error {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		return err
	}
	return os.Chown(path, a.UID, a.GID)
}

// ChownAll makes the account the owner of a path and of everything below it.
func (a Account) ChownAll(path string) error {
	return filepath.WalkDir(path, func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(name, a.UID, a.GID)
	})
}
