// SPDX-License-Identifier: Apache-2.0

package roles

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

const (
	// replicationRoleInterval is how often a primary checks the replication role while a member is
	// missing. The member may be unable to log in.
	replicationRoleInterval = 10 * time.Second
	// repairShownFor is how long operators are shown a repair.
	repairShownFor = time.Hour
)

// roleRepair is the last repair of the replication role.
type roleRepair struct {
	what string
	at   time.Time
}

// missesMember reports whether the primary has a replication slot for a member that does not
// stream.
func missesMember(st *pluginv1.ObserveResponse, slots []string) bool {
	return slices.ContainsFunc(slots, func(slot string) bool {
		return !slices.ContainsFunc(
			st.GetSenders(),
			func(w *pluginv1.Sender) bool { return pgconf.SlotName(w.GetMember()) == slot },
		)
	})
}

// repairReplicationRole gives the replication role what it lacks. All members log in to a primary
// with this role.
func (s *Keeper) repairReplicationRole(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	// Use the database in which the members log in, because rights on functions belong to one database.
	i, err := instance.Open(ctx, s.config())
	if err != nil {
		return // the next round tries again
	}
	defer i.Close()
	done, err := repairReplicationRole(ctx, i)
	role := i.Config.Replication.Username
	if err != nil {
		s.log.Warn("replication role could not be checked", "role", role, "error", err)
		return
	}
	if len(done) == 0 {
		return
	}
	what := strings.Join(done, "; ")
	s.log.Warn("replication role repaired, so that other members can log in", "role", role, "given", what)
	s.lastRepair.Store(&roleRepair{"role " + role + " was given what other members need to log in: " + what, time.Now()})
	s.wake()
}

// RoleRepair implements observe.Source.
func (s *Keeper) RoleRepair() string {
	if last := s.lastRepair.Load(); last != nil && time.Since(last.at) <= repairShownFor {
		return last.what
	}
	return ""
}

// missingRightsSQL asks for the statements that give the replication role what it lacks in this
// database, and for the password of the role.
const missingRightsSQL = `WITH r AS (SELECT *, quote_ident(rolname) AS name FROM pg_authid WHERE rolname = $role)
SELECT 'ALTER ROLE ' || name || ' LOGIN' FROM r WHERE NOT rolcanlogin
UNION ALL SELECT 'ALTER ROLE ' || name || ' REPLICATION' FROM r WHERE NOT rolreplication AND NOT rolsuper
UNION ALL SELECT 'ALTER ROLE ' || name || ' CONNECTION LIMIT -1' FROM r WHERE rolconnlimit >= 0
UNION ALL SELECT 'ALTER ROLE ' || name || ' VALID UNTIL ''infinity''' FROM r WHERE rolvaliduntil <= now()
UNION ALL SELECT 'ALTER ROLE ' || name || coalesce(' IN DATABASE ' || quote_ident(datname), '') || ' RESET session_preload_libraries'
 FROM r JOIN pg_db_role_setting ON setrole = r.oid LEFT JOIN pg_database d ON d.oid = setdatabase
 WHERE array_to_string(setconfig, ' ') LIKE '%session_preload_libraries=%'
UNION ALL SELECT 'GRANT CONNECT ON DATABASE ' || quote_ident(current_database()) || ' TO ' || name FROM r
 WHERE NOT has_database_privilege(r.oid, current_database(), 'CONNECT')
UNION ALL SELECT 'GRANT TEMPORARY ON DATABASE ' || quote_ident(current_database()) || ' TO ' || name FROM r
 WHERE NOT ($temporary)
UNION ALL SELECT 'GRANT pg_read_all_stats TO ' || name FROM r WHERE NOT pg_has_role(r.oid, 'pg_read_all_stats', 'MEMBER')
UNION ALL SELECT 'GRANT EXECUTE ON FUNCTION ' || string_agg(f, ', ') || ' TO ' || name FROM r, unnest($functions) f
 WHERE NOT has_function_privilege(r.oid, f, 'EXECUTE') GROUP BY name;
SELECT coalesce(rolpassword, '') FROM pg_authid WHERE rolname = $role`

// repairReplicationRole returns what it changed, without the password. It waits neither for
// standbys nor for a lock on the roles.
func repairReplicationRole(ctx context.Context, i *instance.Session) (done []string, err error) {
	role := i.Config.Replication
	sets, err := i.Query(ctx, beginRoleChangeSQL+renameSharedRoleSQL(role.Username, "rolreplication"))
	if err != nil {
		return nil, err
	}
	renames := sets[len(sets)-1].FirstColumn()
	missing := strings.NewReplacer("$role", session.QuoteLiteral(role.Username), "$functions",
		session.RewindFunctionsSQL(), "$temporary", session.MayCreateTemporaryTableSQL("r.oid")).
		Replace(missingRightsSQL)
	if sets, err = i.Query(ctx, strings.Join(append(renames, missing), "; ")); err != nil {
		return nil, err
	}
	lacks, passwords := sets[len(sets)-2].FirstColumn(), sets[len(sets)-1]
	has := map[string]bool{i.Config.Superuser.Username: true, i.Config.Rewind.Username: true}
	delete(has, role.Username)
	if len(passwords) > 0 {
		has[role.Username] = role.Password == "" || allowsRemoteLogin(i.Config, passwords[0][0], role)
	}
	secret, err := roleStatements(i.Config, has)
	if err != nil {
		return nil, err
	}
	_, err = i.Query(ctx, strings.Join(slices.Concat(lacks, secret, []string{"COMMIT"}), "; "))
	done = slices.Concat(renames, lacks)
	switch {
	case len(passwords) == 0:
		done = append(done, "CREATE ROLE")
	case len(secret) > 0:
		done = append(done, "PASSWORD as configured")
	}
	return done, err
}
