// SPDX-License-Identifier: Apache-2.0

package support

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/secrets"
)

// AddPostgresState adds what the data directory of PostgreSQL says about its state. The directory
// binDir contains the programs of PostgreSQL.
func (a *Archive) AddPostgresState(ctx context.Context, dataDir, binDir string) {
	if dataDir == "" {
		return // AddPostgresFiles says so
	}
	text, err := run(ctx, "ls", "-lA", "--time-style=full-iso", dataDir)
	a.Add("postgresql/files.txt", "names, sizes and times of the files in the data directory", text, err)
	text, err = run(ctx, filepath.Join(binDir, "pg_controldata"), "-D", dataDir)
	text = nonce.ReplaceAllString(text, "${1}"+secrets.Hidden)
	a.Add("postgresql/controldata.txt", "state, timeline and last checkpoint of the data", text, err)
}

// nonce matches a number with which PostgreSQL hides whether a role exists.
var nonce = regexp.MustCompile(`(?m)^(Mock authentication nonce: +).*$`)

// AddPostgresFiles adds the configuration files in PostgreSQL's data directory, without comments.
func (a *Archive) AddPostgresFiles(dataDir string) {
	const about = "configuration file in the data directory of PostgreSQL"
	entries, err := os.ReadDir(dataDir)
	if dataDir == "" {
		err = errors.New("the configuration names no data_dir")
	}
	if err != nil {
		a.Add("postgresql/", about, "", err)
	}
	for _, e := range entries {
		if e.Type().IsRegular() && strings.HasSuffix(e.Name(), ".conf") {
			text, err := os.ReadFile(filepath.Join(dataDir, e.Name()))
			a.Add("postgresql/"+e.Name(), about, hideInSettings(string(text)), err)
		}
	}
}

// commandSetting matches a setting that contains a command line. In the file, two quotes stand for
// one quote. The quote at the end can be missing.
var commandSetting = regexp.MustCompile(`(?i)^(\w+_command\s*=?\s*)(.*)$`)

func hideInSettings(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(withoutComment(line))
		if line == "" {
			continue
		}
		if m := commandSetting.FindStringSubmatch(line); m != nil {
			command := strings.TrimSuffix(strings.TrimPrefix(m[2], "'"), "'")
			line = m[1] + "'" + secrets.HideInCommand(strings.ReplaceAll(command, "''", "'")) + "'"
		}
		b.WriteString(line + "\n")
	}
	return b.String()
}

// withoutComment removes the comment at the end of a line. A # between quotes begins no comment.
func withoutComment(line string) string {
	var quote rune
	for i, c := range line {
		switch {
		case quote == 0 && c == '#':
			return line[:i]
		case quote == 0 && (c == '\'' || c == '"'):
			quote = c
		case c == quote:
			quote = 0
		}
	}
	return line
}
