// SPDX-License-Identifier: Apache-2.0

package slots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/archive"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// KeptWALTopic is the topic of the warnings about the WAL that a standby keeps.
const KeptWALTopic = "archive: kept WAL"

const (
	// roundInterval is the usual time between two rounds.
	roundInterval = 2 * time.Second
	// laggingAskInterval and idleAskInterval are the times between two questions to the primary while
	// no segment is completed: while another member lags, and while none does.
	laggingAskInterval, idleAskInterval = 10 * time.Second, time.Minute
	// keptWALPatience is how long a standby may lack WAL for the archive, or an answer of its primary,
	// before operators are warned.
	keptWALPatience = 30 * time.Second
)

// keptSlots lets a standby keep the WAL that it needs if it becomes the primary: for the archive,
// and for the other members. Nobody reads from pgvigil's slots on a standby, so they follow what the
// primary says. max_slot_wal_keep_size limits what they keep.
type keptSlots struct {
	// askedFor is the last question, and askAgain is the time at which it is repeated.
	askedFor question
	askAgain time.Time
	mode     archive.Mode
	// troubleSince is the time of the first of the questions that had a bad answer or none.
	troubleSince time.Time
}

// question is the upstream and the position of a standby. If they change, the standby asks at once.
type question struct {
	upstream       pgconf.Peer
	redo, replayed uint64 // numbers of segments
}

// physicalSlot is a physical replication slot.
type physicalSlot struct {
	// restart is 0 if the slot has lost its WAL.
	restart         wal.LSN
	active, hasXmin bool
}

func readPhysicalSlots(ctx context.Context, conn *session.Conn) (map[string]physicalSlot, error) {
	sets, err := conn.Query(ctx, `SELECT slot_name, coalesce(CASE WHEN wal_status <> 'lost' THEN restart_lsn END, '0/0'), active,
 xmin IS NOT NULL OR catalog_xmin IS NOT NULL FROM pg_get_replication_slots() WHERE slot_type = 'physical' AND NOT temporary`)
	if err != nil {
		return nil, err
	}
	slots := map[string]physicalSlot{}
	var row session.Row
	for _, row.Cells = range sets[0] {
		slots[row.Cells[0]] = physicalSlot{row.LSN(1), row.Bool(2), row.Bool(3)}
	}
	return slots, row.Err
}

// primaryNeeds is what a primary says about the WAL that is still needed.
type primaryNeeds struct {
	slots    map[string]physicalSlot
	progress archive.Progress
}

var errNotPromotedYet = errors.New("the upstream is still a standby")

func askPrimary(ctx context.Context, c *config.Config, up pgconf.Peer, d archive.Directory) (n primaryNeeds, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	conn, err := session.ConnectRemote(ctx, c, up)
	if err != nil {
		return n, err
	}
	defer conn.Close()
	if standby, err := conn.IsRecovering(ctx); err != nil || standby {
		return n, cmp.Or(err, errNotPromotedYet)
	}
	if n.slots, err = readPhysicalSlots(ctx, conn); err == nil {
		n.progress, err = archive.AskProgress(ctx, conn, d)
	}
	return n, err
}

// NewStandbyRound returns a function that advances the slots of one standby as far as is due, and
// returns the time until the next round.
func (s *Keeper) NewStandbyRound() func(context.Context) (time.Duration, error) {
	var w keptSlots
	return func(ctx context.Context) (time.Duration, error) { return w.runRound(ctx, s) }
}

func (w *keptSlots) runRound(ctx context.Context, s *Keeper) (time.Duration, error) {
	last, _ := s.observer.LastSnapshot()
	up := s.settings.Intent().Upstream
	if up == nil || last.State.GetReceiver().GetStatus() != "streaming" && !last.State.GetRestores() {
		w.warnIfLasting(s, "")
		return roundInterval / 4, nil // no WAL arrives, and a promotion may be under way
	}
	err := s.spare.Use(ctx, s.settings.Config(), func(ctx context.Context, i *instance.Session) (err error) {
		w.mode, err = archive.ReadMode(ctx, i.Conn)
		return errors.Join(err, s.repairSlots(ctx, i))
	})
	return roundInterval, errors.Join(err, w.followPrimary(ctx, s, *up, wal.LSN(last.State.GetReplayedLsn())))
}

// followPrimary asks the primary what is still needed, and advances the slots.
//
// No slot passes the redo position of the standby's last restartpoint. A primary that is lost must
// be rewound to a checkpoint that both have, and then needs the WAL from that checkpoint's redo
// position. The standby keeps this WAL anyway, but without a slot it would lose the WAL with the
// first checkpoint after its promotion.
func (w *keptSlots) followPrimary(ctx context.Context, s *Keeper, up pgconf.Peer, replayed wal.LSN) error {
	c := s.settings.Config()
	d, k, err := archive.ReadDirectory(ctx, c)
	if err != nil {
		return err
	}
	now := question{up, k.Redo.SegmentNumber(d.SegmentSize), replayed.SegmentNumber(d.SegmentSize)}
	if now == w.askedFor && time.Now().Before(w.askAgain) {
		return nil
	}
	w.askedFor, w.askAgain = now, time.Now().Add(laggingAskInterval)
	needs, err := askPrimary(ctx, c, up, d)
	if errors.Is(err, errNotPromotedYet) {
		w.askAgain = time.Time{}
		return nil
	}
	if err != nil {
		return errors.Join(err, w.goOnWithoutAnswer(ctx, s, k.Redo))
	}
	needs.progress.Always = w.mode.Always
	progress, interrupted, err := archive.StoreProgress(c, needs.progress, w.mode)
	if err != nil {
		return err
	}
	limit, pause, trouble := k.Redo, idleAskInterval, ""
	if progress.IsKnown() {
		limit = min(limit, archive.FirstUnarchived(progress, d))
		if progress.NextSegment < now.replayed || progress.NextHistory <= progress.Timeline {
			pause = 0 // a new primary would archive again what the archiver completes until the next question
		}
		if progress.NextSegment < now.replayed && !d.HasSegment(progress.NextSegment) {
			trouble = "this standby lacks WAL that the primary has not archived yet; if it takes over now, the archive has a gap"
		}
	}
	if interrupted {
		pause, trouble = laggingAskInterval, archive.InterruptedWarning
	}
	w.warnIfLasting(s, trouble)
	return s.spare.Use(ctx, s.settings.Config(), func(ctx context.Context, i *instance.Session) error {
		var failed error
		for _, name := range s.settings.Intent().Slots {
			to := limit
			if needed := needs.slots[name].restart; needed != 0 && needed < limit {
				to, pause = needed, min(pause, laggingAskInterval)
			}
			failed = errors.Join(failed, advanceStandbySlot(ctx, i, name, to))
		}
		w.askAgain = time.Now().Add(pause)
		return errors.Join(failed, s.KeepUnarchived(ctx, i, progress, d))
	})
}

