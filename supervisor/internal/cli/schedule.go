// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/timetext"
)

// schedule contains the flags of operations that can begin later.
type schedule struct {
	flags  *pflag.FlagSet
	at     string
	window time.Duration
}

func (s *schedule) addFlags(flags *pflag.FlagSet) {
	s.flags = flags
	flags.StringVar(&s.at, "at", "", `begin at this time, such as "02:00" or "2026-03-01T02:00+01:00"`)
	flags.DurationVar(&s.window, "window", 30*time.Minute, "with --at: how much later the operation may begin")
}

// isLater reports whether the operation is not meant to begin now. An empty --at counts: it comes
// from a variable that is not set.
func (s *schedule) isLater() bool { return s.flags.Changed("at") && s.at != "now" }

// addTo adds the time to a request. It returns the time, or zero if the operation is to begin now.
func (s *schedule) addTo(body map[string]any) (time.Time, error) {
	switch {
	case s.isLater():
	case s.flags.Changed("window"):
		return time.Time{}, usageErrorf("--window has a meaning only with --at")
	default:
		return time.Time{}, nil
	}
	at, ok := timetext.ParseTimeOrClock(s.at, time.Now())
	if !ok {
		return at, usageErrorf("--at: %q is no time, such as 02:00, 2026-03-01 02:00 or 2026-03-01T02:00+01:00", s.at)
	}
	body["scheduled_at"], body["window"] = at.Format(time.RFC3339), s.window.String()
	return at, nil
}

// rehearse returns the error that the flags would cause without --dry-run.
func (s *schedule) rehearse() error {
	at, err := s.addTo(map[string]any{})
	if err != nil || !s.isLater() {
		return err
	}
	if err := api.CheckSchedule(at.Format(time.RFC3339), s.window.String()); err != nil {
		return usageErrorf("%w", err)
	}
	if at.Before(time.Now()) {
		return codedErrorf(ExitRefused, "the time of the operation is over already")
	}
	return nil
}

// askWhen returns the question for confirmation, with the time of a scheduled operation.
func askWhen(question string, at time.Time) string {
	if at.IsZero() {
		return question + "?"
	}
	return question + " at " + at.Format("2006-01-02 15:04 MST") + "?"
}

// showScheduled prints an operation that was scheduled.
func (a *App) showScheduled(op *api.Operation, f *format) error {
	text := fmt.Sprintf("%s scheduled for %s, operation %s", op.Kind, op.ScheduledAt, op.ID)
	return f.write(a.Out, op, asLines(text))
}
