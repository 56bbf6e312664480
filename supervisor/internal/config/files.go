// SPDX-License-Identifier: Apache-2.0

package config

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// Limits for one file. The parser is recursive, and a file that is nested too deeply would overflow
// its stack.
const (
	maxFileBytes = 256 << 10
	maxNesting   = 100
)

// source is one configuration file.
type source struct {
	name  string
	bytes []byte
	// public is true if users other than the owner and the group may read the file.
	public bool
	body   *hclsyntax.Body
	// broken is true if the file has a syntax error or is nested too deeply. Then something that
	// seems to be missing may be in a part that the parser did not read.
	broken bool
	// secrets are the places of text that must never be printed.
	secrets []hcl.Range
	// printableLines are the lines of the file without secrets. maskedCount is the number of
	// secrets that had been found when these lines were made.
	printableLines []string
	maskedCount    int
}

type sources []*source

func (s sources) findFile(name string) *source {
	if i := slices.IndexFunc(s, func(x *source) bool { return x.name == name }); i >= 0 {
		return s[i]
	}
	return nil
}

// loadOrder returns the position of a file in the order of loading. For a name that is not a loaded
// file, it returns a position after all files.
func (s sources) loadOrder(name string) int {
	if i := slices.IndexFunc(s, func(x *source) bool { return x.name == name }); i >= 0 {
		return i
	}
	return len(s)
}

// maskedLine returns the first line of r without secrets.
func (s sources) maskedLine(r Range) (string, bool) {
	src := s.findFile(r.File)
	if src == nil || r.Start.Line < 1 {
		return "", false
	}
	lines := src.maskedLines()
	if r.Start.Line > len(lines) {
		return "", false
	}
	return strings.TrimRight(lines[r.Start.Line-1], "\r"), true
}

// maskedLines returns the lines of the file without secrets. It makes them again only if a new
// secret was found.
func (s *source) maskedLines() []string {
	if s.printableLines == nil || s.maskedCount != len(s.secrets) {
		s.printableLines, s.maskedCount = strings.Split(string(s.maskSecrets()), "\n"), len(s.secrets)
	}
	return s.printableLines
}

// yamlKey matches a line at the top level of a YAML document, such as "scope: demo".
var yamlKey = regexp.MustCompile(`(?m)^[a-z_0-9]+:( |\r?$)`)

// parseHCL parses the HCL. Afterwards body is never nil, but it may be empty.
func (s *source) parseHCL(diags *Diagnostics) {
	s.body = &hclsyntax.Body{}
	if depth := nestingDepth(s.bytes); depth > maxNesting {
		s.broken = true
		diags.errorf(hcl.Range{Filename: s.name}, "Nested too deeply",
			"The brackets are nested %d levels deep, but at most %d levels are allowed.",
			depth, maxNesting)
		return
	}
	tokens, _ := hclsyntax.LexConfig(s.bytes, s.name, hcl.InitialPos) // the parser reports the same errors
	if s.broken = refuseLongNumbers(tokens, diags); s.broken {
		return
	}
	file, found := hclsyntax.ParseConfig(s.bytes, s.name, hcl.InitialPos)
	s.broken = found.HasErrors()
	if s.broken && yamlKey.Match(s.bytes) {
		diags.errorf(hcl.Range{Filename: s.name}, "This is YAML",
			"The configuration of pgvigil is written in HCL. pgvigil setup creates a first "+
				"configuration. If this file is a patroni.yml, pgvigil import patroni converts it.")
		return
	}
	if s.broken && explainSyntaxError(tokens, diags) {
		return
	}
	diags.appendHCL(found)
	if file == nil {
		return
	}
	if body, ok := file.Body.(*hclsyntax.Body); ok {
		s.body = body
	}
	if refuseExpansion(s.body, diags) {
		s.body, s.broken = &hclsyntax.Body{}, true
	}
}

// nestingDepth returns how deep brackets are nested. It also counts the brackets in strings and
// comments.
func nestingDepth(src []byte) int {
	depth, deepest := 0, 0
	for _, c := range src {
		switch c {
		case '(', '[', '{':
			depth++
			deepest = max(deepest, depth)
		case ')', ']', '}':
			depth = max(depth-1, 0)
		}
	}
	return deepest
}

// readSources reads the files that the paths stand for, in this order. It reads each file only
// once.
func readSources(paths []string, diags *Diagnostics) sources {
	var out sources
	for _, path := range paths {
		for _, name := range expandPath(path, diags) {
			if out.findFile(name) != nil {
				continue
			}
			if src := readSource(name, diags); src != nil {
				out = append(out, src)
			}
		}
	}
	return out
}

func readSource(name string, diags *Diagnostics) *source {
	info, err := os.Stat(name)
	if err != nil {
		diags.unreadableFile(name, err)
		return nil
	}
	if !info.Mode().IsRegular() {
		diags.errorf(hcl.Range{Filename: name}, "Not a regular file",
			"A configuration file must be a regular file or a link to one.")
		return nil
	}
	if info.Size() > maxFileBytes {
		diags.errorf(hcl.Range{Filename: name}, "File too large",
			"The file has %d bytes, but a configuration file may have at most %d bytes.",
			info.Size(), maxFileBytes)
		return nil
	}
	text, err := os.ReadFile(name)
	if err != nil {
		diags.unreadableFile(name, err)
		return nil
	}
	return &source{name: name, bytes: text, public: info.Mode().Perm()&0o004 != 0}
}

func (d *Diagnostics) unreadableFile(name string, err error) {
	d.errorf(hcl.Range{Filename: name}, "Cannot read the configuration", "Reading %s failed: %v.", name, errorCause(err))
}

// errorCause returns the cause of an error without the operation and the path.
func errorCause(err error) error {
	if pe, ok := err.(*fs.PathError); ok {
		return pe.Err
	}
	return err
}

// expandPath returns the files that a path stands for. A directory stands for its pgvigil.hcl,
// followed by conf.d/*.hcl in lexical order. If the directory has no pgvigil.hcl, it stands for its
// own *.hcl files.
func expandPath(path string, diags *Diagnostics) []string {
	info, err := os.Stat(path)
	if err != nil {
		diags.unreadableFile(path, err)
		return nil
	}
	if !info.IsDir() {
		return []string{path}
	}
	main := filepath.Join(path, mainFile)
	if _, err := os.Stat(main); err == nil {
		return append([]string{main}, listHCL(filepath.Join(path, dropInDir), diags)...)
	}
	names := listHCL(path, diags)
	if len(names) == 0 {
		diags.errorf(hcl.Range{Filename: path}, "No configuration found",
			"There is neither a %s nor any other .hcl file in %s.", mainFile, path)
	}
	return names
}

const (
	mainFile  = "pgvigil.hcl"
	dropInDir = "conf.d"
)

// listHCL returns the *.hcl files of a directory in lexical order. If the directory does not exist,
// the list is empty.
func listHCL(dir string, diags *Diagnostics) []string {
	entries, err := os.ReadDir(dir)
	if os.IsNotExist(err) {
		return nil
	}
	if err != nil {
		diags.unreadableFile(dir, err)
		return nil
	}
	var names []string
	for _, e := range entries {
		if !e.IsDir() && !isIgnoredFile(e.Name()) {
			names = append(names, filepath.Join(dir, e.Name()))
		}
	}
	return names
}

// isIgnoredFile reports whether a file is not part of the configuration, such as a backup that an
// editor or a package manager has left.
func isIgnoredFile(name string) bool {
	return strings.HasPrefix(name, ".") || !strings.HasSuffix(name, ".hcl")
}
