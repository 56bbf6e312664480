// SPDX-License-Identifier: Apache-2.0

package slots

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/observe"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

const (
	// copyPatience is how long copies of failover slots may take to become ready after something has
	// changed. During this time the plugin helps once a second. Afterwards it warns.
	copyPatience = 30 * time.Second
	// copyInterval is the time between two checks at other times.
	copyInterval = 10 * time.Second
)

// copyKeeper looks after the copies of failover slots, which PostgreSQL 17 and later makes on the
// standbys. A new copy is ready only after the slot on the primary has passed the position at which
// the copy was made. This needs a consumer that confirms WAL.
type copyKeeper struct {
	// situation describes the role, the slots and the standbys. changed is when it last changed.
	situation        string
	changed, checked time.Time
	failingSince     time.Time
	// unready says since when this standby has had no ready copy of a slot.
	unready map[string]time.Time
}

func (k *copyKeeper) keep(ctx context.Context, s *Keeper, st *pluginv1.ObserveResponse, r *observe.Replication) {
	in, isPrimary := s.settings.Intent(), st.GetRole() == pluginv1.Role_ROLE_PRIMARY
	if !in.HoldsConsumers || isPrimary && len(r.FailoverSlots) == 0 || !isPrimary && in.Upstream == nil {
		*k = copyKeeper{}
		s.observer.SetWarning("slot copies", "")
		return
	}
	now := fmt.Sprint(st.GetPostmasterPid(), st.GetUpstream(), r.FailoverSlots, slices.Sorted(maps.Keys(r.Flushed)))
	if now != k.situation {
		k.situation, k.changed, k.checked = now, r.At, time.Time{}
	}
	helps := isPrimary && r.At.Sub(k.changed) < copyPatience || k.hasNewUnready()
	if since := r.At.Sub(k.checked); since < time.Second || !helps && since < copyInterval {
		return
	}
	k.checked = r.At
	ctx, cancel := context.WithTimeout(ctx, copyInterval)
	defer cancel()
	i, err := s.spare.Connect(ctx, s.settings.Config())
	if err != nil {
		return // the observer reports this
	}
	defer i.Close()
	var warning string
	if isPrimary {
		warning, err = serveCopies(ctx, i, in, helps)
	} else {
		warning, err = k.checkCopies(ctx, i, *in.Upstream, len(r.FailoverSlots) > 0)
	}
	k.report(s, warning, err)
}

// report shows the result of a check. A check fails whenever the primary is away, so the operator is
// warned only if this lasts.
func (k *copyKeeper) report(s *Keeper, warning string, err error) {
	switch {
	case err == nil:
		k.failingSince = time.Time{}
		s.observer.SetWarning("slot copies", warning)
	case k.failingSince.IsZero():
		k.failingSince = time.Now()
		s.log.Warn("copies of logical replication slots could not be checked", "error", err)
	case time.Since(k.failingSince) > copyPatience:
		s.observer.SetWarning("slot copies", "the copies of logical slots cannot be checked, and may not be ready: see the log")
	}
}

// serveCopies returns a warning if the settings of a primary with failover slots do not protect the
// consumers. With help, it writes the WAL record at which logical slots can advance. PostgreSQL
// itself does this only every 15 seconds.
func serveCopies(ctx context.Context, i *instance.Session, in pgconf.Intent, help bool) (warning string, err error) {
	row, err := i.QueryRow(ctx, fmt.Sprintf(`SELECT
 current_setting('sync_replication_slots')::boolean AND current_setting('hot_standby_feedback')::boolean,
 coalesce(sourcefile, '') NOT LIKE '%%/postgresql.auto.conf', CASE WHEN %t THEN pg_log_standby_snapshot() END
 FROM pg_settings WHERE name = 'synchronized_standby_slots'`, help))
	switch {
	case err != nil:
		return "", err
	case row[0] != "t":
		return "logical slots have the option failover, but standbys copy them only with " +
			"sync_replication_slots = on and hot_standby_feedback = on", nil
	case row[1] != "t":
		return "ALTER SYSTEM overrules synchronized_standby_slots, so logical consumers may miss rows after a failover: " +
			"run ALTER SYSTEM RESET synchronized_standby_slots", nil
	case in.ConfigElsewhere:
		return "logical consumers may miss rows after a failover until PostgreSQL is restarted with pgvigil's files", nil
	}
	return "", nil
}

// checkCopies compares the slots of a standby with those of its primary, and returns a warning
// about what a promotion would lose.
func (k *copyKeeper) checkCopies(ctx context.Context, i *instance.Session, primary pgconf.Peer, hasSlots bool) (string, error) {
	row, err := i.QueryRow(ctx, "SELECT current_setting('sync_replication_slots')::boolean")
	if err != nil || row[0] != "t" && !hasSlots {
		k.unready = nil
		return "", err
	}
	here, err := readSlots(ctx, i.Conn)
	if err != nil {
		return "", err
	}
	there, err := readSlotsOf(ctx, i.Config, primary)
	if err != nil {
		return "", err
	}
	missing := there.namesWhere(func(s replicationSlot) bool { return s.failover && !here.canContinue(s) })
	k.noteUnready(missing)
	if len(missing) > 0 && row[0] == "t" {
		err = hastenCopies(ctx, i, there, k.hasNewUnready())
	}
	var warnings []string
	if only := here.namesWhere(func(s replicationSlot) bool {
		return s.failover && !s.synced && !there.hasFailoverSlot(s.name)
	}); len(only) > 0 {
		warnings = append(warnings, "the primary lacks logical slot "+strings.Join(only, ", ")+
			", which is still here: switch over to this member, or drop the slot here")
	}
	if late := k.lateSlots(); len(late) > 0 {
		warnings = append(warnings, "no ready copy of logical slot "+strings.Join(late, ", ")+
			": the slot is lost if this member takes over. A copy becomes ready only while the consumer reads")
	}
	return strings.Join(warnings, "; "), err
}

// hastenCopies drops the failover slots that are left from the time when this standby was the
// primary, because PostgreSQL copies nothing while such a slot has the name of one on the primary.
// A slot that the primary lacks stays: it may be the last one. With wake, a reload ends the pause
// of the process that makes the copies, which lasts up to 30 seconds.
func hastenCopies(ctx context.Context, i *instance.Session, primary slotList, wake bool) error {
	var names []string
	for _, name := range primary.namesWhere(func(s replicationSlot) bool { return s.failover }) {
		names = append(names, session.QuoteLiteral(name))
	}
	_, err := i.Query(ctx, `SELECT pg_drop_replication_slot(slot_name) FROM pg_get_replication_slots()
 WHERE failover AND NOT synced AND NOT active AND pg_is_in_recovery() AND slot_name IN (`+strings.Join(names, ", ")+")")
	if err != nil || !wake {
		return err
	}
	return i.SendReload()
}

func (k *copyKeeper) noteUnready(slots []string) {
	before := k.unready
	k.unready = map[string]time.Time{}
	for _, name := range slots {
		if k.unready[name] = before[name]; before[name].IsZero() {
			k.unready[name] = time.Now()
		}
	}
}

// lateSlots returns the slots whose copies have not become ready within copyPatience.
func (k *copyKeeper) lateSlots() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(k.unready)), func(name string) bool {
		return time.Since(k.unready[name]) < copyPatience
	})
}

// hasNewUnready reports whether a copy is not ready, but not late yet.
func (k *copyKeeper) hasNewUnready() bool { return len(k.unready) > len(k.lateSlots()) }
