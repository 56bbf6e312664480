// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
)

// prepareDirectories creates the run and state directories, and checks that they can be written.
func prepareDirectories(c *config.Config) error {
	for name, dir := range map[string]string{"run_dir": c.RunDir, "state_dir": c.StateDir} {
		if err := account.MakePrivateDir(dir); err != nil {
			return fmt.Errorf("%s %s cannot be made: %w", name, dir, err)
		}
		if err := unix.Access(dir, unix.W_OK|unix.X_OK); err != nil {
			return fmt.Errorf(
				"%s %s cannot be written by user id %d, which the supervisor runs as: %w",
				name,
				dir,
				os.Geteuid(),
				err,
			)
		}
	}
	return nil
}
