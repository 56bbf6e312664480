// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// ownerOf returns the user id of a file's owner, or -1 if the system does not tell it.
func ownerOf(info fs.FileInfo) int {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(stat.Uid)
	}
	return -1
}

// DirectoryToCreate returns the directory that root must create so that the owner can use data_dir,
// or an empty string. This is never an existing directory above data_dir, such as /opt, which other
// accounts may need.
func (p *Plan) DirectoryToCreate(owner Owner) string {
	parent := filepath.Dir(p.DataDir)
	there := parent
	info, err := os.Stat(there)
	for errors.Is(err, fs.ErrNotExist) && there != "/" {
		there = filepath.Dir(there)
		info, err = os.Stat(there)
	}
	own, statErr := os.Lstat(p.DataDir)
	exists := statErr == nil
	switch {
	case exists && (ownerOf(own) == owner.UID || !own.IsDir() || !isEmptyDir(p.DataDir)):
		return ""
	case !exists && err == nil && info.IsDir() && ownerOf(info) == owner.UID:
		return ""
	case there != parent:
		return parent
	}
	return p.DataDir
}
