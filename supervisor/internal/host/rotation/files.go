// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
)

// suffix marks the files with the new secret and the new passwords. They exist until the rotation on
// this host has ended, so it can go on after any interruption.
const suffix = api.NewSecretSuffix

// Files are the files with secrets of one host.
type Files struct {
	Cluster string
	// Secret is the path of the cluster's secret. The passwords are in the same directory.
	Secret   string
	UID, GID int
}

// NewSecret returns the path of the new secret.
func (f Files) NewSecret() string { return f.Secret + suffix }

// Pending returns the new secret, or an empty string if no rotation has begun on this host.
func (f Files) Pending() (string, error) {
	secret, err := secretfile.ReadFirstLine(f.NewSecret())
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return secret, err
}

// Present returns the secrets that this host uses, as they are in the file.
func (f Files) Present() ([]string, error) {
	text, err := secretfile.Read(f.Secret)
	return secretfile.Lines(text), err
}

// Begin stores a new secret, and the passwords that follow from it. It returns the files with passwords
// that stay, because they do not follow from the present secret.
func (f Files) Begin(secret string) (kept []string, err error) {
	present, err := f.Present()
	if err != nil {
		return nil, err
	}
	// A host that was set up during the rotation has both secrets already.
	if present = slices.DeleteFunc(present, func(line string) bool { return line == secret }); len(present) != 1 {
		return nil, fmt.Errorf("%s has %d other secrets, so another change of the secret has not ended", f.Secret, len(present))
	}
	before, err := authority.New(f.Cluster, present[0])
	if err != nil {
		return nil, err
	}
	after, err := authority.New(f.Cluster, secret)
	if err != nil {
		return nil, fmt.Errorf("new secret: %w", err)
	}
	for _, path := range f.passwords() {
		switch password, err := secretfile.ReadFirstLine(path); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		case secretfile.Clean(password) == secret:
			return nil, fmt.Errorf("the new secret is the password in %s", path)
		case secretfile.Clean(password) == setup.DerivePassword(after, filepath.Base(path)):
		case secretfile.Clean(password) != setup.DerivePassword(before, filepath.Base(path)):
			kept = append(kept, path)
		default:
			if err := f.write(path+suffix, setup.DerivePassword(after, filepath.Base(path))); err != nil {
				return nil, err
			}
		}
	}
	return kept, f.write(f.NewSecret(), secret)
}

func (f Files) passwords() (paths []string) {
	for _, name := range setup.DerivedFiles {
		paths = append(paths, filepath.Join(filepath.Dir(f.Secret), name))
	}
	return paths
}

// enter writes the secrets of a phase.
func (f Files) enter(phase Phase, secret string) error {
	present, err := f.Present()
	if err != nil {
		return err
	}
	old := slices.DeleteFunc(present, func(line string) bool { return line == secret })
	lines := map[Phase][]string{
		TrustsNew: slices.Concat(old, []string{secret}), SignsWithNew: slices.Concat([]string{secret}, old), NewOnly: {secret},
	}
	return f.write(f.Secret, strings.Join(lines[phase], "\n"))
}

func (f Files) replacePasswords() error {
	for _, path := range f.passwords() {
		if err := os.Rename(path+suffix, path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return atomicfile.SyncDir(filepath.Dir(f.Secret))
}

func (f Files) write(path, text string) error {
	return atomicfile.WriteWith(path, []byte(text+"\n"), atomicfile.Options{
		Perm: 0o600, Prepare: func(staged *os.File) error { return staged.Chown(f.UID, f.GID) },
	})
}
