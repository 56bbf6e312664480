// SPDX-License-Identifier: Apache-2.0

package pgconf

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
)

// maxIncludeDepth is how deep PostgreSQL lets files include each other.
const maxIncludeDepth = 10

var errIncludeDepth = errors.New("files that include each other")

// fileLine is an active line of a configuration file, with the path of the file.
type fileLine struct{ path, text string }

// siteFileLines returns the lines of the files with settings that the site may edit, and of the
// files that they include. It skips what it cannot read.
func siteFileLines(c *config.Config) []fileLine {
	var out []fileLine
	var read func(path string, depth int)
	read = func(path string, depth int) {
		text, err := readIncluded(c, path, depth)
		if err != nil {
			return
		}
		for _, line := range activeLines(text) {
			out = append(out, fileLine{path, line})
			files, _, _ := includedFiles(filepath.Dir(path), ParameterName(line), parameterValue(line))
			for _, file := range files {
				read(file, depth+1)
			}
		}
	}
	read(filepath.Join(c.DataDir, baseFile), 0)
	read(filepath.Join(c.DataDir, autoFile), 0)
	return out
}

// includedFiles returns the files that a line includes. The line consists of a word and a path, and
// stands in a file in dir. isInclude is false for any other line.
func includedFiles(dir, word, path string) (files []string, isInclude bool, err error) {
	switch word {
	case "include_if_exists":
		if _, err := os.Stat(ResolvePath(dir, path)); errors.Is(err, fs.ErrNotExist) {
			return nil, true, nil
		}
		fallthrough
	case "include":
		return []string{ResolvePath(dir, path)}, true, nil
	case "include_dir":
		entries, err := os.ReadDir(ResolvePath(dir, path))
		for _, e := range entries {
			if name := e.Name(); name[0] != '.' && strings.HasSuffix(name, ".conf") && !e.IsDir() {
				files = append(files, filepath.Join(ResolvePath(dir, path), name))
			}
		}
		return files, true, err
	}
	return nil, false, nil
}

// readIncluded reads a file with no more rights than PostgreSQL has.
func readIncluded(c *config.Config, path string, depth int) (string, error) {
	if depth > maxIncludeDepth {
		return "", errIncludeDepth
	}
	if c.OS.IsKeptFrom(path) {
		return "", fs.ErrPermission
	}
	raw, err := os.ReadFile(path)
	return string(raw), err
}
