// SPDX-License-Identifier: Apache-2.0

package server

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/rewind"
)

// Ensure a clone is due only if the source has refused every login for a rewind for a long time
// without a break.
func TestCloneOnlyAfterLongRefusal(t *testing.T) {
	s, now := &Server{}, time.Now()
	refused := fmt.Errorf("%w: %w", rewind.ErrTryLater, rewind.ErrLoginRefused)
	for _, step := range []struct {
		after    time.Duration
		err      error
		hopeless bool
	}{
		{0, refused, false}, {copyAfter - 1, refused, false}, {copyAfter, rewind.ErrTryLater, false},
		{copyAfter, refused, false}, {2*copyAfter - 1, refused, false}, {2 * copyAfter, refused, true},
	} {
		got := s.escalateLoginRefusal(step.err, now.Add(step.after))
		if errors.Is(got, rewind.ErrNeedsClone) != step.hopeless || !errors.Is(got, step.err) {
			t.Errorf("after %s: %v became %v", step.after, step.err, got)
		}
	}
	if err := s.escalateLoginRefusal(fmt.Errorf("%w: %w", rewind.ErrSameTimelines, refused), now.Add(3*copyAfter)); err != nil {
		t.Errorf("data that do not differ: %v", err)
	}
}
