// SPDX-License-Identifier: Apache-2.0

package apps

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// sessionFormat is the application_name of a connection: its target, its client, and how often this
// client has connected.
const sessionFormat = "app-%d-%d-%d"

// session is a row of pg_stat_activity.
type session struct {
	pid               int
	name, from, state string
	target            int
}

func (s session) String() string { return fmt.Sprintf("%s from %s", s.state, s.from) }

// sessionWatch looks for orphaned sessions on the primary.
type sessionWatch struct {
	workload *Workload
	lost     []*lab.Node
	conn     *pgx.Conn
}

func (w *Workload) connectToPrimary(ctx context.Context) (*pgx.Conn, error) {
	primary, err := w.cluster.WaitPrimary(ctx)
	if err != nil {
		return nil, err
	}
	return primary.ConnectSuperuser(ctx)
}

// readSessions returns the sessions that came over the network with the role of the clients, except
// those of the lab itself.
func (s *sessionWatch) readSessions(ctx context.Context) (all []session, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if s.conn == nil || s.conn.IsClosed() {
		if s.conn, err = s.workload.connectToPrimary(ctx); err != nil {
			return nil, err
		}
	}
	rows, _ := s.conn.Query(ctx, `select pid, application_name, host(client_addr), coalesce(state, 'starting')
		from pg_stat_activity where usename = $1 and client_addr is not null and application_name <> 'lab'`,
		s.workload.login.user)
	var row session
	_, err = pgx.ForEachRow(rows, []any{&row.pid, &row.name, &row.from, &row.state}, func() error {
		all = append(all, row)
		return nil
	})
	return all, err
}

// findOrphans returns the sessions that come from a lost host, or whose client has given up the
// connection. A session that waits for a client that hangs is an orphan, too. An idle session of a
// pooler that is alive is none.
func (s *sessionWatch) findOrphans(ctx context.Context, hung []*client) (orphans []session, err error) {
	all, err := s.readSessions(ctx)
	owners := map[string]*client{}
	for _, c := range s.workload.clients {
		c.mu.Lock()
		owners[c.session] = c
		c.mu.Unlock()
	}
	targets := s.workload.Targets
	for _, found := range all {
		_, foreign := fmt.Sscanf(found.name, sessionFormat, &found.target, new(int), new(int))
		if found.name == "" { // a pooler has not used the session yet
			found.target = max(0, slices.IndexFunc(targets, func(t Target) bool { return t.Pooled }))
		}
		owner := owners[found.name]
		switch {
		case slices.ContainsFunc(s.lost, func(n *lab.Node) bool { return n.Address == found.from }):
			orphans = append(orphans, found)
		case foreign != nil, targets[found.target].Pooled && found.state == "idle":
		case owner == nil, slices.Contains(hung, owner) && found.state != "active":
			orphans = append(orphans, found)
		}
	}
	return orphans, err
}

// findLastingOrphans looks twice, because a session needs a moment to end after its connection.
func (s *sessionWatch) findLastingOrphans(ctx context.Context, hung []*client) ([]session, error) {
	before, err := s.findOrphans(ctx, hung)
	if err != nil || len(before) == 0 {
		return nil, err
	}
	sleep.WithContext(ctx, 250*time.Millisecond)
	orphans, err := s.findOrphans(ctx, hung)
	return slices.DeleteFunc(orphans, func(o session) bool {
		return !slices.ContainsFunc(before, func(b session) bool { return b.pid == o.pid && b.name == o.name })
	}), err
}

func (s *sessionWatch) terminate(ctx context.Context, sessions []session) error {
	for _, o := range sessions {
		if _, err := s.conn.Exec(ctx, "select pg_terminate_backend($1)", o.pid); err != nil {
			return fmt.Errorf("end of an orphaned session: %w", err)
		}
	}
	return nil
}

func (s *sessionWatch) close(ctx context.Context) {
	if s.conn != nil {
		_ = s.conn.Close(ctx) // the server may be gone
	}
}
