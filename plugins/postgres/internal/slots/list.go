// SPDX-License-Identifier: Apache-2.0

package slots

import (
	"context"
	"slices"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// slotListSQL lists the slots that are permanent and still usable. It works with every version.
const slotListSQL = `SELECT slot_name, slot_type = 'logical', active, to_jsonb(r) ->> 'failover', to_jsonb(r) ->> 'synced',
 coalesce(confirmed_flush_lsn, '0/0')
 FROM pg_get_replication_slots() r WHERE NOT temporary AND wal_status IS DISTINCT FROM 'lost' ORDER BY 1`

// replicationSlot is a row of slotListSQL.
type replicationSlot struct {
	name            string
	logical, active bool
	// failover says that standbys copy the slot. synced says that the slot was made as such a copy.
	failover, synced bool
	confirmed        wal.LSN
}

// slotList contains the slots of one server.
type slotList []replicationSlot

func readSlots(ctx context.Context, conn *session.Conn) (slotList, error) {
	return session.Collect(ctx, conn, slotListSQL, func(r *session.Row) replicationSlot {
		return replicationSlot{
			name: r.Cells[0], logical: r.Bool(1), active: r.Bool(2),
			failover: r.Cells[3] == "true", synced: r.Cells[4] == "true", confirmed: r.LSN(5),
		}
	})
}

// readSlotsOf reads the slots of another member.
func readSlotsOf(ctx context.Context, c *config.Config, member pgconf.Peer) (slotList, error) {
	conn, err := session.ConnectRemote(ctx, c, member)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return readSlots(ctx, conn)
}

// canContinue reports whether the reader of a primary's slot could go on with the slots of this
// standby. A copy that is not ready is temporary, so it is not in the list. The slot that a former
// primary still has is as good as a copy until the consumer confirms more.
func (l slotList) canContinue(original replicationSlot) bool {
	return slices.ContainsFunc(l, func(s replicationSlot) bool {
		isCopy := s.failover && (s.synced || s.confirmed >= original.confirmed)
		return s.name == original.name && s.logical == original.logical && (isCopy || !s.logical)
	})
}

// hasFailoverSlot reports whether the list has a slot of this name with the option failover.
func (l slotList) hasFailoverSlot(name string) bool {
	return slices.ContainsFunc(l, func(s replicationSlot) bool { return s.failover && s.name == name })
}

// namesWhere returns the names of the slots that meet a condition.
func (l slotList) namesWhere(condition func(replicationSlot) bool) (names []string) {
	for _, s := range l {
		if condition(s) {
			names = append(names, s.name)
		}
	}
	return names
}
