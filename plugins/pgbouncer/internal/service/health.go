// SPDX-License-Identifier: Apache-2.0

package service

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/pgbouncer/internal/console"
	"github.com/pgvigil/pgvigil/plugins/sdk"
)

// healthTimeout is the timeout of a health check. It leaves time to say which console does not
// answer.
const healthTimeout = sdk.HealthBound - 200*time.Millisecond

// Health reports whether every PgBouncer serves clients and could be paused now.
func (r *Router) Health(ctx context.Context) (bool, string) {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	s := r.takeSnapshot()
	var problems []string
	errs := callInParallel(s.instances, func(i *instance) error { return s.checkInstance(ctx, i) })
	r.noneRuns.Store(len(errs) > 0 && !slices.ContainsFunc(errs, func(err error) bool { return !console.IsNotListening(err) }))
	for _, err := range errs {
		if err != nil {
			problems = append(problems, err.Error())
		}
	}
	if len(problems) > 0 {
		return false, strings.Join(problems, "; ")
	}
	return true, fmt.Sprintf("PgBouncers that answer and can be paused: %d", len(s.instances))
}

// PassesClients reports whether a PgBouncer ran at the last health check. Only that none ran is known to
// stop all clients.
func (r *Router) PassesClients() (passes, known bool) {
	none := r.noneRuns.Load()
	return !none, none
}

// checkInstance returns what is wrong with a PgBouncer, or what would prevent a pause.
func (s snapshot) checkInstance(ctx context.Context, i *instance) error {
	if fault := i.configError.Load(); fault != nil {
		return *fault
	}
	pools, err := i.console.Query(ctx, "SHOW POOLS")
	if err != nil {
		return err
	}
	sessions := describeUsedPools(pools, func(pool console.Row) bool {
		return pool["pool_mode"] == "session" && s.pausesDatabase(pool["database"])
	})
	if s.examine && s.body.File != nil {
		if err := s.checkInclude(ctx, i); err != nil {
			return err
		}
	}
	if sessions != "" {
		return fmt.Errorf("console %q: %s: a pause would have to wait until they end: set pool_mode = transaction, "+
			"or leave the database out of databases", i.console.Name, sessions)
	}
	if err := i.checkWaitingClients(pools); err != nil {
		return err
	}
	return i.tryListener(ctx)
}

// pausesDatabase reports whether a pause includes this database.
func (s snapshot) pausesDatabase(database string) bool {
	return len(s.body.Databases) == 0 || slices.Contains(s.body.Databases, database)
}

// whyBusy describes why PgBouncer has not paused a target yet.
func (t *target) whyBusy(ctx context.Context) string {
	pools, err := t.console.Query(ctx, "SHOW POOLS")
	if err != nil {
		return "no answer"
	}
	what := describeUsedPools(
		pools,
		func(pool console.Row) bool { return t.Database == "" || t.Database == pool["database"] },
	)
	if what == "" {
		return "the pause took too long"
	}
	return what
}

// describeUsedPools lists the matching pools that use connections to the server.
func describeUsedPools(pools []console.Row, match func(console.Row) bool) string {
	var out []string
	for _, p := range pools {
		if p["sv_active"] != "0" && p["database"] != "pgbouncer" && match(p) {
			out = append(out, fmt.Sprintf("database %q, user %q: %s in use in pool_mode %s",
				p["database"], p["user"], p["sv_active"], p["pool_mode"]))
		}
	}
	return strings.Join(out, ", ")
}
