// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// refusedSQL asks which lines of its configuration files the server refuses. It leaves out
// parameters that only a restart can change, because they are pending and not refused; if such a
// line was removed, its error names no file. It also leaves out access rules that only wait for ssl
// to be on.
const refusedSQL = `SELECT coalesce(f.name || ': ', '') || f.error || ' (' || f.sourcefile || ', line ' || f.sourceline || ')'
 FROM pg_file_settings f LEFT JOIN pg_settings s ON lower(s.name) = lower(f.name)
 WHERE f.error IS NOT NULL AND f.sourcefile IS NOT NULL AND s.context IS DISTINCT FROM 'postmaster'
UNION ALL SELECT error || ' (pg_hba.conf, line ' || line_number || ')'
 FROM pg_hba_file_rules WHERE error IS NOT NULL AND error NOT LIKE '%cannot match because%'`

// refusedIdentSQL asks the same about pg_ident.conf. PostgreSQL can answer this since version 15.
const refusedIdentSQL = `
UNION ALL SELECT error || ' (pg_ident.conf, line ' || line_number || ')' FROM pg_ident_file_mappings WHERE error IS NOT NULL`

// askRefusedLines returns a message about the lines that the server refuses in its files. The
// server must be asked, because a reload reports no errors. If a file is missing, the message says
// that. This happens when the data directory was copied from a server that had its files elsewhere.
func (p *queryWorker) askRefusedLines(ctx context.Context, version uint32) (string, error) {
	sql := refusedSQL
	if version >= 150000 {
		sql += refusedIdentSQL
	}
	sets, err := p.conn.Query(ctx, sql)
	if _, message, answered := session.ServerError(err); answered && !p.conn.IsClosed() {
		return "PostgreSQL cannot read its files: " + message, nil
	}
	if err != nil || len(sets) == 0 {
		return "", err
	}
	out := sets[0].FirstColumn()
	if len(out) == 0 {
		return "", nil
	}
	return "PostgreSQL refuses settings in its files: " + strings.Join(out, "; "), nil
}
