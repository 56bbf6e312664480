// SPDX-License-Identifier: Apache-2.0

package roles

import (
	"context"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
)

// ownRoleInterval is how often pgvigil's own role is checked on a primary.
const ownRoleInterval = time.Minute

// repairOwnRole creates pgvigil's own role on a primary that does not have it. The role is missing
// if an earlier version of pgvigil created the cluster, or if pgvigil has adopted the server. If
// somebody took rights away from the role, the role gets them back.
func (s *Keeper) repairOwnRole(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	i, err := s.spare.Connect(ctx, s.config())
	if err != nil {
		return // the next round tries again
	}
	defer i.Close()
	done, err := repairOwnRole(ctx, i)
	switch {
	case err != nil:
		s.log.Warn("pgvigil's own role could not be checked", "role", config.OwnRole, "error", err)
	case done:
		s.log.Info("pgvigil's own role created or repaired", "role", config.OwnRole)
	}
}

// repairOwnRole creates or repairs the role, and reports whether that was necessary. It waits
// neither for standbys nor for a lock on the roles. The role is not created yet if the server does
// not read pgvigil's pg_hba.conf, because that file keeps the role off the network.
func repairOwnRole(ctx context.Context, i *instance.Session) (done bool, err error) {
	sets, err := i.Query(ctx, `BEGIN; SET LOCAL synchronous_commit = local; SET LOCAL lock_timeout = '100ms';
SELECT rolsuper AND rolcanlogin FROM pg_authid WHERE rolname = '`+config.OwnRole+`';
SELECT count(*) > 0 FROM pg_hba_file_rules WHERE user_name = '{`+config.OwnRole+`}' AND auth_method = 'reject';
`+renameSharedRoleSQL(config.OwnRole, "rolsuper"))
	if err != nil {
		return false, err
	}
	role, guarded, renames := sets[3], sets[4][0][0] == "t", sets[5].FirstColumn()
	fit := len(role) > 0 && role[0][0] == "t"
	var sql []string
	if guarded && !fit {
		there := len(role) > 0 && len(renames) == 0
		sql = append(renames, ownRoleStatements(there)...)
	}
	_, err = i.Query(ctx, strings.Join(append(sql, "COMMIT"), "; "))
	return len(sql) > 0, err
}
