// SPDX-License-Identifier: Apache-2.0

package roles

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// knownPasswordFile contains a verifier of the replication password that this host had at its first
// start, or that it last set as a primary. By this file, the plugin notices a new password also
// after a restart.
const knownPasswordFile = "replication_password.verifier"

// RememberFirstPassword writes knownPasswordFile if the file is missing.
func RememberFirstPassword(c *config.Config) error {
	if _, err := os.Stat(c.StatePath(knownPasswordFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return rememberPassword(c)
}

func rememberPassword(c *config.Config) error {
	verifier, err := scramVerifier(c.Replication.Password)
	if err == nil {
		_, err = pgconf.WriteFile(c.OS, c.StatePath(knownPasswordFile), []byte(verifier))
	}
	return err
}

// rotateReplicationPassword gives the replication role the configured password if this password has
// changed in the configuration of this host. Each change is applied once. So a host that has missed
// a rotation does not bring the old password back here.
func (s *Keeper) rotateReplicationPassword(ctx context.Context, c *config.Config) error {
	known, err := os.ReadFile(c.StatePath(knownPasswordFile))
	if err != nil || matchesPassword(string(known), c.Replication) {
		return errors.Join(err, RememberFirstPassword(c))
	}
	i, err := instance.Open(ctx, c)
	if err != nil {
		return err
	}
	defer i.Close()
	if _, err := i.Query(ctx, beginRoleChangeSQL); err != nil {
		return err
	}
	changed, err := setPassword(ctx, i.Conn, c, c.Replication)
	if err != nil {
		return err
	}
	if _, err := i.Query(ctx, "COMMIT"); err != nil {
		return err
	}
	if changed {
		s.log.Info("replication role has the new password of the configuration", "role", c.Replication.Username)
	}
	return rememberPassword(c)
}

// setPassword gives a role its configured password, and reports whether that was necessary. It does
// not create a missing role. The session must have run beginRoleChangeSQL.
func setPassword(ctx context.Context, conn *session.Conn, c *config.Config, role config.Account) (bool, error) {
	sets, err := conn.Query(ctx, "SELECT rolpassword FROM pg_authid WHERE rolname = "+session.QuoteLiteral(role.Username))
	if err != nil || len(sets[0]) == 0 {
		return false, err
	}
	if role.Password == "" || allowsRemoteLogin(c, sets[0][0][0], role) {
		return false, nil
	}
	clause, err := passwordClause(c, role)
	if err != nil {
		return false, err
	}
	_, err = conn.Query(ctx, "ALTER ROLE "+session.QuoteIdentifier(role.Username)+clause)
	return true, err
}
