// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/initdb"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// knownPasswordFile contains a verifier of the replication password that this host had at its first
// start, or that it last set as a primary. By this file, the plugin notices a new password also
// after a restart.
const knownPasswordFile = "replication_password.verifier"

// rememberFirstPassword writes knownPasswordFile if the file is missing.
func rememberFirstPassword(c *config.Config) error {
	if _, err := os.Stat(c.StatePath(knownPasswordFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return rememberPassword(c)
}

func rememberPassword(c *config.Config) error {
	verifier, err := initdb.ScramVerifier(c.Replication.Password)
	if err == nil {
		_, err = pgconf.WriteFile(c.OS, c.StatePath(knownPasswordFile), []byte(verifier))
	}
	return err
}

// rotateReplicationPassword gives the replication role the configured password if this password has
// changed in the configuration of this host. Each change is applied once. So a host that has missed
// a rotation does not bring the old password back here.
func (s *Server) rotateReplicationPassword(ctx context.Context, c *config.Config) error {
	known, err := os.ReadFile(c.StatePath(knownPasswordFile))
	if err != nil || initdb.MatchesPassword(string(known), c.Replication) {
		return errors.Join(err, rememberFirstPassword(c))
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
