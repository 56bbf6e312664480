// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
)

// nagiosState is an exit code that Nagios, Icinga and similar systems expect from a check.
type nagiosState int

const (
	nagiosOK nagiosState = iota
	nagiosWarning
	nagiosCritical
	// nagiosUnknown means that the check itself cannot work, for example because of a wrong option.
	nagiosUnknown
)

// String returns the word with which the output begins.
func (s nagiosState) String() string { return [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[s] }

// lagLimits are the lags in bytes above which a standby is a problem. 0 means no limit.
type lagLimits struct{ warning, critical uint64 }

func parseLagLimits(warning, critical string) (l lagLimits, err error) {
	for _, limit := range []struct {
		flag, text string
		into       *uint64
	}{{"--warning", warning, &l.warning}, {"--critical", critical, &l.critical}} {
		if limit.text == "" {
			continue
		}
		if *limit.into, err = api.ParseSize(limit.text); err != nil {
			return l, usageErrorf("%s: %w", limit.flag, err)
		}
	}
	return l, nil
}

// checkForNagios prints the state of the cluster as one line: the state, a text, and figures for
// graphs. The exit code of the returned error is a nagiosState.
func (a *App) checkForNagios(ctx context.Context, warning, critical string) error {
	limits, err := parseLagLimits(warning, critical)
	if err != nil {
		return a.tellNagios(nagiosUnknown, err.Error(), "")
	}
	client, err := a.supervisorClient()
	if err != nil {
		return a.tellNagios(nagiosUnknown, err.Error(), "")
	}
	s, err := client.Status(ctx)
	switch {
	case err != nil && codeOf(err) == ExitPermission:
		return a.tellNagios(nagiosUnknown, err.Error(), "")
	case err != nil:
		return a.tellNagios(nagiosCritical, err.Error(), "")
	}
	state, text := judgeForNagios(s, limits)
	return a.tellNagios(state, s.Cluster.Name+": "+text, figures(s, limits))
}

// tellNagios prints the line. A vertical bar separates the text and the figures, so the text must
// not contain one.
func (a *App) tellNagios(state nagiosState, text, figures string) error {
	line := fmt.Sprintf("PGVIGIL %s - %s", state, strings.ReplaceAll(makePrintable(text), "|", "/"))
	if figures != "" {
		line += " | " + figures
	}
	if err := printf(a.Out, "%s", asLines(line)); err != nil || state == nagiosOK {
		return err
	}
	return silentExit(int(state))
}

// judgeForNagios returns the state of the cluster, and the problems in words.
func judgeForNagios(s *api.Status, limits lagLimits) (nagiosState, string) {
	state, problems := nagiosOK, []string(nil)
	if v := s.Judge(); v.Severity != health.OK {
		state, problems = nagiosCritical, []string{v.Problems()}
		if v.Severity == health.Warning {
			state = nagiosWarning
		}
	}
	if name, lag := largestLag(s); name != "" {
		behind := fmt.Sprintf("%s is %s behind", name, formatSize(lag))
		switch {
		case limits.critical > 0 && lag > limits.critical:
			state, problems = nagiosCritical, append(problems, behind)
		case limits.warning > 0 && lag > limits.warning:
			state, problems = max(state, nagiosWarning), append(problems, behind)
		}
	}
	if state == nagiosOK {
		return state, fmt.Sprintf("%s leads in epoch %d, standbys that stream: %d", s.Cluster.Leader, s.Cluster.Epoch, streamingStandbys(s))
	}
	return state, strings.Join(problems, "; ")
}

// largestLag returns the standby that is farthest behind the leader. It ignores members with the
// tag nofailover, because such a member may be delayed on purpose. The name is empty if no lag is
// known.
func largestLag(s *api.Status) (name string, lag uint64) {
	for _, m := range s.Members {
		if m.ReplayLag != nil && !m.NoFailover && (name == "" || *m.ReplayLag > lag) {
			name, lag = m.Name, *m.ReplayLag
		}
	}
	return name, lag
}

func streamingStandbys(s *api.Status) int {
	n := 0
	for _, m := range s.Members {
		if m.Role == "replica" && m.State == "streaming" {
			n++
		}
	}
	return n
}

// figures returns the figures in the form name=value;warning;critical;minimum. "U" means that the
// value is not known.
func figures(s *api.Status, limits lagLimits) string {
	lag := "U"
	if name, bytes := largestLag(s); name != "" {
		lag = fmt.Sprintf("%dB;%s;%s;0", bytes, formatLimit(limits.warning), formatLimit(limits.critical))
	}
	return fmt.Sprintf("lag=%s standbys=%d;;;0", lag, streamingStandbys(s))
}

func formatLimit(bytes uint64) string {
	if bytes == 0 {
		return ""
	}
	return strconv.FormatUint(bytes, 10)
}
