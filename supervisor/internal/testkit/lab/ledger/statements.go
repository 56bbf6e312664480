// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"fmt"
	"strings"
)

// NewInTable returns an empty ledger without clients. Its rows are in another table than Table.
func NewInTable(table string) *Ledger { return &Ledger{table: table} }

// CreateStatement returns the statement that creates the ledger's table if it does not exist.
func (l *Ledger) CreateStatement() string {
	return "create table if not exists " + l.table + " (client int, seq bigint, primary key (client, seq))"
}

// InsertStatement returns the statement for one write. Its result is the argument of Acknowledge.
func (l *Ledger) InsertStatement(client int, seq int64) string {
	return l.insertInto(fmt.Sprintf("%d, %d", client, seq))
}

func (l *Ledger) insertInto(values string) string {
	return "insert into " + l.table + " values (" + values + ") returning " +
		"pg_walfile_name(pg_current_wal_insert_lsn()) || ' ' || pg_current_wal_insert_lsn()"
}

// Acknowledge marks a write as committed. position is the result of its InsertStatement.
func (e *Entry) Acknowledge(position string) {
	file, lsn, _ := strings.Cut(position, " ")
	e.Outcome = Acknowledged
	e.Timeline, e.LSN = parsePosition(file, lsn)
}
