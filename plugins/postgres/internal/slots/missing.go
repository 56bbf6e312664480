// SPDX-License-Identifier: Apache-2.0

package slots

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/observe"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

const (
	// steadyStream is how long a WAL receiver must live, so that it counts as connected. A refused
	// WAL receiver ends at once.
	steadyStream = time.Second
	// slotPatience is how long a standby may be without a connection before it asks the primary for
	// its slot.
	slotPatience = 3 * time.Second
	// slotInterval is the time between two such questions.
	slotInterval = 10 * time.Second
)

// slotWatch lets a standby stream without a replication slot as long as its primary has none for
// this member. Only Run uses this type.
//
// The primary creates a slot for each member. But other programs may use all slots, or a slot with
// the name of a member. PostgreSQL then refuses the standby, and commits hang if they need it.
type slotWatch struct {
	busy atomic.Bool
	// receiver is the last WAL receiver, and since is when it was first seen. connected is when the
	// standby was last connected, and asked is when it last asked for its slot.
	receiver                int
	since, connected, asked time.Time
}

// checkIfCutOff asks the primary for the slot of this standby if the standby cannot connect, or if
// it streams without a slot.
func (w *slotWatch) checkIfCutOff(ctx context.Context, s *Keeper, last *observe.Snapshot, tasks *sync.WaitGroup) {
	up := s.settings.Intent().Upstream
	if up == nil || w.connected.IsZero() {
		w.connected = last.At
		return
	}
	if last.ReceiverPID != w.receiver {
		w.receiver, w.since = last.ReceiverPID, last.At
	}
	if w.receiver != 0 && last.At.Sub(w.since) >= steadyStream {
		w.connected = last.At
	}
	cutOff := last.At.Sub(w.connected) >= slotPatience
	if !cutOff && !up.NoSlot || last.At.Sub(w.asked) < slotInterval || !w.busy.CompareAndSwap(false, true) {
		return
	}
	w.asked = last.At
	tasks.Go(func() {
		defer w.busy.Store(false)
		// If the upstream does not answer, its slots are not the problem. The next round asks
		// again.
		if there, err := hasSlotFor(ctx, s.settings.Config(), *up); err == nil && there == up.NoSlot {
			s.useSlot(*up, there)
		}
	})
}

// hasSlotFor reports whether another member has a replication slot for this one.
func hasSlotFor(ctx context.Context, c *config.Config, up pgconf.Peer) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	conn, err := session.ConnectRemote(ctx, c, up)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	row, err := conn.QueryRow(ctx, "SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'physical' AND slot_name = "+
		session.QuoteLiteral(pgconf.SlotName(c.Member)))
	return err == nil && row[0] == "1", err
}

// useSlot sets whether this standby streams from an upstream with its slot. It does nothing if the
// standby has another upstream by now.
func (s *Keeper) useSlot(up pgconf.Peer, use bool) {
	changed, err := s.settings.ReloadIfChanged(s.settings.Config(), func(in *pgconf.Intent) {
		if in.Upstream != nil && *in.Upstream == up {
			now := up
			now.NoSlot = !use
			in.Upstream = &now
		}
	})
	switch {
	case err != nil:
		s.log.Warn("primary_slot_name could not be changed", "error", err)
	case changed && use:
		s.log.Info("the primary has a replication slot for this member again", "primary", up.Name)
	case changed:
		s.log.Warn("the primary has no replication slot for this member, which streams without a slot", "primary", up.Name)
	}
}
