// SPDX-License-Identifier: Apache-2.0

package slots

import (
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/observe"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

func TestSlotChooser(t *testing.T) {
	// A step has the positions of a and b, and the list that must follow. 0 means that the standby is gone.
	type step struct {
		after time.Duration
		a, b  wal.LSN
		want  string
	}
	const tick = 200 * time.Millisecond // as often as the server is asked
	for names, steps := range map[string][]step{
		`ANY 1 ("a", "b")`: {
			{tick, 1, 2, "a"}, {tick, 2, 3, "a"}, // b is only a moment ahead
			{tick, 2, 4, "b"}, {tick, 6, 4, "b"}, {tick, 7, 4, "b"}, {swapPause, 8, 4, "a"},
			{tick, 0, 4, "b"}, {time.Hour, 0, 0, "b"},
		},
		"": {{tick, 0, 0, ""}, {tick, 1, 2, "b"}, {tick, 3, 0, "a"}, {tick, 0, 0, "a"}, {lastStandbyPatience, 0, 0, ""}},
	} {
		var c Chooser
		in, now := pgconf.Intent{SyncNames: names, Slots: []string{"a", "b"}, HoldsConsumers: true}, time.Now()
		for n, s := range steps {
			now = now.Add(s.after)
			in.PreferredSlots = c.Choose(in, &observe.Replication{At: now, Flushed: map[string]wal.LSN{"a": s.a, "b": s.b}})
			if got := strings.Join(in.StandbySlots(), ","); got != s.want {
				t.Errorf("%q, step %d: got %q, want %q", names, n, got, s.want)
			}
		}
	}
}
