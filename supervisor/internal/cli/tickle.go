// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"strconv"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/tickle"
)

// tickleCommand returns the command of pgvigil-tickle.service. It is hidden, because only the unit
// runs it. pgvigil-tickle(8) describes it.
func (a *App) tickleCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "tickle", Short: "End old connections when the virtual address moves", Hidden: true,
	}
	port := c.Flags().Uint16("port", tickle.DefaultPort, "TCP port at the virtual address, the same on all hosts")
	c.RunE = func(*cobra.Command, []string) error {
		cfg, _, err := a.loadHostConfig()
		if err != nil {
			return err
		}
		address, has := cfg.VirtualAddress()
		if !has {
			fmt.Fprintln(a.Err, `There is nothing to do, because no router "keepalived" has a virtual address.`)
			return nil
		}
		program := platform.OwnProgram("pgvigil-tickle")
		err = syscall.Exec(program, []string{
			program, "--address", address.String(), "--port", strconv.Itoa(int(*port)),
			"--secret-file", cfg.Heartbeats.SecretFile,
		}, []string{
			tickle.SecretVariable + "=" + string(cfg.Heartbeats.Secret),
			"GODEBUG=" + a.Getenv("GODEBUG"), // switches the FIPS 140 mode on
		})
		return codedErrorf(ExitError, "%s cannot be run: %w", program, err)
	}
	return c
}
