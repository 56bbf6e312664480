// SPDX-License-Identifier: Apache-2.0

package pgconf

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
)

// Members must notice a lost stream within seconds. The site's subscribers, subscriptions, backup
// tools and clients must not get such timeouts. See ADR 0047.
const (
	// streamingTimeouts and senderTimeoutOption are parts of primary_conninfo. The option applies
	// to the one walsender that serves this standby.
	streamingTimeouts = "connect_timeout='3' keepalives_idle='5' keepalives_interval='2' keepalives_count='3' " +
		"tcp_user_timeout='5000'"
	senderTimeoutOption = " options='-c wal_sender_timeout=5s'"

	// standbyFile contains standbyTimeouts on a standby, and no setting on a primary. PostgreSQL
	// has these settings only for the whole server. But subscriptions, which also use them, run
	// only on a primary. The file comes before the site's settings, so these settings win.
	standbyFile     = "postgresql.standby.conf"
	standbyHeader   = "# Written by pgvigil: defaults that apply only while this server is a standby.\n"
	standbyInclude  = "include_if_exists '" + standbyFile + "'\n"
	standbyTimeouts = `wal_receiver_status_interval = '1s'
wal_receiver_timeout = '5s'
wal_retrieve_retry_interval = '100ms'
`
)

// siteSets reports whether the configuration, the settings for the whole cluster,
// postgresql.base.conf or ALTER SYSTEM set a parameter on this host.
func siteSets(c *config.Config, name string) bool {
	_, configured := c.Parameters[name]
	return configured || slices.ContainsFunc(siteFileLines(c), func(l fileLine) bool {
		return ParameterName(l.text) == name
	})
}

// writeStandbyTimeouts gives a standby its timeouts. It never removes them, so the files do not
// change in the middle of a promotion.
func writeStandbyTimeouts(c *config.Config, dir string) (changed bool, err error) {
	if !Exists(dir, "standby.signal") {
		return false, nil
	}
	return WriteFile(c.OS, filepath.Join(dir, standbyFile), []byte(standbyHeader+standbyTimeouts))
}

// RemoveStandbyTimeouts removes the timeouts of a standby from the files of a promoted server, and
// reports whether they were still there.
func RemoveStandbyTimeouts(c *config.Config) (changed bool, err error) {
	path := filepath.Join(c.DataDir, standbyFile)
	if info, err := os.Stat(path); err != nil || info.Size() <= int64(len(standbyHeader)) || Exists(c.DataDir, "standby.signal") {
		return false, nil
	}
	return WriteFile(c.OS, path, []byte(standbyHeader))
}
