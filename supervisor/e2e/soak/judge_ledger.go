// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// allWrites returns the writes of each client up to its last acknowledged one. The writers go on
// meanwhile, and the judges ignore their later rows.
func (w *world) allWrites() [][]ledger.Entry {
	writes := w.writer.Ledger.Entries()
	for client := range writes {
		writes[client] = upToLastAck(writes[client])
	}
	return writes
}

// recentWrites is like allWrites, without those that were judged before the last fault.
func (w *world) recentWrites() [][]ledger.Entry {
	writes := w.allWrites()
	for client := range writes {
		writes[client] = writes[client][w.judged[client]:]
	}
	return writes
}

func (w *world) countSettledWrites() (counts []int) {
	for _, entries := range w.allWrites() {
		counts = append(counts, len(entries))
	}
	return counts
}

// readRows reads the rows that a server has of the given writes.
func readRows(ctx context.Context, s *session, writes [][]ledger.Entry) (rowSet, error) {
	ranges := []string{"false"}
	for client, entries := range writes {
		if len(entries) > 0 {
			ranges = append(ranges,
				fmt.Sprintf("client = %d and seq between %d and %d", client, entries[0].Seq, entries[len(entries)-1].Seq))
		}
	}
	found := rowSet{}
	return found, s.use(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		var r row
		rows, _ := conn.Query(ctx, "select client, seq from "+ledger.Table+" where "+strings.Join(ranges, " or "))
		_, err := pgx.ForEachRow(rows, []any{&r.Client, &r.Seq}, func() error {
			found[r] = true
			return nil
		})
		return err
	})
}

// awaitRows waits until a server has the same rows as the primary, and these agree with the writes.
// The primary gets no time to catch up: it must have every acknowledged row from the start.
func (w *world) awaitRows(ctx context.Context, s *session, writes [][]ledger.Entry) error {
	return w.await(ctx, func(ctx context.Context) error {
		rows, err := readRows(ctx, s, writes)
		if err != nil {
			return err
		}
		primary, err := w.findPrimary(ctx)
		if err != nil {
			return err
		}
		reference, err := readRows(ctx, w.sessions[primary], writes)
		if err != nil {
			return err
		}
		if err := compareRows(writes, reference, reference); err != nil {
			return finalError{fmt.Errorf("the primary %s: %w", primary.Name, err)}
		}
		if err := compareRows(writes, rows, reference); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		return nil
	})
}

func (w *world) judgeRecentRowsOfMembers(ctx context.Context) error {
	return w.judgeMembers(ctx, w.recentWrites())
}

func (w *world) judgeAllRowsOfMembers(ctx context.Context) error {
	return w.judgeMembers(ctx, w.allWrites())
}

func (w *world) judgeMembers(ctx context.Context, writes [][]ledger.Entry) error {
	for _, n := range w.Nodes {
		if err := w.awaitRows(ctx, w.sessions[n], writes); err != nil {
			return err
		}
	}
	return nil
}
