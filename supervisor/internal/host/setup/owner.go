// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
)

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
	case exists && (account.OwnerOf(own) == owner.UID || !own.IsDir() || !isEmptyDir(p.DataDir)):
		return ""
	case !exists && err == nil && info.IsDir() && account.OwnerOf(info) == owner.UID:
		return ""
	case there != parent:
		return parent
	}
	return p.DataDir
}
