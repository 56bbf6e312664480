// SPDX-License-Identifier: Apache-2.0

// Package story tells in plain sentences why the leader of a cluster changed. It puts the story
// together from the history in the DCS and from what all members recorded. All functions are pure.
package story

import (
	"fmt"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
)

// Explanation is the story of one change of the leader. Programs must not parse its sentences.
type Explanation struct {
	// Epoch is the epoch that began with the change, and At is when its leader accepted writes.
	Epoch cluster.Epoch `json:"epoch"`
	At    time.Time     `json:"at"`
	Cause cluster.Cause `json:"cause,omitempty"`
	// From is the leader before. It is empty if there was none, or if nobody knows it any more.
	From    string `json:"from,omitempty"`
	Leader  string `json:"leader"`
	Planned bool   `json:"planned"`
	// Title says in a few words what happened and why.
	Title string `json:"title"`
	// GapSeconds is how long there was no primary. It is null if nobody recorded that. Phases are its
	// parts.
	GapSeconds *float64 `json:"gap_seconds"`
	Phases     []Phase  `json:"phases"`
	// WaitSeconds is how long poolers held transactions back. It is null if none did.
	WaitSeconds *float64 `json:"wait_seconds"`
	// Lost says whether acknowledged commits were lost, and LostText says why.
	Lost     Loss   `json:"lost"`
	LostText string `json:"lost_text"`
	// Steps are the events of the change in sentences, the oldest first.
	Steps []Step `json:"steps"`
	// Sentences say what the change meant for clients, and what became of the former leader.
	Sentences []string `json:"sentences"`
	// Events are what the members recorded. Missing are the members whose records are not there.
	Events  []events.Event `json:"events"`
	Missing []string       `json:"missing"`
}

// Phase is a part of the time without a primary. Its name is "detect" or "stop", "elect" or "open".
type Phase struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"seconds"`
	Text    string  `json:"text"`
}

// Step is one sentence of the story with its time.
type Step struct {
	At   time.Time `json:"at"`
	Text string    `json:"text"`
}

// Loss says whether acknowledged commits were lost.
type Loss string

// The values of Loss.
const (
	Nothing  Loss = "nothing"
	Possible Loss = "possible"
	Unknown  Loss = "unknown"
)

// formatTime formats the time of day. If it is another day than that of the change, the date comes
// first.
func formatTime(at, change time.Time, layout string) string {
	if at, day := at.UTC(), change.UTC().Format(time.DateOnly); at.Format(time.DateOnly) != day {
		return at.Format(time.DateOnly + " " + layout)
	}
	return at.UTC().Format(layout)
}

// String returns the whole story as text of several lines.
func (e Explanation) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s.\nEpoch %d began on %s UTC", e.Title, e.Epoch, e.At.UTC().Format("2006-01-02 at 15:04:05"))
	if len(e.Steps) == 0 {
		b.WriteString(".\n")
	} else {
		b.WriteString(":\n")
	}
	for _, s := range e.Steps {
		fmt.Fprintf(&b, "  %s  %s\n", formatTime(s.At.Round(100*time.Millisecond), e.At, "15:04:05.0"), s.Text)
	}
	for _, s := range e.Sentences {
		b.WriteString(s + "\n")
	}
	return b.String()
}
