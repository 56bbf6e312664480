// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"cmp"
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

const (
	// etcdStartPatience is how long setup waits for a first answer of the DCS. Its other members may not be set
	// up yet.
	etcdStartPatience = 6 * time.Second
	// startPatience is how long setup waits for a PostgreSQL that makes no progress. The pauses add up,
	// so a start that fails again and again also ends the waiting.
	startPatience = time.Minute
	// longestStart limits the state "starting". It shows no progress, and may be a standby that waits for WAL.
	longestStart = 30 * time.Minute
	// replayPause is how long a replay may seem to stand still, because the supervisor looks only now and then.
	replayPause = 10 * time.Second
)

// AwaitMember waits until this member works or needs other hosts, and says which. ask returns the status of
// its supervisor.
func AwaitMember(ctx context.Context, site Site, ask func(context.Context) (*api.Status, error)) (string, error) {
	name := site.Config.Cluster.Member
	var idle time.Duration
	var work progress
	for began, last := time.Now(), time.Now(); ; {
		s, err := ask(ctx)
		var own api.Member
		if err == nil {
			own = *cmp.Or(client.FindMember(s, name), &own)
		}
		if err != nil || !work.goesOn(own, s.Self.Postgres) {
			idle += time.Since(last)
		}
		last = time.Now()
		waitsForEtcd := err == nil && s.Self.DCSAgeSeconds == nil || err != nil && site.Etcd != nil
		switch {
		case own.Role == "leader" && own.State == "running":
			return name + " is the primary.", nil
		case own.State == "streaming":
			return name + " is a standby, and " + s.Cluster.Leader + " is the primary.", nil
		case waitsForEtcd && time.Since(began) > etcdStartPatience:
			return name + " waits for etcd. The cluster starts when more than half of etcd's members run and reach each other.", nil
		case idle > startPatience && own.State == "creating replica":
			return name + " still copies the data.", nil
		case idle > startPatience, own.State == "starting" && time.Since(began) > longestStart:
			return name + " does not work yet.", failure.Timeout.Errorf("%[1]s why and %[1]s doctor say what %s waits for",
				site.Instance.Command(), name)
		}
		if !sleep.WithContext(ctx, 200*time.Millisecond) {
			return "", ctx.Err()
		}
	}
}

// progress remembers when the replay of a member last moved.
type progress struct {
	replayed string
	movedAt  time.Time
}

// goesOn reports whether a member creates, rewinds or recovers its data. PostgreSQL tells no position
// before it accepts sessions. A closed standby also counts as starting, but does not recover.
func (p *progress) goesOn(m api.Member, pg *api.Postgres) bool {
	if pg != nil && pg.Replayed != p.replayed {
		if p.replayed != "" {
			p.movedAt = time.Now()
		}
		p.replayed = pg.Replayed
	}
	return m.State == "initializing new cluster" || m.State == "rewinding" || m.State == "starting" && !m.Closed ||
		m.State == "running" && time.Since(p.movedAt) < replayPause
}
