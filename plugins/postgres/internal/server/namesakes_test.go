// SPDX-License-Identifier: Apache-2.0

package server

import (
	"slices"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/observe"
)

// Ensure a name stays withheld for a while after its namesake has left, also in a new process.
func TestNamesakeHold(t *testing.T) {
	var m namesakeMemory
	began := time.Now()
	for _, step := range []struct {
		at   time.Duration
		seen map[string]string
		want []string
	}{
		{0, nil, []string{"stored"}},
		{namesakeHold / 2, map[string]string{"n2": "192.0.2.1"}, []string{"n2", "stored"}},
		{namesakeHold + time.Second, nil, []string{"n2"}},
		{2 * namesakeHold, nil, nil},
	} {
		got := m.namesToWithhold([]string{"stored"}, &observe.Replication{At: began.Add(step.at), Namesakes: step.seen})
		if !slices.Equal(got, step.want) || (m.warning() == "") != (len(got) == 0) {
			t.Errorf("after %s: %v, %q", step.at, got, m.warning())
		}
	}
}
