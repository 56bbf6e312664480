// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// databasesSQL lists the databases that may have tables of the site.
const databasesSQL = `SELECT datname FROM pg_database WHERE datname <> 'template0' ORDER BY datistemplate, 1`

const unloggedSQL = `SELECT oid::regclass FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r' ORDER BY oid::regclass::text`

// mostNames limits the names in one sentence.
const mostNames = 50

// findUnloggedTables names the unlogged tables of each database. Standbys do not have their rows,
// and PostgreSQL empties them when it starts as a standby, as it always does under pgvigil.
func findUnloggedTables(ctx context.Context, i *instance.Session, databases session.Rows) (out []*pluginv1.Hindrance) {
	var unexamined []string
	for _, row := range databases {
		tables, err := readUnloggedTables(ctx, i, row[0])
		if err != nil {
			unexamined = append(unexamined, row[0])
		} else if len(tables) > 0 {
			out = append(out, &pluginv1.Hindrance{
				What: "these unlogged tables of database " + row[0] + " would be emptied: " + joinSome(tables),
			})
		}
	}
	if len(unexamined) > 0 {
		out = append(out, &pluginv1.Hindrance{
			What: "unlogged tables would be emptied, and these databases could not be searched for them: " + joinSome(unexamined),
		})
	}
	return out
}

func readUnloggedTables(ctx context.Context, i *instance.Session, database string) ([]string, error) {
	conn, err := session.ConnectDatabase(ctx, i.Config, i.Server.Address, database)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	sets, err := conn.Query(ctx, unloggedSQL)
	if err != nil {
		return nil, err
	}
	return sets[0].FirstColumn(), nil
}

func joinSome(names []string) string {
	if len(names) <= mostNames {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:mostNames], ", "), len(names)-mostNames)
}