// goOnWithoutAnswer handles a primary that sends WAL, but answers no question. After a while, the
// slots of the members advance nevertheless. The slot of the archive stays.
func (w *keptSlots) goOnWithoutAnswer(ctx context.Context, s *Keeper, redo wal.LSN) error {
	warning := "this standby cannot ask the primary which WAL the archive and the other members still need; pgvigil's log has the error"
	if !w.warnIfLasting(s, warning) {
		return nil
	}
	return s.spare.Use(ctx, s.settings.Config(), func(ctx context.Context, i *instance.Session) (err error) {
		for _, name := range s.settings.Intent().Slots {
			err = errors.Join(err, advanceStandbySlot(ctx, i, name, redo))
		}
		return err
	})
}

// warnIfLasting shows a warning if there has been trouble for a while, and reports whether it did.
func (w *keptSlots) warnIfLasting(s *Keeper, trouble string) bool {
	switch {
	case trouble == "":
		w.troubleSince = time.Time{}
	case w.troubleSince.IsZero():
		w.troubleSince, trouble = time.Now(), ""
	case time.Since(w.troubleSince) < keptWALPatience:
		trouble = ""
	}
	s.observer.SetWarning(KeptWALTopic, trouble)
	return trouble != ""
}

// repairSlots repairs the slots of the members on a standby. A slot that has lost its WAL would
// keep nothing any more. A slot of a former primary still has the xmin of its last reader. With
// hot_standby_feedback, the standby passes this xmin on, and VACUUM on the primary removes nothing.
func (s *Keeper) repairSlots(ctx context.Context, i *instance.Session) error {
	slots, err := readPhysicalSlots(ctx, i.Conn)
	for _, name := range s.settings.Intent().Slots {
		switch sl, exists := slots[name]; {
		case !exists || sl.active || sl.restart != 0 && !sl.hasXmin:
		case sl.restart != 0 && session.ClearSlotXmin(ctx, i.Config, i.Server.Address, name) == nil:
		default: // the new slot keeps only the WAL since the last restartpoint
			_, failed := i.Query(ctx, fmt.Sprintf("SELECT pg_drop_replication_slot(%[1]s), "+
				"pg_create_physical_replication_slot(%[1]s, true) WHERE pg_is_in_recovery()", session.QuoteLiteral(name)))
			err = errors.Join(err, failed)
		}
	}
	return err
}

func advanceSlotSQL(name string, to wal.LSN) string {
	return fmt.Sprintf(`SELECT pg_replication_slot_advance(slot_name, '%[2]s') FROM pg_get_replication_slots()
 WHERE slot_name = %[1]s AND NOT active AND wal_status <> 'lost' AND restart_lsn < '%[2]s'`, session.QuoteLiteral(name), to)
}

func advanceStandbySlot(ctx context.Context, i *instance.Session, name string, to wal.LSN) error {
	_, err := i.Query(ctx, advanceSlotSQL(name, to)+" AND pg_is_in_recovery()")
	return err
}

// KeepUnarchived creates, advances or drops the slot of the archive. The slots of the members come
// first if there are too few slots. A member that is alone needs none: no other member can lead.
func (s *Keeper) KeepUnarchived(ctx context.Context, i *instance.Session, p archive.Progress, d archive.Directory) error {
	slots, err := readPhysicalSlots(ctx, i.Conn)
	if err != nil {
		return err
	}
	members := s.settings.Intent().Slots
	wanted := p.IsKnown() && len(members) > 0 &&
		!slices.ContainsFunc(members, func(name string) bool { _, exists := slots[name]; return !exists })
	name := session.QuoteLiteral(pgconf.ArchiveSlot)
	switch sl, exists := slots[pgconf.ArchiveSlot]; {
	case exists && (!p.IsKnown() || len(members) == 0 || sl.restart == 0):
		_, err = i.Query(ctx, "SELECT pg_drop_replication_slot("+name+")")
	case exists:
		_, err = i.Query(ctx, advanceSlotSQL(pgconf.ArchiveSlot, archive.FirstUnarchived(p, d)))
	case wanted:
		_, err = i.Query(ctx, "SELECT pg_create_physical_replication_slot("+name+", true) "+
			"WHERE (SELECT count(*) FROM pg_get_replication_slots()) < current_setting('max_replication_slots')::int")
	}
	return err
}
