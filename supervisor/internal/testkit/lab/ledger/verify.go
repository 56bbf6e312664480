// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
)

// Report says what happened to the writes.
type Report struct {
	Totals
	// Missing contains acknowledged writes that the surviving history should contain, but that are
	// not there. This is a data loss without any excuse.
	Missing []Entry
	// Discarded contains writes that were acknowledged on a history that was abandoned. This is the
	// price of asynchronous replication when a primary is lost.
	Discarded []Entry
	// UnknownPresent counts the writes with an unknown outcome whose rows are there.
	UnknownPresent int
	// Phantom contains rows that were never sent, and rows that exist although the server reported
	// a failed write.
	Phantom []string
}

// LostWrites returns how many acknowledged writes are gone, for whatever reason.
func (r Report) LostWrites() int { return len(r.Missing) + len(r.Discarded) }

func (r Report) String() string {
	return fmt.Sprintf(
		"%d acknowledged, %d missing, %d discarded with an abandoned timeline; %d unknown, %d of them there; %d "+
			"failed; %d phantoms",
		r.Acknowledged,
		len(r.Missing),
		len(r.Discarded),
		r.Unknown,
		r.UnknownPresent,
		r.Failed,
		len(r.Phantom),
	)
}

// Verify compares the ledger with the rows on the surviving primary. The writer must be stopped.
// The role of the connection must have the right to read the primary's timeline history, as a
// superuser has.
func (l *Ledger) Verify(ctx context.Context, primary *pgx.Conn) (Report, error) {
	line, err := readHistory(ctx, primary)
	if err != nil {
		return Report{}, fmt.Errorf("timeline history of the primary: %w", err)
	}
	rows, err := readRows(ctx, primary, l.table)
	if err != nil {
		return Report{}, fmt.Errorf("rows of the primary: %w", err)
	}
	report := Report{Totals: l.Totals()}
	for _, entries := range l.snapshot() {
		report.countWrites(entries, rows, line)
	}
	for left := range rows {
		report.Phantom = append(report.Phantom, fmt.Sprintf("%d/%d", left.client, left.seq))
	}
	return report, nil
}

// countWrites checks the entries of one client against the rows. It deletes the rows that belong to
// these entries from the map.
func (r *Report) countWrites(entries []Entry, rows map[rowKey]bool, line timelineHistory) {
	for i, entry := range entries {
		name := rowKey{entry.Client, entry.Seq}
		present := rows[name]
		delete(rows, name)
		switch {
		case present && entry.Outcome == Failed:
			r.Phantom = append(r.Phantom, entry.String()+" (said to have failed)")
		case present && entry.Outcome == Unknown:
			r.UnknownPresent++
		case !present && entry.Outcome == Acknowledged && line.containsCommit(entry, entries[i+1:]):
			r.Missing = append(r.Missing, entry)
		case !present && entry.Outcome == Acknowledged:
			r.Discarded = append(r.Discarded, entry)
		}
	}
}

type rowKey struct {
	client int
	seq    int64
}

func readRows(ctx context.Context, conn *pgx.Conn, table string) (map[rowKey]bool, error) {
	rows, err := conn.Query(ctx, "select client, seq from "+table)
	if err != nil {
		return nil, err
	}
	found := make(map[rowKey]bool)
	for rows.Next() {
		var k rowKey
		if err := rows.Scan(&k.client, &k.seq); err != nil {
			return nil, err
		}
		found[k] = true
	}
	return found, rows.Err()
}

// timelineHistory describes the timelines that led to a primary. It contains the newest timeline,
// and for each older one the position where the history left it.
type timelineHistory struct {
	switchLSNs map[uint32]uint64
	current    uint32
}

// containsCommit reports whether the history certainly contains the commit of an acknowledged
// write. Only the position of the insert is known. The commit lies between this insert and the next
// insert of the same client, because the client sent the next insert after the acknowledgement.
func (h timelineHistory) containsCommit(e Entry, later []Entry) bool {
	if e.Timeline == h.current {
		return true
	}
	end, ok := h.switchLSNs[e.Timeline]
	if !ok {
		return false
	}
	for _, next := range later {
		if next.Outcome == Acknowledged {
			return next.Timeline == e.Timeline && next.LSN <= end
		}
	}
	return false
}

func readHistory(ctx context.Context, conn *pgx.Conn) (timelineHistory, error) {
	h := timelineHistory{switchLSNs: make(map[uint32]uint64)}
	var file string
	if err := conn.QueryRow(ctx, "select pg_walfile_name(pg_current_wal_insert_lsn())").Scan(&file); err != nil {
		return h, err
	}
	h.current, _ = parsePosition(file, "0/0")
	if h.current <= 1 {
		return h, nil
	}
	var text string
	err := conn.QueryRow(ctx, "select pg_read_file($1)", fmt.Sprintf("pg_wal/%08X.history", h.current)).Scan(&text)
	if err != nil {
		return h, err
	}
	return h, h.parseFile(text)
}

// parseFile reads a timeline history file. Each line consists of a timeline, the position at which
// the timeline ended, and a reason.
func (h timelineHistory) parseFile(text string) error {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) < 2 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		timeline, err := strconv.ParseUint(fields[0], 10, 32)
		if err != nil {
			return fmt.Errorf("history line %q: %w", line, err)
		}
		if h.switchLSNs[uint32(timeline)], err = parseLSN(fields[1]); err != nil {
			return fmt.Errorf("history line %q: %w", line, err)
		}
	}
	return nil
}
