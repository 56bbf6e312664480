// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/timetext"
)

// acceptPostgresDurations lets all flags for durations also take spellings such as 5min and 1d.
func acceptPostgresDurations(c *cobra.Command) {
	for _, sub := range c.Commands() {
		acceptPostgresDurations(sub)
	}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "duration" {
			f.Value = durationValue{f.Value}
		}
	})
}

type durationValue struct{ pflag.Value }

// Set implements pflag.Value.
func (v durationValue) Set(text string) error {
	d, err := timetext.ParseDuration(text)
	if err != nil {
		return err
	}
	return v.Value.Set(d.String())
}
