// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
)

// clientsDuringStage says what clients notice in each stage of a handover.
var clientsDuringStage = map[string]string{
	"prepare": "clients work as usual", "hold clients": "clients of poolers wait",
	"stop": "no primary", "elect": "no primary", "open": "no primary",
	"let go": "clients of poolers wait",
}

// describeHandover says how long each stage took.
func describeHandover(h *api.Handover) string {
	if h == nil {
		return ""
	}
	t := &table{head: []string{"Stage", "Took", "Meanwhile"}}
	for _, s := range h.Stages {
		if s.Seconds > 0 {
			t.addRow(s.Name, formatMilliseconds(s.Seconds), clientsDuringStage[s.Name])
		}
	}
	return t.String() + asLines(describeGap(h))
}

func describeGap(h *api.Handover) string {
	if h.GapSeconds == nil {
		return "the new leader does not accept writes yet; pgvigil list shows its state"
	}
	text := "no primary for " + formatMilliseconds(*h.GapSeconds)
	if h.WaitSeconds != nil {
		text += "; clients of poolers waited for " + formatMilliseconds(*h.WaitSeconds)
	}
	return text
}

func formatMilliseconds(seconds float64) string { return fmt.Sprintf("%.0f ms", seconds*1000) }

// showForecast prints what a switchover would do. If the switchover is not possible, it returns an
// error.
func (a *App) showForecast(ctx context.Context, c *rest.Client, before *api.Status, from, to string, f *format) error {
	out, err := fetchForecast(ctx, c, before, from, to)
	if err != nil {
		return err
	}
	if f.isText() && !out.Possible {
		return codedErrorf(ExitRefused, "a switchover from %s is not possible: %s", out.Leader, out.Blocker)
	}
	return f.write(a.Out, *out, makeLinesPrintable(strings.Join(describeForecast(out), "\n"))+"\n")
}

// fetchForecast asks the leader what a switchover would do.
func fetchForecast(ctx context.Context, c *rest.Client, before *api.Status, from, to string) (*api.Forecast, error) {
	c, err := c.ForMember(before, before.Cluster.Leader)
	if err != nil {
		return nil, err
	}
	var out api.Forecast
	query := url.Values{"leader": {from}, "candidate": {to}}
	return &out, c.Get(ctx, "/v1/switchover?"+query.Encode(), &out)
}

func describeForecast(f *api.Forecast) []string {
	out := []string{fmt.Sprintf("%s would hand over to %s", f.Leader, f.Candidate)}
	for _, u := range f.Unfit {
		out = append(out, fmt.Sprintf("%s cannot take over: %s", u.Name, u.Why))
	}
	if f.ReceiveLag > 0 || f.ReplayLag > 0 {
		out = append(
			out,
			fmt.Sprintf(
				"%s still has to receive %s of WAL, and to replay %s",
				f.Candidate,
				formatSize(f.ReceiveLag),
				formatSize(f.ReplayLag),
			),
		)
	}
	for _, h := range f.Hindrances {
		out = append(out, h.What)
	}
	if len(f.Poolers) > 0 {
		out = append(out, "poolers will hold their clients back on "+strings.Join(f.Poolers, ", "))
	} else {
		out = append(out, "there are no poolers: clients lose their connections and must connect again")
	}
	if f.GapSeconds != nil {
		return append(
			out,
			fmt.Sprintf("in the last switchover, there was no primary for %s",
				formatMilliseconds(*f.GapSeconds)),
		)
	}
	return append(
		out,
		"it is not known how long there will be no primary, because this supervisor has seen no switchover since it started",
	)
}
