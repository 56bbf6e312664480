// SPDX-License-Identifier: Apache-2.0

// Package doctor checks whether a host is ready for pgvigil, based on its configuration. It works
// before the supervisor is started for the first time, and while it runs.
//
// The doctor changes nothing: it arms no watchdog and routes nothing. It only writes a file of some
// kilobytes to measure the speed of the disk.
package doctor

import (
	"fmt"
	"strings"
	"sync"
)

// Severity says how serious a finding is.
type Severity string

// The severities, the best first.
const (
	OK Severity = "ok"
	// Note is something that is good to know.
	Note Severity = "note"
	// Warning is something that an operator should look at.
	Warning Severity = "warning"
	// Error prevents pgvigil, or a part of it, from working.
	Error Severity = "error"
)

// Finding is the result for one thing that was checked.
type Finding struct {
	// ID is the topic and the thing that was checked, such as "ports.api".
	ID       string   `json:"id"`
	Topic    string   `json:"topic"`
	Severity Severity `json:"severity"`
	// Found says what the doctor found. Change says what to do about it. Change is empty if there
	// is nothing to do, or if Found says it already.
	Found  string `json:"found"`
	Change string `json:"change,omitempty"`
}

// report collects the findings of one check. The check may still add findings after the doctor
// stopped waiting for it.
type report struct {
	mu   sync.Mutex
	list []Finding
}

func (r *report) add(severity Severity, id, change, found string) {
	topic, _, _ := strings.Cut(id, ".")
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = append(r.list, Finding{id, topic, severity, found, change})
}

func (r *report) ok(id, found string, args ...any) { r.add(OK, id, "", fmt.Sprintf(found, args...)) }

func (r *report) note(id, change, found string, args ...any) {
	r.add(Note, id, change, fmt.Sprintf(found, args...))
}

func (r *report) warn(id, change, found string, args ...any) {
	r.add(Warning, id, change, fmt.Sprintf(found, args...))
}

func (r *report) fail(id, change, found string, args ...any) {
	r.add(Error, id, change, fmt.Sprintf(found, args...))
}

// copyFindings returns a copy of the findings so far.
func (r *report) copyFindings() []Finding {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]Finding(nil), r.list...)
}
