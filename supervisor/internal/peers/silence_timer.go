// SPDX-License-Identifier: Apache-2.0

package peers

import (
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// silenceWatch is the member whose silence must be noticed.
type silenceWatch struct {
	name  string
	after time.Duration
	alarm alarm
	// fired says that the alarm has fired since the last heartbeat.
	fired bool
}

// WatchForSilence makes Changed receive a value once, when a member has been silent for the given
// span. With the name of this member, it does so when nobody has answered this member for that
// long. The next heartbeat or answer starts the time again. An empty name watches nobody.
func (p *Peers) WatchForSilence(name string, after cluster.Span) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := &p.watch
	if w.name == name && w.after == time.Duration(after) {
		return
	}
	w.name, w.after, w.fired = name, time.Duration(after), false
	w.alarm.set(w.timeLimit())
}

// timeLimit returns how long to wait from now on; 0 means for ever.
func (w *silenceWatch) timeLimit() time.Duration {
	if w.name == "" {
		return 0
	}
	return max(w.after, 1)
}

// handleSilence is called when nothing has arrived for the span.
func (p *Peers) handleSilence() {
	p.mu.Lock()
	p.watch.fired = p.watch.name != ""
	p.mu.Unlock()
	p.wakeLoop()
}

// hasFired reports whether a member has been silent for the span.
func (w *silenceWatch) hasFired(name string) bool { return w.name == name && w.fired }

// restartAlarm starts the time from the beginning.
func (w *silenceWatch) restartAlarm(name string) {
	if w.name == name {
		w.fired = false
		w.alarm.set(w.timeLimit())
	}
}
