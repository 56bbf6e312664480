// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// createTablespace matches the context of a message about a CREATE TABLESPACE that could not be
// replayed, and its directory. PostgreSQL does not translate this text. Logs in the formats CSV and
// JSON have other quotes around the directory.
var createTablespace = regexp.MustCompile(`Tablespace/CREATE: \d+ [\\"]+(/[^"\\]+)[\\"]`)

// FailedTablespaces returns the directories of the tablespaces that PostgreSQL recently failed to
// create during recovery, according to its logs.
func FailedTablespaces(c *config.Config) []string {
	var out []string
	for _, path := range serverLogs(c) {
		for _, m := range createTablespace.FindAllStringSubmatch(readTail(path, 0), -1) {
			out = append(out, m[1])
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// serverLogs returns the paths of the logs that PostgreSQL last wrote to. With logging_collector,
// PostgreSQL lists its own log files in the data directory.
func serverLogs(c *config.Config) []string {
	out := []string{c.LogFile}
	raw, err := os.ReadFile(filepath.Join(c.DataDir, "current_logfiles"))
	if err != nil {
		return out
	}
	for line := range strings.Lines(string(raw)) {
		_, path, _ := strings.Cut(strings.TrimSpace(line), " ")
		out = append(out, pgconf.ResolvePath(c.DataDir, path))
	}
	return out
}
