// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored"
)

// ErrForeignData means that a data directory belongs to another member or to another cluster.
var ErrForeignData = errors.New("data directory of another member")

// identity says whose data directory it is. It is written before etcd writes its first data,
// because etcd itself accepts any data that it finds.
type identity struct {
	Token  string `json:"token"`
	Member string `json:"member"`
}

const identityFile = "pgvigil-member.json"

// claimDataDir creates the data directory, or checks that an existing one belongs to this member.
// The result hasData is true if the member has run before.
func claimDataDir(ctx context.Context, c Config) (hasData bool, err error) {
	if err := os.MkdirAll(c.DataDir, 0o700); err != nil {
		return false, fmt.Errorf("data directory: %w", err)
	}
	if err := os.Chmod(c.DataDir, 0o700); err != nil {
		return false, fmt.Errorf("data directory: %w", err)
	}
	hasData, err = fileExists(filepath.Join(c.DataDir, "member", "wal"))
	if err != nil {
		return false, fmt.Errorf("data directory: %w", err)
	}
	want := identity{Token: c.clusterToken(), Member: c.Name}
	found, err := readIdentity(c.DataDir)
	switch {
	case errors.Is(err, fs.ErrNotExist) && hasData:
		if err := checkRestored(ctx, c); err != nil {
			return true, fmt.Errorf("%w: %s: %w (without this directory, the member begins anew)",
				ErrForeignData, c.DataDir, err)
		}
		return true, writeIdentity(c.DataDir, want)
	case errors.Is(err, fs.ErrNotExist):
		return false, writeIdentity(c.DataDir, want)
	case err != nil:
		return hasData, err
	case found != want:
		return hasData, fmt.Errorf("%w: %s is that of member %q of %q, this is member %q of %q",
			ErrForeignData, c.DataDir, found.Member, found.Token, want.Member, want.Token)
	}
	return hasData, nil
}

func fileExists(path string) (bool, error) {
	_, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func readIdentity(dir string) (identity, error) {
	raw, err := os.ReadFile(filepath.Join(dir, identityFile))
	if err != nil {
		return identity{}, fmt.Errorf("identity of the data directory: %w", err)
	}
	var id identity
	if err := stored.Unmarshal(raw, &id); err != nil {
		return identity{}, fmt.Errorf("identity of the data directory: %s: %w", identityFile, err)
	}
	return id, nil
}

// writeIdentity writes the file completely or not at all.
func writeIdentity(dir string, id identity) error {
	raw, err := stored.Marshal(id)
	if err != nil {
		return fmt.Errorf("identity of the data directory: %w", err)
	}
	if err := atomicfile.Write(filepath.Join(dir, identityFile), append(raw, '\n'), 0o600); err != nil {
		return fmt.Errorf("identity of the data directory: %w", err)
	}
	return nil
}
