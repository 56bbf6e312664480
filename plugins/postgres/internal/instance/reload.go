// SPDX-License-Identifier: Apache-2.0

package instance

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// reloadLimit is how long settings may take to come into force.
const reloadLimit = 10 * time.Second

var errNotInForce = errors.New("settings did not take effect: another source overrides postgresql.conf")

// ReloadIfNeeded makes the server read its files, unless it has already read them as they are now.
// It also helps if an earlier call was cut off between writing and reloading.
func (i *Session) ReloadIfNeeded(ctx context.Context, in pgconf.Intent) error {
	v, err := i.ReadSettings(ctx)
	if err != nil {
		return err
	}
	if v.matchesIntent(i.Config, in) && !pgconf.LastWriteTime(i.Config).After(v.loaded) {
		return nil
	}
	return i.ReloadAndWait(ctx, in)
}

// ReloadAndWait makes the server read its files, and waits until the settings are in force in this
// session. The other processes follow at once.
func (i *Session) ReloadAndWait(ctx context.Context, in pgconf.Intent) error {
	if err := i.SendReload(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, reloadLimit, errNotInForce)
	defer cancel()
	return Poll(ctx, time.Millisecond, func() (bool, error) {
		v, err := i.ReadSettings(ctx)
		return err == nil && v.matchesIntent(i.Config, in), err
	})
}

// SendReload makes the server read its files, and does not wait.
func (i *Session) SendReload() error { return syscall.Kill(i.Server.PID, syscall.SIGHUP) }

// Reload makes the running server read its files. It does nothing if no server runs.
func Reload(c *config.Config) error {
	m, running, err := datadir.FindPostmaster(c.DataDir)
	if err == nil && running {
		err = syscall.Kill(m.PID, syscall.SIGHUP)
	}
	return err
}

// ReloadAllProcesses makes the server read its files, and returns the new settings once every
// process of the server has been told.
//
// The postmaster handles a SIGHUP before it accepts the next connection. It then reads the files
// and signals all processes immediately one after the other. So if a connection is requested after
// the SIGHUP was sent, and the server answers on it, all processes have been signalled.
func (i *Session) ReloadAllProcesses(ctx context.Context, in pgconf.Intent) (v Settings, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, reloadLimit, errNotInForce)
	defer cancel()
	err = Poll(ctx, time.Millisecond, func() (bool, error) {
		if err := i.SendReload(); err != nil {
			return false, err
		}
		if !session.IsAnswering(ctx, i.Server.Address) {
			return false, errors.New("PostgreSQL accepts no connections")
		}
		v, err = i.ReadSettings(ctx)
		return err == nil && v.matchesIntent(i.Config, in), err
	})
	return v, err
}

// Settings contains the settings that a session sees.
type Settings struct {
	conninfo, slot string
	// RestoreCommand and SyncNames are restore_command and synchronous_standby_names.
	RestoreCommand, SyncNames string
	// SupportsFailoverSlots says that the server can have logical slots that standbys copy.
	SupportsFailoverSlots bool
	// loaded is when the server read its files.
	loaded time.Time
	// Recovering is true for a standby. StartupPID is the PID of the process that does the recovery.
	// This process still exists for a moment after a standby has become a primary.
	Recovering bool
	StartupPID int
}

// ReadSettings returns the settings that this session sees.
func (i *Session) ReadSettings(ctx context.Context) (v Settings, err error) {
	row, err := i.QueryRow(ctx, `SELECT current_setting('primary_conninfo'), current_setting('primary_slot_name'),
 current_setting('restore_command'), current_setting('synchronous_standby_names'),
 (extract(epoch FROM pg_conf_load_time()) * 1e6)::bigint,
 (SELECT pid FROM pg_stat_get_activity(NULL) WHERE backend_type = 'startup'), pg_is_in_recovery(),
 current_setting('wal_level') = 'logical' AND current_setting('server_version_num')::int >= 170000`)
	if err != nil {
		return v, err
	}
	r := session.Row{Cells: row}
	v = Settings{
		conninfo: row[0], slot: row[1], RestoreCommand: row[2], SyncNames: pgconf.WithoutMarks(row[3]),
		loaded: time.UnixMicro(r.Int(4, 10)), StartupPID: int(r.Int(5, 10)), Recovering: row[6] == "t",
		SupportsFailoverSlots: row[7] == "t",
	}
	return v, r.Err
}

// matchesIntent reports whether upstream, slot and synchronous_standby_names are as the intent
// says.
func (v Settings) matchesIntent(c *config.Config, in pgconf.Intent) bool {
	return v.conninfo == pgconf.PrimaryConninfo(c, in.Upstream) && v.slot == pgconf.PrimarySlot(c, in.Upstream) &&
		v.SyncNames == in.SyncNamesNow()
}
