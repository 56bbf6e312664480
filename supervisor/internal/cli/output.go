// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// format is the value of --output.
type format struct {
	value   string
	choices []string
}

// addOutputFlag adds the flag --output to a command. The first choice is the default.
func addOutputFlag(c *cobra.Command, choices ...string) *format {
	f := &format{choices[0], choices}
	c.Flags().VarP(f, "output", "o", "output format: "+phrase.Join(choices, "or"))
	complete := func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		return choices, cobra.ShellCompDirectiveNoFileComp
	}
	if err := c.RegisterFlagCompletionFunc("output", complete); err != nil {
		panic(err) // the flag was added three lines above, so this cannot fail
	}
	return f
}

// String, Set and Type implement pflag.Value.
func (f *format) String() string { return f.value }

// Set accepts one of the choices.
func (f *format) Set(value string) error {
	if !slices.Contains(f.choices, value) {
		return fmt.Errorf("must be %s", phrase.Join(f.choices, "or"))
	}
	f.value = value
	return nil
}

// Type returns the word that the help shows for the value.
func (f *format) Type() string { return "format" }

// writeStructured writes v if the user chose a format for programs, such as JSON. Otherwise it
// writes nothing and returns false.
func (f *format) writeStructured(w io.Writer, v any) (bool, error) {
	switch f.value {
	case "json":
		return true, writeJSON(w, v, "  ")
	case "jsonl":
		return true, writeJSON(w, v, "")
	case "yaml":
		text, err := yaml.Marshal(v)
		if err == nil {
			_, err = w.Write(text)
		}
		return true, wrapOutput(err)
	}
	return false, nil
}

func writeJSON(w io.Writer, v any, indent string) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	return wrapOutput(enc.Encode(v))
}

func wrapOutput(err error) error {
	if err != nil {
		return fmt.Errorf("output: %w", err)
	}
	return nil
}

// useColour reports whether to write colours to Out.
func (a *App) useColour() bool {
	return a.OutTerminal && a.Getenv("NO_COLOR") == "" && a.Getenv("TERM") != "dumb"
}

// printf writes data.
func printf(w io.Writer, format string, args ...any) error {
	_, err := fmt.Fprintf(w, format, args...)
	return wrapOutput(err)
}

// printLines writes lines that may contain text from other hosts: see makePrintable.
func printLines(w io.Writer, lines ...string) error {
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(makePrintable(line) + "\n")
	}
	return printf(w, "%s", text.String())
}

// say prints a message that may contain text of other programs.
func (a *App) say(text string) { fmt.Fprintln(a.Err, makeLinesPrintable(text)) }
