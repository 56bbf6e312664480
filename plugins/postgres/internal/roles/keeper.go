// SPDX-License-Identifier: Apache-2.0

// Package roles alone creates and changes the roles that pgvigil needs, and their passwords.
package roles

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Keeper keeps the roles of a primary as the members and the pooler need them.
type Keeper struct {
	log    *slog.Logger
	config func() *config.Config
	spare  *instance.Spare
	wake   func()

	// Only Maintain uses these fields.
	ownChecked, replicationChecked time.Time
	password, pooler               roleTask

	lastRepair atomic.Pointer[roleRepair]
}

// New allocates a Keeper. config returns the configuration in force. wake is called when RoleRepair
// has something new to show.
func New(log *slog.Logger, config func() *config.Config, spare *instance.Spare, wake func()) *Keeper {
	return &Keeper{log: log, config: config, spare: spare, wake: wake}
}

// Maintain does the checks and repairs that are due while the server is in the state st. slots are
// those of the other members. Calls must not overlap.
func (s *Keeper) Maintain(ctx context.Context, st *pluginv1.ObserveResponse, slots []string) {
	now := time.Now()
	switch st.GetRole() {
	case pluginv1.Role_ROLE_STANDBY:
		// Do not check the roles in the first moments after a promotion.
		s.ownChecked, s.replicationChecked = now, now.Add(time.Second-replicationRoleInterval)
	case pluginv1.Role_ROLE_PRIMARY:
		if now.Sub(s.ownChecked) > ownRoleInterval {
			s.ownChecked = now
			s.repairOwnRole(ctx)
		}
		if now.Sub(s.replicationChecked) > replicationRoleInterval && missesMember(st, slots) {
			s.replicationChecked = now
			s.repairReplicationRole(ctx)
		}
		s.password.runWhenDue(ctx, s, "replication", s.rotateReplicationPassword)
		s.pooler.runWhenDue(ctx, s, "pooler", s.repairPoolerRole)
	}
}

// roleTaskInterval is how often a primary repeats a roleTask.
const roleTaskInterval = 10 * time.Second

// roleTask times work on a role that follows the configuration.
type roleTask struct {
	config  *config.Config // the configuration of the last run
	next    time.Time
	failure string // the error of the last run
}

// runWhenDue runs work at once for a new configuration, and then at intervals. After a new failure
// it tries again soon, because a lock is the usual cause. It logs a lasting failure once.
func (t *roleTask) runWhenDue(ctx context.Context, s *Keeper, block string, work func(context.Context, *config.Config) error) {
	c := s.config()
	if c == t.config && time.Now().Before(t.next) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	err := work(ctx, c)
	t.config, t.next = c, time.Now().Add(roleTaskInterval)
	switch {
	case err == nil:
		t.failure = ""
	case err.Error() != t.failure:
		t.failure, t.next = err.Error(), time.Now().Add(time.Second)
		s.log.Warn("role is not as configured, and pgvigil tries again", "block", block, "error", err)
	}
}
