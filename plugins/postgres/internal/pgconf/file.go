// SPDX-License-Identifier: Apache-2.0

package pgconf

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored"
)

// WriteFile replaces the content of path, atomically and durably. Only the account can read the
// file. It reports whether the content changed. A file *.json gets the number of its format.
func WriteFile(a process.Account, path string, data []byte) (changed bool, err error) {
	if filepath.Ext(path) == ".json" {
		data = stored.Stamp(data)
	}
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, data) {
		return false, nil
	}
	err = atomicfile.WriteWith(path, data, atomicfile.Options{Perm: 0o600, Prepare: a.TakeFile})
	return err == nil, err
}

// errChanged says that somebody else has changed a file in the meantime.
var errChanged = errors.New("somebody else has changed the file in the meantime")

// replaceContent replaces a file if it still has the content old. Otherwise the error wraps
// errChanged.
func replaceContent(a process.Account, path, old, content string) error {
	confirm := func() error {
		now, err := readIfExists(path)
		if err == nil && now != old {
			err = errChanged
		}
		return err
	}
	o := atomicfile.Options{Perm: 0o600, Prepare: a.TakeFile, Confirm: confirm}
	return atomicfile.WriteWith(path, []byte(content), o)
}

// readIfExists returns the content of a file. It is empty if the file does not exist.
func readIfExists(path string) (string, error) {
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(raw), err
}

// RemoveIfExists removes a file. It is no error if there is none.
func RemoveIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// SaveState stores a value as a line of JSON in the state directory.
func SaveState(c *config.Config, name string, value any) error {
	raw, err := json.Marshal(value)
	if err == nil {
		_, err = WriteFile(c.OS, c.StatePath(name), append(raw, '\n'))
	}
	return err
}

// ReadJSON reads a file into value, and reports whether it did. A missing file is no error.
func ReadJSON(path string, value any) (found bool, err error) {
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err == nil {
		err = json.Unmarshal(raw, value)
	}
	return err == nil, err
}

// ResolvePath returns a path that may be relative to dir as a clean one that is not.
func ResolvePath(dir, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(dir, path)
}

// Exists reports whether a directory has a file.
func Exists(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}

// ModTime returns when a file of a directory was last written, or the zero time.
func ModTime(dir, name string) time.Time {
	info, err := os.Stat(filepath.Join(dir, name))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}
