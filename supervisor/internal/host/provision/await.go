// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"context"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

const (
	// etcdStartPatience is how long setup waits for a first answer of the DCS. Its other members may not be set
	// up yet.
	etcdStartPatience = 6 * time.Second
	// startPatience is how long setup waits for PostgreSQL.
	startPatience = time.Minute
)

// AwaitMember waits until this member works or needs other hosts, and says which. ask returns the status of
// its supervisor.
func AwaitMember(ctx context.Context, site Site, ask func(context.Context) (*api.Status, error)) (string, error) {
	name := site.Config.Cluster.Member
	for began := time.Now(); ; {
		s, err := ask(ctx)
		var own api.Member
		if err == nil {
			if i := slices.IndexFunc(s.Members, func(m api.Member) bool { return m.Name == name }); i >= 0 {
				own = s.Members[i]
			}
		}
		waitsForEtcd := err == nil && s.Self.DCSAgeSeconds == nil || err != nil && site.Etcd != nil
		switch waited := time.Since(began); {
		case own.Role == "leader" && own.State == "running":
			return name + " is the primary.", nil
		case own.State == "streaming":
			return name + " is a standby, and " + s.Cluster.Leader + " is the primary.", nil
		case waitsForEtcd && waited > etcdStartPatience:
			return name + " waits for etcd. The cluster starts when more than half of etcd's members run and reach each other.", nil
		case waited > startPatience && own.State == "creating replica":
			return name + " still copies the data.", nil
		case waited > startPatience:
			return name + " does not work yet.", failure.Timeout.Errorf("%[1]s why and %[1]s doctor say what %s waits for",
				site.Instance.Command(), name)
		}
		if !sleep.WithContext(ctx, 200*time.Millisecond) {
			return "", ctx.Err()
		}
	}
}
