// SPDX-License-Identifier: Apache-2.0

package deadman

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/launcherfiles"
)

// The supervisor does not use these parts of the protocol, but the launcher must offer them.

// Kill ends PostgreSQL with SIGQUIT, and after DefaultGrace with SIGKILL. It returns when the
// launcher has reaped every descendant.
func (c *Client) Kill(ctx context.Context) error {
	_, err := c.dialAndCall(ctx, "kill")
	return err
}

// Wait waits until no process of PostgreSQL is left, and returns how PostgreSQL ended.
func (c *Client) Wait(ctx context.Context) (Exit, error) {
	r, err := c.dialAndCall(ctx, "wait")
	if err != nil {
		return Exit{}, err
	}
	if r.Exit == nil {
		return Exit{}, errors.New("launcher reply without exit")
	}
	return *r.Exit, nil
}

// ReadExit reads launcher.exit.json of runDir. The error is fs.ErrNotExist if there is none, or if
// the file is from an earlier boot. There is none while the launcher runs, and after it was killed.
func ReadExit(runDir string) (Exit, error) {
	var e Exit
	if err := launcherfiles.ReadOfThisBoot(filepath.Join(runDir, ExitFile), &e); err != nil {
		return Exit{}, fmt.Errorf("launcher exit record: %w", err)
	}
	return e, nil
}
