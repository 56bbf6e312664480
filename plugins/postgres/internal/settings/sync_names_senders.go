// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"context"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/syncnames"
)

// senderPatience is how long a walsender may fail to show that it has read the settings. A
// walsender that works shows this within milliseconds. Ending it is the last resort: a standby
// connects again only after it has replayed all the WAL that it has.
const senderPatience = 5 * time.Second

// sendersSQL lists the walsenders that send WAL. The last column says whether the walsender obeys
// synchronized_standby_slots.
const sendersSQL = `SELECT w.pid, a.application_name, w.sync_priority > 0, w.sent_lsn,
 EXISTS (SELECT FROM pg_get_replication_slots() r WHERE r.active_pid = w.pid AND to_jsonb(r) ->> 'failover' = 'true')
 FROM pg_stat_get_wal_senders() w, pg_stat_get_activity(w.pid) a WHERE w.state IN ('catchup', 'streaming', 'stopping')`

// walsender is a row of sendersSQL.
type walsender struct {
	pid  int
	name string
	// counts says that the walsender has found its name in its synchronous_standby_names.
	counts   bool
	sent     string
	failover bool
}

func readWalsenders(ctx context.Context, i *instance.Session) ([]walsender, error) {
	return session.Collect(ctx, i.Conn, sendersSQL, func(r *session.Row) walsender {
		return walsender{pid: int(r.Int(0, 10)), name: r.Cells[1], counts: r.Bool(2), sent: r.Cells[3], failover: r.Bool(4)}
	})
}

// senderProof proves that no walsender works by an earlier synchronous_standby_names in a way that
// matters. Every walsender has been signalled before the proof begins.
type senderProof struct {
	names syncnames.Names
	// raisesK says that a walsender may still release commits with too few standbys.
	raisesK bool
	// pending are the walsenders that have not shown yet that they have read the settings.
	pending map[int]*senderProgress
}

// senderProgress counts how often the sent position of a walsender was seen to change. A walsender
// checks for the signal once in each round of its loop, and then sends. The first change may come
// from a round that began before the signal, but the second one cannot.
type senderProgress struct {
	sent    string
	changes int
}

// waitForWalsenders waits until no walsender can release a commit by an earlier value, or send WAL
// to a consumer by an earlier synchronized_standby_slots. A walsender that begins to send later
// reads the settings first.
func waitForWalsenders(ctx context.Context, i *instance.Session, before *syncProof, names string) error {
	if names == "" {
		return nil
	}
	senders, err := readWalsenders(ctx, i)
	if err != nil {
		return err
	}
	p := newSenderProof(before, names, senders)
	impatient := time.Now().Add(senderPatience)
	return instance.Poll(ctx, time.Millisecond/2, func() (bool, error) {
		left, err := p.findUnproven(ctx, i, senders)
		if err == nil && len(left) > 0 && time.Now().After(impatient) {
			left, err = p.endStuck(ctx, i, left)
		}
		if err == nil && len(left) > 0 {
			senders, err = readWalsenders(ctx, i)
		}
		return len(left) == 0, err
	})
}

func newSenderProof(before *syncProof, value string, senders []walsender) *senderProof {
	names, isKnown := syncnames.Parse(value)
	was := syncnames.Names{}
	if before != nil {
		was, _ = syncnames.Parse(before.names)
	}
	p := &senderProof{names: names, raisesK: !isKnown || names.K > max(was.K, 1), pending: map[int]*senderProgress{}}
	for _, w := range senders {
		p.pending[w.pid] = &senderProgress{sent: w.sent}
	}
	return p
}

// matters reports whether the proof needs a walsender to have read the settings. A walsender takes
// only two things from synchronous_standby_names: k, and whether its own standby counts. So a
// standby that stays in the list need not be disturbed, unless k grows.
func (p *senderProof) matters(w walsender) bool {
	listed := p.names.Lists(w.name)
	return w.failover || w.counts && !listed || p.raisesK && (w.counts || listed)
}

// findUnproven returns the walsenders for which the proof must still wait. A walsender has read the
// settings if it advances, or if it sleeps in its main loop.
func (p *senderProof) findUnproven(ctx context.Context, i *instance.Session, senders []walsender) ([]walsender, error) {
	var left []walsender
	var pids []int
	for _, w := range senders {
		progress := p.pending[w.pid]
		if progress != nil && progress.sent != w.sent {
			progress.sent, progress.changes = w.sent, progress.changes+1
		}
		if progress != nil && progress.changes < 2 && p.matters(w) {
			left, pids = append(left, w), append(pids, w.pid)
		}
	}
	if len(left) == 0 {
		return nil, nil
	}
	waits, err := i.ConfirmedWaits(ctx, pids)
	for pid, wait := range waits {
		if isSenderMainLoop(wait) {
			delete(p.pending, pid)
		}
	}
	return slices.DeleteFunc(left, func(w walsender) bool { return p.pending[w.pid] == nil }), err
}

// endStuck deals with the walsenders that neither advance nor sleep in their main loop. It returns
// those whose end the proof must wait for, because they could release commits with the earlier k.
//
// The others can do no harm when they wake up. They read the settings before they get an answer to
// new WAL. A consumer's walsender is not ended, because it may just be decoding a large transaction.
func (p *senderProof) endStuck(ctx context.Context, i *instance.Session, stuck []walsender) ([]walsender, error) {
	stuck = slices.DeleteFunc(stuck, func(w walsender) bool { return !w.counts && !p.names.Lists(w.name) })
	var pids []int
	for _, w := range stuck {
		pids = append(pids, w.pid)
	}
	err := i.TerminateWalsenders(ctx, pids)
	if !p.raisesK {
		return nil, err
	}
	return stuck, err
}

// isSenderMainLoop reports whether a wait is in a loop of a walsender that checks for the signal.
func isSenderMainLoop(wait string) bool {
	return slices.Contains([]string{
		"WalSenderMain", "WalSenderWaitForWAL", "WalSenderWaitForWal", "WalSenderWriteData", "WaitForStandbyConfirmation",
	}, wait)
}
