// SPDX-License-Identifier: Apache-2.0

package pgconf

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
)

// File is a file from which PostgreSQL reads settings or access rules.
type File string

// These are the files that may contain lines of the site.
const (
	Settings File = "postgresql.conf"
	HBA      File = "pg_hba.conf"
	Ident    File = "pg_ident.conf"
)

// Line is one line of a file.
type Line struct {
	// File that the line is for.
	File File `json:"file"`
	// Text of the line, without its end.
	Text string `json:"text"`
}

// Refusal is a line that PostgreSQL refuses, with the message of PostgreSQL.
type Refusal struct {
	Line
	// Why is the reason that PostgreSQL gives.
	Why string `json:"why"`
}

// Site is the part of the settings and access rules that does not come from pgvigil. It consists of
// the parameters and lines in the configuration, and of the files that were in the data directory
// before pgvigil wrote its own.
type Site struct {
	// Lines in the order in which PostgreSQL reads them.
	Lines []Line `json:"lines"`
	// Refused are the lines that PostgreSQL refuses. They are left out of its files.
	Refused []Refusal `json:"refused,omitempty"`
	// Substitutes are settings of an earlier start. They replace refused settings.
	Substitutes []string `json:"instead,omitempty"`
	// Fingerprint is the fingerprint of the lines and of PostgreSQL's programs. While it stays the
	// same, PostgreSQL refuses the same lines.
	Fingerprint string `json:"print"`
	// WorkingHBA are the last rules for pg_hba.conf that PostgreSQL accepted as a whole. They need
	// no other file.
	WorkingHBA []string `json:"working_hba,omitempty"`
	// HBAFromFile says that the lines for pg_hba.conf come from a file in the data directory.
	HBAFromFile bool `json:"hba_from_file,omitempty"`

	expandedHBA []string // the lines for pg_hba.conf with the content of their files; nil if one is missing
	hbaFileLost bool
}

// ReadSite reads the site's lines from the configuration and from the files in a data directory.
// The files need not exist.
func ReadSite(c *config.Config, dir string) (Site, error) {
	base, err := readIfExists(filepath.Join(dir, baseFile))
	if err == nil && base == "" { // pgvigil has not written its files yet
		base, err = readSiteFile(dir, Settings, baseFile)
	}
	if err != nil {
		return Site{}, err
	}
	ident, err := readSiteFile(dir, Ident, identBase)
	if err != nil {
		return Site{}, err
	}
	var s Site
	s.addLines(Settings, siteSettings(c, c.DefaultsFor(dir), base))
	if err := s.readHBA(c, dir); err != nil {
		return Site{}, err
	}
	if len(c.Ident) > 0 {
		ident = strings.Join(c.Ident, "\n")
	}
	s.addLines(Ident, hbaLines(ident))
	s.Fingerprint = siteFingerprint(c, s)
	return s, nil
}

// readSiteFile returns the site's version of a file. A file that pgvigil did not write is newer
// than the copy base.
func readSiteFile(dir string, file File, base string) (string, error) {
	text, err := readIfExists(filepath.Join(dir, string(file)))
	if err == nil && text != "" && !strings.HasPrefix(text, header) {
		return text, nil
	}
	return readIfExists(filepath.Join(dir, base))
}

// HasSameHBA reports whether two readings have the same lines for pg_hba.conf, and the same content
// in the files that these lines name.
func (s Site) HasSameHBA(other Site) bool {
	return slices.Equal(s.linesOf(HBA), other.linesOf(HBA)) && slices.Equal(s.expandedHBA, other.expandedHBA) &&
		s.hbaFileLost == other.hbaFileLost
}

func (s *Site) addLines(file File, texts []string) {
	for _, t := range texts {
		s.Lines = append(s.Lines, Line{File: file, Text: t})
	}
}

