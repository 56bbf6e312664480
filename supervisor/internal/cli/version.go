// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"
)

func (a *App) versionCommand() *cobra.Command {
	c := &cobra.Command{Use: "version", Short: "Print the version of this program"}
	f := addOutputFlag(c, "text", "json", "yaml")
	c.RunE = func(*cobra.Command, []string) error {
		v := struct {
			Version  string `json:"version"`
			Go       string `json:"go"`
			Platform string `json:"platform"`
		}{a.Version, runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}
		return f.write(a.Out, v, fmt.Sprintf("pgvigil %s (%s, %s)\n", v.Version, v.Go, v.Platform))
	}
	return c
}
