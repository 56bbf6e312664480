// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// senderWatch watches the walsenders. It wakes the observer as soon as a walsender ends. It also
// makes the observer look often for a while if a walsender is missing or is still catching up. Only
// Run uses it.
type senderWatch struct {
	exits map[int]*process.ExitWatch
	// expectsChange says that the walsenders will probably change again. lastChange is when they
	// last changed.
	expectsChange bool
	lastChange    time.Time

	identities senderIdentities
	// latest is the only field that other goroutines may read.
	latest atomic.Pointer[Replication]
}

// trackSenders takes the current walsenders, and the slots that should have one. It calls ended
// when a walsender ends.
func (w *senderWatch) trackSenders(pids []int, senders []*pluginv1.Sender, slots []string, ended func()) {
	if !slices.Equal(slices.Sorted(maps.Keys(w.exits)), slices.Sorted(slices.Values(pids))) || w.lastChange.IsZero() {
		w.lastChange = time.Now()
	}
	if w.exits == nil {
		w.exits = map[int]*process.ExitWatch{}
	}
	for pid, e := range w.exits {
		if !slices.Contains(pids, pid) {
			e.Close()
			delete(w.exits, pid)
		}
	}
	for _, pid := range pids {
		if w.exits[pid] == nil {
			e := process.WatchExit(pid)
			w.exits[pid] = e
			go e.CallAfterExit(ended)
		}
	}
	w.expectsChange = !allStream(senders, slots)
}

// allStream reports whether every walsender streams and every slot has a walsender.
func allStream(senders []*pluginv1.Sender, slots []string) bool {
	var served []string
	for _, s := range senders {
		if s.GetState() != "streaming" {
			return false
		}
		served = append(served, pgconf.SlotName(s.GetMember()))
	}
	return !slices.ContainsFunc(slots, func(n string) bool { return !slices.Contains(served, n) })
}

// shortenDelay returns the time until the next look. It shortens the given time if the walsenders
// will probably change.
func (w *senderWatch) shortenDelay(wait time.Duration) time.Duration {
	if !w.expectsChange {
		return wait
	}
	return min(wait, max(fastInterval, time.Since(w.lastChange)/10))
}

// close stops watching the walsenders.
func (w *senderWatch) close() {
	for _, e := range w.exits {
		e.Close()
	}
	w.exits, w.expectsChange, w.lastChange, w.identities = nil, false, time.Time{}, senderIdentities{}
	w.latest.Store(nil)
}
