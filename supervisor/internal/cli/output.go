// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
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

// isText reports whether the format is one for people, and not one for programs such as JSON.
func (f *format) isText() bool { return f.value != "json" && f.value != "jsonl" && f.value != "yaml" }

// write writes the result of a command: text for people, or v for programs.
func (f *format) write(w io.Writer, v any, text string) error {
	if f.isText() {
		return printf(w, "%s", text)
	}
	if f.value == "yaml" {
		document, err := yaml.Marshal(v)
		return cmp.Or(wrapOutput(err), printf(w, "%s", document))
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	if f.value == "json" {
		enc.SetIndent("", "  ")
	}
	return wrapOutput(enc.Encode(v))
}

// asLines makes one line of each text, which may come from another host: see makePrintable.
func asLines(texts ...string) string {
	var all strings.Builder
	for _, text := range texts {
		all.WriteString(makePrintable(text) + "\n")
	}
	return all.String()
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

// say prints a message that may contain text of other programs.
func (a *App) say(text string) { fmt.Fprintln(a.Err, makeLinesPrintable(text)) }
