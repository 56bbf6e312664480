// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// idleSlotsSQL finds the unused replication slots of a standby that keep additional WAL, or
// rows of the primary's catalogs. It leaves out the slots that PostgreSQL 17 and later copy from the
// primary, and the rows that failover slots keep until they are replaced by such copies.
const idleSlotsSQL = `SELECT slot_name, pg_size_pretty(kept) || ' of WAL' || CASE WHEN holds THEN ' and dead rows of the primary' ELSE '' END
 FROM (SELECT slot_name, pg_wal_lsn_diff(pg_last_wal_replay_lsn(), restart_lsn) AS kept,
   catalog_xmin IS NOT NULL AND restart_lsn IS NOT NULL AND current_setting('hot_standby_feedback')::boolean
    AND to_jsonb(r) ->> 'failover' IS DISTINCT FROM 'true' AS holds
  FROM pg_get_replication_slots() r
  WHERE NOT active AND NOT temporary AND to_jsonb(r) ->> 'synced' IS DISTINCT FROM 'true') s
 WHERE pg_is_in_recovery() AND (holds OR kept > pg_size_bytes(current_setting('max_wal_size'))) ORDER BY 1`

// idleSlot is a replication slot that no client uses, with a description of what it keeps.
type idleSlot struct{ name, kept string }

func (p *queryWorker) askIdleSlots(ctx context.Context) ([]idleSlot, error) {
	return session.Collect(ctx, p.conn, idleSlotsSQL, func(r *session.Row) idleSlot { return idleSlot{r.Cells[0], r.Cells[1]} })
}

// noteIdleSlots prepares advice for the operator about unused slots. It leaves out pgvigil's own
// slots, because pgvigil advances them itself. Most of the others are left from the time when the
// standby was the primary. pgvigil does not drop them: a backup tool or a cascading standby may
// need them again.
func (o *Observer) noteIdleSlots(slots []idleSlot) {
	var out []string
	own := o.source.Intent().Slots
	for _, s := range slots {
		if !slices.Contains(own, s.name) && s.name != pgconf.ArchiveSlot {
			out = append(out, s.name+" keeps "+s.kept+" (select pg_drop_replication_slot('"+s.name+"'))")
		}
	}
	o.server.idleSlotAdvice = ""
	if len(out) > 0 {
		o.server.idleSlotAdvice = "these replication slots here are not in use; drop each slot that has no reader any more: " + strings.Join(
			out,
			", ",
		)
	}
}
