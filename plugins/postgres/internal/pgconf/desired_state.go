// SPDX-License-Identifier: Apache-2.0

package pgconf

import (
	"fmt"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
)

// Peer is another member, with the address at which PostgreSQL reaches it.
type Peer struct {
	// Name of the member.
	Name string `json:"name"`
	// Host is a host name or an address.
	Host string `json:"host"`
	// Port is the port of PostgreSQL.
	Port uint16 `json:"port"`
	// StreamOnly keeps restore_command empty, so that the standby gets WAL by streaming only.
	StreamOnly bool `json:"stream_only,omitempty"`
	// NoSlot says that the peer has no replication slot for this member. Without a slot, the peer
	// keeps only wal_keep_size of WAL for the standby.
	NoSlot bool `json:"no_slot,omitempty"`
}

// Intent is what the supervisor wants from PostgreSQL in addition to the configuration. It is
// stored on disk, so that PostgreSQL starts in the same state after a restart of the plugin. For
// example, a detached standby stays detached.
type Intent struct {
	// Upstream is the member to stream from. If it is nil, the standby receives no WAL and restores
	// none from the archive.
	Upstream *Peer `json:"upstream,omitempty"`
	// SyncNames is the value of synchronous_standby_names, unless CommitsBlocked is set.
	SyncNames string `json:"synchronous_standby_names,omitempty"`
	// CommitsBlocked says that BlockingSyncNames is in force instead of SyncNames. A standby keeps
	// this until it has opened as a primary, because a promotion may be under way.
	CommitsBlocked bool `json:"commits_blocked,omitempty"`
	// Claim is the WAL position that the last promotion had to reach. It is nil if there was none.
	Claim *Claim `json:"claim,omitempty"`
	// StandbysKeptOut says that pg_hba.conf rejects replication. Nobody may follow a standby that
	// has voted with WAL that it has not replayed, until PostgreSQL has confirmed the claim.
	StandbysKeptOut bool `json:"standbys_kept_out,omitempty"`
	// Withheld are names that may not acknowledge commits, because a replication client that is no
	// member has used them. They are in lower case. See withheldSuffix.
	Withheld []string `json:"withheld,omitempty"`
	// HoldsConsumers says that pgvigil sets synchronized_standby_slots. PreferredSlots are the slots
	// to list there if SyncNames allows it. See StandbySlots.
	HoldsConsumers bool     `json:"holds_consumers,omitempty"`
	PreferredSlots []string `json:"preferred_slots,omitempty"`
	// Slots are the names of the physical slots that pgvigil made.
	Slots []string `json:"slots,omitempty"`
	// RaisedSettings are the settings that were raised at the last start. A standby needs at least
	// the values that its primary had.
	RaisedSettings map[string]int `json:"raised,omitempty"`
	// StartedToLead says that the server was started in order to be promoted next. SettingsLowered
	// says that it was started with lower settings than its last primary had. PostgreSQL allows
	// this only if the standby accepts no sessions.
	StartedToLead   bool `json:"leads,omitempty"`
	SettingsLowered bool `json:"lowered,omitempty"`
	// DelaySuspended says that the standby must replay WAL at once, whatever the site's
	// recovery_min_apply_delay is.
	DelaySuspended bool `json:"delay_suspended,omitempty"`
	// ConfigElsewhere says that somebody else started the running server with a postgresql.conf
	// outside the data directory.
	ConfigElsewhere bool `json:"elsewhere,omitempty"`
	// Site is the site's configuration, with the lines that PostgreSQL refuses. If it is nil, the
	// site's configuration is read from the files. Site is stored in a separate file.
	Site *Site `json:"-"`
}

// BlockingSyncNames is a value of synchronous_standby_names that no standby can satisfy, because
// member names have no spaces. It blocks all commits for a moment during a promotion.
//
// This is needed if the promoted standby received only the beginning of a record. The new timeline
// begins before that fragment. Standbys that stream from the promoted one have flushed the
// fragment, too. The walsenders that served them before the promotion continue, and count the
// fragment as new WAL. So commits that are written to that position would be acknowledged although
// no standby has received them.
const BlockingSyncNames = `ANY 1 ("held by pgvigil")`

// SyncNamesNow returns the value that synchronous_standby_names must have now, apart from
// the marks of withheld names.
func (in Intent) SyncNamesNow() string {
	if in.CommitsBlocked {
		return BlockingSyncNames
	}
	return in.SyncNames
}

const intentFile = "intent.json"

// LoadIntent reads the stored intent. The intent is empty if none was stored.
func LoadIntent(c *config.Config) (Intent, error) {
	var in Intent
	if _, err := ReadJSON(c.StatePath(intentFile), &in); err != nil {
		return in, fmt.Errorf("stored intent: %w", err)
	}
	return in, nil
}

// Save stores the intent durably.
func (in Intent) Save(c *config.Config) error { return SaveState(c, intentFile, in) }
