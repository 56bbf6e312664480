// SPDX-License-Identifier: Apache-2.0

package apps

import (
	"fmt"
	"strings"
	"time"
)

// Report has one result for each target, in the order of the targets.
type Report []Result

// Result is what the clients of one target saw.
type Result struct {
	Target string
	// Gap is the longest time between two commits of one client. It includes the client's pause and
	// its own statements. Idle clients do not count. Hung clients count only if all others hang, too.
	Gap time.Duration
	// Hung describes the clients that did not commit again.
	Hung                             []string
	FailedStatements, FailedConnects int
	FirstError                       string
	// Orphans describes the sessions that stayed on the primary without a client.
	Orphans []string
	// OrphanedFor is how long Measure saw such sessions, even if they ended in time.
	OrphanedFor time.Duration
	// FalseGreen says that the monitoring found nothing wrong while a client had not been able to
	// commit for three seconds.
	FalseGreen bool
}

func (r Result) String() string {
	text := fmt.Sprintf("%s: gap %s, %d failed statements, %d failed connects",
		r.Target, r.Gap.Round(time.Millisecond), r.FailedStatements, r.FailedConnects)
	if len(r.Hung) > 0 {
		text += fmt.Sprintf(", %d HUNG (%s)", len(r.Hung), strings.Join(r.Hung, ", "))
	}
	if len(r.Orphans) > 0 {
		text += fmt.Sprintf(", %d ORPHANED (%s)", len(r.Orphans), strings.Join(r.Orphans, ", "))
	} else if r.OrphanedFor > 0 {
		text += fmt.Sprintf(", sessions without a client for %s", r.OrphanedFor.Round(time.Millisecond))
	}
	if r.FalseGreen {
		text += ", monitoring was GREEN"
	}
	if r.FirstError != "" {
		text += fmt.Sprintf("; first error: %.200s", strings.Join(strings.Fields(r.FirstError), " "))
	}
	return text
}

func (r Report) String() string {
	var text strings.Builder
	for _, result := range r {
		fmt.Fprintf(&text, "\n    %s", result)
	}
	return text.String()
}
