// SPDX-License-Identifier: Apache-2.0

package roles

import (
	"context"
	"fmt"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// poolerRepairs returns queries that ask for the statements which make the pooler's role and its
// function what they should be. The statements of one query must run before the next query.
//
// The function shows password verifiers. So nobody else may act as the role, own the schema, or put
// a function of the same name there. The last query also undoes ALTER DEFAULT PRIVILEGES.
func poolerRepairs(c *config.Config) []string {
	var hidden []string
	for _, name := range []string{config.OwnRole, c.Replication.Username, c.Rewind.Username, c.Pooler.Username} {
		hidden = append(hidden, session.QuoteLiteral(name))
	}
	body := `SELECT rolname, rolpassword FROM pg_catalog.pg_authid
WHERE rolname = $1 AND rolcanlogin AND (rolvaliduntil IS NULL OR rolvaliduntil > now())
AND rolname NOT IN (` + strings.Join(hidden, ", ") + ")"
	fill := strings.NewReplacer("$role", session.QuoteLiteral(c.Pooler.Username), "$body", session.QuoteLiteral(body),
		"$function", "to_regprocedure('pgvigil.pooler_login(name)')").Replace
	return []string{
		renameSharedRoleSQL(c.Pooler.Username, "false"),

		`SELECT 'ALTER SCHEMA pgvigil RENAME TO pgvigil_' || n.oid FROM pg_namespace n JOIN pg_authid o ON o.oid = nspowner
 WHERE nspname = 'pgvigil' AND NOT rolsuper`,

		fill(`SELECT format('CREATE ROLE %I LOGIN', $role) WHERE NOT EXISTS (SELECT FROM pg_authid WHERE rolname = $role)
UNION ALL SELECT 'CREATE SCHEMA pgvigil' WHERE to_regnamespace('pgvigil') IS NULL`),

		fill(`SELECT format('DROP FUNCTION IF EXISTS pgvigil.pooler_login(name);
 CREATE FUNCTION pgvigil.pooler_login(name) RETURNS TABLE (username name, password text)
 LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS %L', $body)
WHERE NOT EXISTS (SELECT FROM pg_proc p JOIN pg_authid o ON o.oid = proowner WHERE p.oid = $function
 AND rolsuper AND prosecdef AND prosrc = $body AND proconfig = ARRAY['search_path=pg_catalog, pg_temp'])`),

		fill(`WITH r AS (SELECT *, quote_ident(rolname) AS name FROM pg_authid WHERE rolname = $role),
f AS (SELECT proowner, a.* FROM pg_proc p, aclexplode(coalesce(proacl, acldefault('f', proowner))) a WHERE p.oid = $function)
SELECT 'ALTER ROLE ' || name || ' LOGIN NOCREATEDB NOCREATEROLE NOREPLICATION NOBYPASSRLS VALID UNTIL ''infinity''' FROM r
 WHERE NOT rolcanlogin OR rolcreatedb OR rolcreaterole OR rolreplication OR rolbypassrls OR rolvaliduntil <= now()
UNION ALL SELECT 'REVOKE ' || roleid::regrole || ' FROM ' || name || CASE WHEN current_setting('server_version_num')::int >= 160000
 THEN ' GRANTED BY ' || grantor::regrole ELSE '' END || ' CASCADE' FROM r JOIN pg_auth_members ON member = r.oid
UNION ALL SELECT 'GRANT CONNECT ON DATABASE postgres TO ' || name FROM r WHERE NOT has_database_privilege(r.oid, 'postgres', 'CONNECT')
UNION ALL SELECT 'GRANT USAGE ON SCHEMA pgvigil TO ' || name FROM r WHERE NOT has_schema_privilege(r.oid, 'pgvigil', 'USAGE')
UNION ALL SELECT 'GRANT EXECUTE ON FUNCTION pgvigil.pooler_login(name) TO ' || name FROM r WHERE r.oid NOT IN (SELECT grantee FROM f)
UNION ALL SELECT 'REVOKE ALL ON FUNCTION pgvigil.pooler_login(name) FROM ' || coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC') || ' CASCADE'
 FROM f, r WHERE grantee NOT IN (proowner, r.oid)
UNION ALL SELECT 'REVOKE CREATE ON SCHEMA pgvigil FROM ' || coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC') || ' CASCADE'
 FROM pg_namespace, aclexplode(nspacl) WHERE nspname = 'pgvigil' AND privilege_type = 'CREATE' AND grantee <> nspowner`),
	}
}

// repairPoolerRole creates or repairs the role and the function with which a pooler looks up
// passwords. It does nothing without a pooler block.
func (s *Keeper) repairPoolerRole(ctx context.Context, c *config.Config) error {
	if c.Pooler == nil {
		return nil
	}
	server, running, err := datadir.FindPostmaster(c.DataDir)
	if err != nil || !running {
		return err
	}
	conn, err := session.ConnectDatabase(ctx, c, server.Address, "postgres")
	if err != nil {
		return err
	}
	defer conn.Close()
	role := c.Pooler.Username
	sets, err := conn.Query(ctx, beginRoleChangeSQL+"SELECT 1 FROM pg_authid WHERE rolsuper AND rolname = "+session.QuoteLiteral(role))
	if err != nil {
		return err
	}
	if len(sets[len(sets)-1]) > 0 { // somebody probably depends on its rights and its password
		return fmt.Errorf("superuser %q as the role of the pooler: choose another username", role)
	}
	repaired, err := runRepairs(ctx, conn, poolerRepairs(c))
	if err != nil {
		return err
	}
	passwordSet, err := setPassword(ctx, conn, c, *c.Pooler)
	if err != nil {
		return err
	}
	if _, err = conn.Query(ctx, "COMMIT"); err == nil && (len(repaired) > 0 || passwordSet) {
		s.log.Info("role of the pooler created or repaired", "role", role, "done", strings.Join(repaired, "; "), "password_set", passwordSet)
	}
	return err
}

// runRepairs runs each query, and then the statements that the query returns. It returns these
// statements.
func runRepairs(ctx context.Context, conn *session.Conn, queries []string) (done []string, err error) {
	for _, query := range queries {
		sets, err := conn.Query(ctx, query)
		if err != nil {
			return nil, err
		}
		for _, statement := range sets[0].FirstColumn() {
			if _, err := conn.Query(ctx, statement); err != nil {
				return nil, err
			}
			done = append(done, statement)
		}
	}
	return done, nil
}
