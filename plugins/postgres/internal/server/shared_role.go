// SPDX-License-Identifier: Apache-2.0

package server

import (
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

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
