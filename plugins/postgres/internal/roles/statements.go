// SPDX-License-Identifier: Apache-2.0

package roles

import (
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// BootstrapStatements returns the SQL commands that create the roles of a new cluster, one a line.
func BootstrapStatements(c *config.Config) ([]string, error) {
	sql, err := roleStatements(c, map[string]bool{c.Superuser.Username: false})
	return slices.Concat([]string{"SET synchronous_commit = on"}, sql, ownRoleStatements(false)), err
}

// roleStatements returns the SQL commands that create missing roles and set missing passwords. Each
// command is one line. The map contains the roles that exist, and whether they have a password. The
// commands contain password verifiers, not passwords.
func roleStatements(c *config.Config, has map[string]bool) ([]string, error) {
	var out []string
	made := func(a config.Account, options string) (bool, error) {
		withPassword, there := has[a.Username]
		clause, err := passwordClause(c, a)
		name := session.QuoteIdentifier(a.Username)
		switch {
		case err != nil:
		case !there:
			out = append(out, "CREATE ROLE "+name+options+clause)
		case !withPassword && clause != "":
			out = append(out, "ALTER ROLE "+name+clause)
		}
		return !there, err
	}
	if _, err := made(c.Superuser, " LOGIN SUPERUSER"); err != nil {
		return nil, err
	}
	rewinds := func(a config.Account, options string) error {
		missing, err := made(a, options)
		if !missing {
			return err
		}
		name := session.QuoteIdentifier(a.Username)
		for _, f := range session.RewindFunctions() {
			out = append(out, "GRANT EXECUTE ON FUNCTION "+f+" TO "+name)
		}
		out = append(out, "GRANT pg_read_all_stats TO "+name) // needed to find out how much space a clone takes
		return err
	}
	err := rewinds(c.Replication, " LOGIN REPLICATION")
	if c.Rewind.Username == c.Superuser.Username || c.Rewind.Username == c.Replication.Username || err != nil {
		return out, err
	}
	err = rewinds(c.Rewind, " LOGIN")
	return out, err
}

// ownRoleStatements returns the SQL commands that create pgvigil's own role. If the role exists,
// they restore its attributes.
func ownRoleStatements(there bool) []string {
	verb, name := "CREATE", session.QuoteIdentifier(config.OwnRole)
	if there {
		verb = "ALTER"
	}
	return []string{
		verb + " ROLE " + name + " LOGIN SUPERUSER",
		"COMMENT ON ROLE " + name +
			" IS 'pgvigil itself, over the local socket, where the configured superuser cannot log in'",
	}
}

// passwordClause returns the PASSWORD clause for a role. It is empty if the role has no password.
func passwordClause(c *config.Config, a config.Account) (string, error) {
	if a.Password == "" {
		return "", nil
	}
	if c.InitDB.Auth == "md5" {
		return " PASSWORD " + session.QuoteLiteral(md5Verifier(a.Username, a.Password)), nil
	}
	v, err := scramVerifier(a.Password)
	return " PASSWORD " + session.QuoteLiteral(v), err
}

// renameSharedRoleSQL asks for the statement that renames a role to which pgvigil is about to give
// an attribute, such as rolsuper. It returns no row if the role has the attribute already, or if
// nobody else can act as the role.
//
// A role with CREATEROLE may have created the role before pgvigil took over the server. It would
// then get the new rights, too: as a member of the role, or by a function that belongs to the role.
// So that role loses its name, and pgvigil creates another one.
func renameSharedRoleSQL(role, attribute string) string {
	return strings.NewReplacer("$role", session.QuoteLiteral(role), "$attribute", attribute).Replace(
		`SELECT format('ALTER ROLE %I RENAME TO %I', rolname, left(rolname, 50) || '_' || r.oid) FROM pg_authid r
 WHERE rolname = $role AND NOT $attribute AND NOT rolsuper AND (
  EXISTS (SELECT FROM pg_auth_members WHERE roleid = r.oid) OR
  EXISTS (SELECT FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = r.oid AND deptype = 'o'))`)
}

// beginRoleChangeSQL begins a transaction that waits neither for standbys nor for locks. Its
// statements stay out of PostgreSQL's log, because they may contain the verifier of a password. They
// use no function or operator that a user has created.
const beginRoleChangeSQL = `BEGIN; SET LOCAL synchronous_commit = local; SET LOCAL lock_timeout = '100ms';
SET LOCAL log_statement = none; SET LOCAL log_min_duration_statement = -1; SET LOCAL log_min_error_statement = panic;
SET LOCAL search_path = pg_catalog, pg_temp; `
