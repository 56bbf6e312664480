// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// Setup waits for as long as the member makes progress, and a minute otherwise.
func TestAwaitMember(t *testing.T) {
	const long = 40 * time.Minute
	fixed := func(state string) func(time.Duration) api.Member {
		return func(time.Duration) api.Member { return api.Member{State: state, Replayed: "0/1"} }
	}
	const standby, late = "a is a standby, and b is the primary.", "a does not work yet."
	for name, c := range map[string]struct {
		// before is the member until it streams.
		before func(since time.Duration) api.Member
		want   string
		within time.Duration
	}{
		"endless start": {fixed("starting"), late, 30 * time.Minute},
		"rewind":        {fixed("rewinding"), standby, long},
		"replay": {func(since time.Duration) api.Member {
			return api.Member{State: "running", Replayed: fmt.Sprintf("0/%d", since/(2*time.Second))}
		}, standby, long},
		"copy":      {fixed("creating replica"), "a still copies the data.", time.Minute},
		"stopped":   {fixed("stopped"), late, time.Minute},
		"no replay": {fixed("running"), late, time.Minute},
		"closed":    {func(time.Duration) api.Member { return api.Member{State: "starting", Closed: true} }, late, time.Minute},
		"failing starts": {func(since time.Duration) api.Member {
			return api.Member{State: []string{"starting", "crashed"}[since/time.Second%2]}
		}, late, 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				site, began := Site{Config: &config.Config{}}, time.Now()
				site.Config.Cluster.Member = "a"
				got, err := AwaitMember(t.Context(), site, func(context.Context) (*api.Status, error) {
					m := api.Member{State: "streaming"}
					if since := time.Since(began); since < long {
						m = c.before(since)
					}
					m.Name = "a"
					s := &api.Status{Members: []api.Member{m}}
					s.Cluster.Leader, s.Self.DCSAgeSeconds, s.Self.Postgres = "b", new(float64), &api.Postgres{Replayed: m.Replayed}
					return s, nil
				})
				took := time.Since(began)
				if got != c.want || errors.Is(err, failure.Timeout) != (c.want == late) || (took-c.within).Abs() > 2*time.Second {
					t.Errorf("after %s: %q, error %v", took, got, err)
				}
			})
		})
	}
}
