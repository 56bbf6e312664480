// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// genCommand returns the hidden command that creates files for packages.
func (a *App) genCommand() *cobra.Command {
	c := &cobra.Command{Use: "gen", Short: "Make files for packages", Hidden: true}
	c.AddCommand(&cobra.Command{
		Use: "man DIR", Args: cobra.ExactArgs(1), Short: "Write the manual pages into a directory",
		RunE: func(c *cobra.Command, args []string) error { return writePages(c.Root(), args[0]) },
	})
	return c
}

// writePages writes the manual pages of all commands. SOURCE_DATE_EPOCH sets their date.
func writePages(root *cobra.Command, dir string) error {
	if completion, _, err := root.Find([]string{"completion"}); err == nil {
		completion.Hidden = true // the packages install the completions
	}
	root.Long += manSections
	root.DisableAutoGenTag = true
	return doc.GenManTree(root, &doc.GenManHeader{Source: "pgvigil", Manual: "pgvigil manual"}, dir)
}

// manSections are the further sections of pgvigil(1), in Markdown.
const manSections = `

# EXIT STATUS

- **0**: success
- **1**: any other failure
- **2**: wrong usage, request or configuration
- **3**: list --check: there is a leader, but there is another problem; import: some settings were not converted
- **4**: there is no leader; list --check: clients cannot write, or this is not known
- **5**: timeout; the operation goes on
- **6**: refused: the state of the cluster does not allow the request
- **7**: the supervisor could not write the request to the DCS
- **8**: not permitted
- **9**: doctor has found an error

# ENVIRONMENT

- **PGVIGIL_CONFIG**: configuration file or directory
- **PGVIGIL_ENDPOINT**: URLs of the supervisors to ask, separated by commas
- **PGVIGIL_USERNAME**, **PGVIGIL_PASSWORD**: user name and password for changes, used with PGVIGIL_ENDPOINT or --endpoint
- **NO_COLOR**: if this variable is set, the output has no colours
`
