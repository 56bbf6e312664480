// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// lowSettingsInterval is how often a paused standby is checked for settings that are too low.
const lowSettingsInterval = 2 * time.Second

// endIfSettingsTooLow ends a standby that can never continue to replay, because the new primary has
// higher settings, such as max_connections. PostgreSQL 14 and later pauses replay in this case and
// waits for an administrator. Reads on the standby would be stale without anybody noticing.
//
// PostgreSQL 13 ends itself in this case. The supervisor starts a standby that has ended with
// settings that are high enough. It does so in a paused cluster, too, because the report about the
// stopped PostgreSQL says why PostgreSQL has ended. pg_wal_replay_resume would also end PostgreSQL,
// but not during a promotion.
func (s *Server) endIfSettingsTooLow(ctx context.Context) {
	c := s.settings.Config()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	k, err := datadir.ReadControl(ctx, c, c.DataDir)
	if err != nil {
		return // the next round tries again
	}
	i, err := s.spare.Connect(ctx, c)
	if err != nil {
		return
	}
	defer i.Close()
	low, err := settingsBelow(ctx, i, k.MinimumSettings)
	if err != nil || len(low) == 0 {
		return
	}
	s.log.Warn("settings are lower than on the primary, and pgvigil ends postgresql for a start with higher settings",
		"settings", strings.Join(low, ", "))
	if err := syscall.Kill(i.Server.PID, syscall.SIGINT); err != nil {
		s.log.Warn("postgresql could not be ended", "error", err)
	}
}

// settingsBelow returns the names of the settings that are lower in the running server than least
// says.
func settingsBelow(ctx context.Context, i *instance.Session, least map[string]int) ([]string, error) {
	var low []string
	for name, value := range least {
		row, err := i.QueryRow(ctx, "SELECT current_setting("+session.QuoteLiteral(name)+")::int < "+strconv.Itoa(value))
		if err != nil {
			return nil, err
		}
		if row[0] == "t" {
			low = append(low, name)
		}
	}
	slices.Sort(low)
	return low, nil
}
