// SPDX-License-Identifier: Apache-2.0

package session

import (
	"cmp"
	"context"
	"strconv"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// Row converts the cells of a row and keeps the first error. An empty cell is NULL and
// becomes zero.
type Row struct {
	// Cells are the cells of the current row.
	Cells []string
	// Err is the first error.
	Err error
}

// Bool converts a boolean.
func (p *Row) Bool(i int) bool { return p.Cells[i] == "t" }

// Int converts a number in a base.
func (p *Row) Int(i, base int) int64 {
	if p.Cells[i] == "" {
		return 0
	}
	n, err := strconv.ParseInt(p.Cells[i], base, 64)
	p.Err = cmp.Or(p.Err, err)
	return n
}

// LSN converts a WAL position.
func (p *Row) LSN(i int) wal.LSN {
	if p.Cells[i] == "" {
		return 0
	}
	l, err := wal.ParseLSN(p.Cells[i])
	p.Err = cmp.Or(p.Err, err)
	return l
}

// Collect runs one statement, and converts each of its rows.
func Collect[T any](ctx context.Context, c *Conn, sql string, convert func(*Row) T) (out []T, err error) {
	sets, err := c.Query(ctx, sql)
	if err != nil {
		return nil, err
	}
	var row Row
	for _, row.Cells = range sets[0] {
		out = append(out, convert(&row))
	}
	return out, row.Err
}
