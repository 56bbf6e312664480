// SPDX-License-Identifier: Apache-2.0

package selftest

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// loginLimit is how long a login may take before it counts as slow.
const loginLimit = 2 * time.Second

// sessionSQL asks how many connection slots ordinary clients have and how many others are in use.
// It also asks for what makes PostgreSQL log each test.
const sessionSQL = `SELECT current_setting('max_connections'), current_setting('superuser_reserved_connections'),
 current_setting('reserved_connections', true),
 (SELECT count(*) FROM pg_stat_get_activity(NULL) WHERE backend_type = 'client backend'),
 current_setting('log_connections'), current_setting('log_disconnections'), session_user, current_database()`

// trySession opens a new session over the unix socket. The first query of a session costs more than
// the login, so only a complete test makes one.
func (t *Tester) trySession(ctx context.Context, s Subject, complete bool) finding {
	if process.IsStopped(s.Server.PID) {
		if !s.SessionsWork(ctx) {
			return finding{} // the observer reports a server that hangs as a whole
		}
		return finding{text: "the postmaster is suspended, and accepts no new connections", cause: "login", restartCures: true}
	}
	ctx, cancel := context.WithTimeout(ctx, loginLimit)
	defer cancel()
	conn, err := session.ConnectLocal(ctx, s.Config, s.Server.Address, loginLimit)
	if err != nil {
		f := judgeLogin(err, ctx.Err() != nil)
		if f.text == "" && !session.IsRefusal(err) {
			if message := session.ForkFailure(ctx, s.Server.Address); message != "" {
				return lackOfResources(message)
			}
		}
		t.logsAttempts = t.logsAttempts || f.text == "" && session.IsRefusal(err)
		return f
	}
	defer conn.Close()
	if !complete {
		return finding{}
	}
	row, err := conn.QueryRow(ctx, sessionSQL)
	if err != nil {
		return finding{}
	}
	isOn := func(setting string) bool { return setting != "" && setting != "off" }
	afterRefusal := row[6] != s.Config.Superuser.Username || row[7] != "postgres"
	t.logsAttempts = isOn(row[4]) || isOn(row[5]) || afterRefusal
	number := func(i int) int { n, _ := strconv.Atoi(row[i]); return n }
	if slots, others := number(0)-number(1)-number(2), number(3)-1; others >= slots {
		return slotsInUse
	}
	if s.Self.Name == s.Leader {
		if row, err := conn.QueryRow(ctx, readOnlySQL); err == nil && row[0] == "t" {
			return finding{text: "default_transaction_read_only is on, so the primary refuses ordinary writes"}
		}
	}
	return finding{}
}

// readOnlySQL reads the files, because pgvigil's own sessions override the setting.
const readOnlySQL = `SELECT coalesce(bool_or(setting::boolean), false) FROM pg_show_all_file_settings()
 WHERE lower(name) = 'default_transaction_read_only' AND applied`

var slotsInUse = finding{text: "all connection slots are in use, so PostgreSQL refuses new clients (max_connections)"}

func lackOfResources(message string) finding {
	return finding{text: "a new login fails for lack of resources: " + message, overloaded: true}
}

// judgeLogin says what a failed login means for clients. Only an error of the server's own system
// is a defect. Load would follow the clients to the next primary. And a refusal of pgvigil's roles
// says nothing about the roles of clients.
func judgeLogin(err error, timedOut bool) finding {
	const systemError, internalError, insufficientResources, tooManyConnections = "58", "XX", "53", "53300"
	var refusal *pgconn.PgError
	switch {
	case timedOut:
		return finding{text: fmt.Sprintf("a new login takes more than %s: look for overload, or for a lock on a catalog", loginLimit), overloaded: true}
	case !errors.As(err, &refusal):
		return finding{}
	case refusal.Code == tooManyConnections:
		return slotsInUse
	case strings.HasPrefix(refusal.Code, insufficientResources):
		return lackOfResources(refusal.Message)
	case strings.HasPrefix(refusal.Code, systemError), strings.HasPrefix(refusal.Code, internalError):
		// The message may be translated. The name of the source file says that shared memory is lost.
		return finding{text: "a new login fails: " + refusal.Message, cause: "login", restartCures: refusal.File == "dsm_impl.c"}
	}
	return finding{}
}
