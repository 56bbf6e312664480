// SPDX-License-Identifier: Apache-2.0

package pgconf

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
)

// StartSettings are the settings of one start of PostgreSQL that do not come from pgvigil.
type StartSettings struct {
	// Settings are the site's lines of postgresql.conf. Auto are the lines of postgresql.auto.conf,
	// where ALTER SYSTEM writes.
	Settings []string `json:"settings"`
	Auto     []string `json:"auto"`
	// Environment contains the environment variables of the configuration.
	Environment []string `json:"environment,omitempty"`
}

const (
	startedFile = "started.json"
	autoFile    = "postgresql.auto.conf"
)

// NextStartSettings returns the settings that the next start will use.
func NextStartSettings(c *config.Config, site Site) (StartSettings, error) {
	auto, err := readIfExists(filepath.Join(c.DataDir, autoFile))
	if errors.Is(err, fs.ErrPermission) {
		err = nil // WriteConfigFiles sets such a file aside before the start
	}
	return StartSettings{
		Settings: site.AcceptedLines(Settings), Auto: activeLines(withReplayDelay(auto)), Environment: c.OS.Environment,
	}, err
}

// LoadStartSettings reads the settings of the last successful start. It returns false if none were
// saved.
func LoadStartSettings(c *config.Config) (s StartSettings, ok bool) {
	ok, _ = ReadJSON(c.StatePath(startedFile), &s)
	return s, ok
}

// Save stores the settings as those with which PostgreSQL started.
func (s StartSettings) Save(c *config.Config) error { return SaveState(c, startedFile, s) }

// RevertedTo returns a copy of the site's lines that uses the settings of an earlier start. If a
// setting has changed since that start, its new line becomes a refused line with why as the reason,
// and the earlier line replaces it. RevertedTo reports whether it refused any line.
func (s Site) RevertedTo(now, good StartSettings, why string) (Site, bool) {
	out := s
	out.Refused = slices.Clone(s.Refused)
	refused, names := map[Line]string{}, map[string]bool{}
	for _, text := range now.Settings {
		if !slices.Contains(good.Settings, text) {
			refused[Line{File: Settings, Text: text}] = why
			names[ParameterName(text)] = true
		}
	}
	out.RefuseLines(refused)
	for _, text := range now.Auto {
		if !slices.Contains(good.Auto, text) {
			out.Refused = append(out.Refused, Refusal{Line: Line{File: autoFile, Text: text}, Why: why})
		}
	}
	out.Substitutes = nil
	for _, text := range good.Settings {
		if names[ParameterName(text)] && !slices.Contains(now.Settings, text) {
			out.Substitutes = append(out.Substitutes, text)
		}
	}
	return out, len(out.Refused) > len(s.Refused)
}

// WithAutoRefusals returns a copy that also lists lines removed from postgresql.auto.conf as
// refused, with the reasons.
func (s Site) WithAutoRefusals(why map[Line]string) Site {
	s.Refused = slices.Clone(s.Refused)
	for line, reason := range why {
		s.Refused = append(s.Refused, Refusal{Line: Line{File: autoFile, Text: line.Text}, Why: reason})
	}
	return s
}

// ReplaceAutoConf replaces the lines of postgresql.auto.conf. It keeps the old file as
// postgresql.auto.conf.refused.
func ReplaceAutoConf(c *config.Config, list []string) error {
	path := filepath.Join(c.DataDir, autoFile)
	old, err := readIfExists(path)
	if err == nil {
		_, err = WriteFile(c.OS, path+".refused", []byte(old))
	}
	if err == nil {
		_, err = WriteFile(c.OS, path, []byte(strings.Join(append(slices.Clone(list), ""), "\n")))
	}
	return err
}

// IntValue returns the number to which the last line for a parameter sets it. It returns false if
// there is no such line, or if the value is not a plain number.
func (s StartSettings) IntValue(name string) (n int, ok bool) {
	n, err := strconv.Atoi(s.lastValue(name))
	return n, err == nil
}

// lastValue returns the value in the last line for a parameter, without quotes. It is empty if
// there is no such line.
func (s StartSettings) lastValue(name string) (value string) {
	for _, line := range slices.Concat(s.Settings, s.Auto) {
		if ParameterName(line) == name {
			value = parameterValue(line)
		}
	}
	return value
}
