// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/account"
)

// longestDir is the maximum length of the directory's path. The paths of the Unix sockets below it
// may have at most 107 bytes.
const longestDir = 60

// workDirectory is the directory of the demo. It also says where the programs are.
type workDirectory struct {
	wanted string
	keep   bool

	dir, bin string
	existed  bool
}

// open makes the directory and finds pgvigil's programs. The default is the directory of the
// running program. If the user of the nodes cannot reach the programs, open copies them into the
// directory. close undoes everything, also after an error.
func (p *workDirectory) open(bin string) (err error) {
	who, err := account.Find()
	if err != nil {
		return fmt.Errorf("%w; create this user (useradd --system postgres), or run the demo as an ordinary user", err)
	}
	if bin, err = findBinaries(bin); err != nil {
		return err
	}
	if err := p.makeDirectory(); err != nil {
		return err
	}
	if blocked := firstUnreachable(p.dir, who); blocked != "" {
		return fmt.Errorf(
			"--dir %s %w: user %s may not enter %s. Choose another directory, or leave --dir out",
			p.dir,
			ErrUsage,
			who.Name,
			blocked,
		)
	}
	p.bin = bin
	if firstUnreachable(bin, who) == "" {
		return nil
	}
	p.bin = filepath.Join(p.dir, "bin")
	return copyBinaries(bin, p.bin)
}

func (p *workDirectory) makeDirectory() (err error) {
	if p.wanted == "" {
		if p.dir, err = lab.NewDir(); err != nil {
			return err
		}
		return os.Chmod(p.dir, 0o755)
	}
	dir, err := filepath.Abs(p.wanted)
	if err != nil {
		return err
	}
	if len(dir) > longestDir {
		return fmt.Errorf(
			"--dir %s %w: the path is too long for the Unix sockets in this directory; it may have at most %d characters",
			dir,
			ErrUsage,
			longestDir,
		)
	}
	if err := lab.RemoveIfAbandoned(dir); err != nil {
		return fmt.Errorf("leftovers of an earlier demo: %w", err)
	}
	if p.existed, err = isEmptyDir(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	p.dir = dir
	return lab.ClaimDir(dir)
}

// isEmptyDir reports whether an empty directory exists. It returns an error if the directory is not
// empty.
func isEmptyDir(dir string) (exists bool, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if len(entries) > 0 {
		return true, fmt.Errorf(
			"--dir %s %w: the directory is not empty. Remove it, or choose another directory",
			dir,
			ErrUsage,
		)
	}
	return true, nil
}

// close removes what open made, or prints what is kept.
func (p *workDirectory) close(t *printer) error {
	if p.dir == "" {
		return nil
	}
	if p.keep {
		t.say("the files of the demo are in %s", p.dir)
		return os.Remove(filepath.Join(p.dir, "owner"))
	}
	if !p.existed {
		return os.RemoveAll(p.dir)
	}
	entries, err := os.ReadDir(p.dir)
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(p.dir, entry.Name())))
	}
	return err
}