// siteSettings returns the site's lines for postgresql.conf. These are the settings that were
// found, then defaults for parameters without a value that works in a cluster, then the parameters
// of the configuration. The last line for a parameter takes effect. Parameters that pgvigil manages
// are not included.
func siteSettings(c *config.Config, defaults map[string]string, base string) []string {
	found, defaults := activeLines(base), maps.Clone(defaults)
	maps.DeleteFunc(defaults, func(name, _ string) bool { return setsWorkableValue(found, name) })
	found = slices.DeleteFunc(found, func(line string) bool { return isManaged(c, ParameterName(line)) })
	return slices.Concat(found, trimmedLines(formatSettings(defaults)), trimmedLines(formatSettings(c.Parameters)))
}

// AcceptedLines returns the lines for a file, without the refused lines. For pg_hba.conf, see
// hbaRules. A line of pg_ident.conf only admits, so it is safe to leave the line out.
func (s Site) AcceptedLines(file File) []string {
	if file == HBA {
		return s.hbaRules()
	}
	out := slices.DeleteFunc(s.linesOf(file), func(text string) bool {
		return slices.ContainsFunc(s.Refused, func(r Refusal) bool { return r.Line == Line{file, text} })
	})
	if file == Settings {
		out = append(out, s.Substitutes...)
	}
	return out
}

// RefuseLines adds lines to the refused lines. The map contains the reasons.
func (s *Site) RefuseLines(why map[Line]string) {
	for _, l := range s.Lines {
		known := slices.ContainsFunc(s.Refused, func(r Refusal) bool { return r.Line == l })
		if w, ok := why[l]; ok && !known {
			s.Refused = append(s.Refused, Refusal{Line: l, Why: w})
		}
	}
}

// RefusalReasons returns the refused lines and the reasons.
func (s Site) RefusalReasons() map[Line]string {
	out := map[Line]string{}
	for _, r := range s.Refused {
		out[r.Line] = r.Why
	}
	return out
}

// siteFingerprint returns a hash of the lines, and of the size and time of the program postgres. If
// the hash has changed, PostgreSQL may refuse other lines than before.
func siteFingerprint(c *config.Config, s Site) string {
	h := sha256.New()
	fmt.Fprintln(h, c.ProgramPath("postgres"))
	if info, err := os.Stat(c.ProgramPath("postgres")); err == nil {
		fmt.Fprintln(h, info.Size(), info.ModTime().UnixNano())
	}
	fmt.Fprintf(h, "%q %t %t\n", s.expandedHBA, s.HBAFromFile, s.hbaFileLost)
	for _, l := range s.Lines {
		fmt.Fprintf(h, "%s %q\n", l.File, l.Text)
	}
	return hex.EncodeToString(h.Sum(nil))
}

const checkedSiteFile = "site.json"

// LoadSite reads the last stored result of checking the site's lines. The result is empty if none
// was stored.
func LoadSite(c *config.Config) Site {
	var s Site
	if found, _ := ReadJSON(c.StatePath(checkedSiteFile), &s); !found {
		return Site{} // without a stored result, the lines are checked again
	}
	return s
}

// Save stores the lines and which of them PostgreSQL refuses.
func (s Site) Save(c *config.Config) error {
	err := SaveState(c, checkedSiteFile, s)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// ParameterName returns the name, in lower case, of the parameter that a line of postgresql.conf
// sets. It is empty if the line sets none.
func ParameterName(line string) string {
	line = strings.TrimSpace(line)
	if i := strings.IndexAny(line, "= \t#"); i >= 0 {
		line = line[:i]
	}
	return strings.ToLower(line)
}

// activeLines returns the lines of a file that are neither empty nor comments.
func activeLines(text string) []string {
	return slices.DeleteFunc(trimmedLines(text), func(l string) bool { return l == "" || l[0] == '#' })
}

// trimmedLines splits a text into lines and removes the blanks around them.
func trimmedLines(text string) []string {
	var out []string
	for line := range strings.Lines(text) {
		out = append(out, strings.TrimSpace(line))
	}
	return out
}
