// SPDX-License-Identifier: Apache-2.0

package core

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

func TestMayHaveCommitAfter(t *testing.T) {
	for _, c := range []struct {
		fork, end cluster.LSN
		want      bool
	}{
		{8000, 8000, false},
		{8000, 8040, true},
		{8152, 8192, true},
		{8184, 8192, false},
	} {
		if got := mayHaveCommitAfter(c.fork, c.end); got != c.want {
			t.Errorf("fork at %d, end at %d: got %t", c.fork, c.end, got)
		}
	}
}
