// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// hostileState is an unusual state in which an administrator or an application may leave a cluster.
type hostileState struct {
	name  string
	enter func(*hostile)
}

// hostileStates returns the table of states. To add a state, add a row. The helpers register how to
// undo a state; for everything else, call later.
func hostileStates() []hostileState {
	return slices.Concat(configuredStates(), alteredStates(), roleStates(), applicationStates(),
		standbyStates(), hostStates())
}

// configuredStates contains PostgreSQL settings of the site in pgvigil's configuration. They are
// the same on all hosts.
func configuredStates() []hostileState {
	parameter := func(name, value string) func(*hostile) {
		return func(h *hostile) { h.configure(map[string]string{name: value}) }
	}
	return []hostileState{
		{name: "a parameter is misspelt", enter: parameter("shared_bufers", "64MB")},
		{name: "a parameter is of an older PostgreSQL", enter: parameter("wal_keep_segments", "8")},
		{name: "a parameter's value is no number", enter: parameter("max_connections", "many")},
		{name: "a parameter's value is out of range", enter: parameter("work_mem", "1kB")},
		{name: "more shared memory than the host has", enter: parameter("shared_buffers", "900GB")},
		{name: "a library to preload is not installed", enter: parameter("shared_preload_libraries", "pg_not_there")},
		{name: "huge pages are required, and there are none", enter: parameter("huge_pages", "on")},
		{name: "TLS without a certificate", enter: parameter("ssl", "on")},
		{name: "fewer connections than before", enter: parameter("max_connections", "30")},
		{name: "idle sessions are ended at once", enter: parameter("idle_session_timeout", "50ms")},
		{name: "transactions are serializable", enter: parameter("default_transaction_isolation", "serializable")},
		{name: "pg_hba has a line for a backup tool", enter: func(h *hostile) {
			h.configure(nil, "host replication barman 127.0.0.1/32 scram-sha-256")
		}},
		{name: "pg_hba has a line with a mistake", enter: func(h *hostile) {
			h.configure(nil, "host all app 10.0.0.1/244 scram-sha256")
		}},
		{name: "pg_hba rejects the superuser and replication", enter: func(h *hostile) {
			h.configure(nil, "host all postgres all reject", "host replication all all reject")
		}},
	}
}

// alteredStates contains settings made with ALTER SYSTEM on all servers. These settings override
// postgresql.conf.
func alteredStates() []hostileState {
	return []hostileState{
		{name: "ALTER SYSTEM allows fewer connections", enter: altered("max_connections", "25")},
		{name: "ALTER SYSTEM preloads a library that is not installed",
			enter: altered("shared_preload_libraries", "pg_not_there")},
		{name: "ALTER SYSTEM names synchronous standbys", enter: altered("synchronous_standby_names", "")},
		{name: "ALTER SYSTEM names another primary",
			enter: altered("primary_conninfo", "host=10.99.0.253 user=nobody")},
		{name: "ALTER SYSTEM has standbys refuse sessions", enter: altered("hot_standby", "off")},
		{name: "ALTER SYSTEM listens elsewhere", enter: altered("listen_addresses", "127.0.0.9")},
		{name: "ALTER SYSTEM moves the port", enter: altered("port", "5999")},
		{name: "ALTER SYSTEM sets a recovery target", enter: altered("recovery_target_time", "2020-01-01 00:00:00+00")},
		{name: "ALTER SYSTEM has WAL restored by a program that fails", enter: altered("restore_command", "false")},
		{name: "ALTER SYSTEM has logs go elsewhere", enter: altered("logging_collector", "on")},
		{name: "an archive_command that hangs", enter: func(h *hostile) {
			h.later(func() { h.archive("true") })
			h.archive("sleep 1000")
			h.run(h.primary, "select pg_switch_wal()")
		}},
		{name: "ALTER SYSTEM prepares PostgreSQL for loading much data", enter: func(h *hostile) {
			altered("wal_level", "minimal")(h)
			altered("max_wal_senders", "0")(h)
		}},
		{name: "ALTER SYSTEM allows a single replication slot", enter: altered("max_replication_slots", "1")},
		{name: "ALTER SYSTEM reserves more connections than there are",
			enter: altered("superuser_reserved_connections", "200")},
		{name: "ALTER SYSTEM closes the Unix socket", enter: altered("unix_socket_permissions", "0000")},
		{name: "ALTER SYSTEM hides what sessions do", enter: altered("track_activities", "off")},
		{name: "ALTER SYSTEM has all servers replay an hour late",
			enter: altered("recovery_min_apply_delay", "1h")},
		{name: "postgresql.conf and pg_hba.conf were edited by hand, with mistakes", enter: func(h *hostile) {
			for _, n := range h.Nodes {
				h.append(n, "postgresql.conf", "wrok_mem = 8MB\n")
				h.append(n, "pg_hba.conf", "hots all all all scram-sha-256\n")
			}
		}},
		{name: "another tool has replaced pg_hba.conf", enter: func(h *hostile) {
			for _, n := range h.Nodes {
				h.do(n.WriteFile(filepath.Join(n.DataDir(), "pg_hba.conf"), "host all all all scram-sha-256\n"))
				h.do(n.SignalPostmaster(syscall.SIGHUP))
			}
		}},
		{name: "postgresql.auto.conf was edited by hand, with a mistake", enter: func(h *hostile) {
			for _, n := range h.Nodes {
				h.append(n, "postgresql.auto.conf", "wrok_mem = 8MB\n")
			}
		}},
	}
}

// roleStates contains changes to the rights of roles and databases, including pgvigil's own roles.
func roleStates() []hostileState {
	role := func(do, undo string) func(*hostile) {
		return func(h *hostile) {
			h.run(h.primary, do)
			h.later(func() { h.run(h.leader(), undo) })
		}
	}
	return []hostileState{
		{name: "the superuser's statements must be quick", enter: role("alter role postgres set statement_timeout = '1ms'",
			"alter role postgres reset statement_timeout")},
		{name: "the superuser's sessions are read-only", enter: role("alter role postgres set default_transaction_read_only = on",
			"alter role postgres reset default_transaction_read_only")},
		{name: "the superuser's sessions load a library that is not installed", enter: role(
			"alter role postgres set session_preload_libraries = 'pg_not_there'", "alter role postgres reset session_preload_libraries")},
		{name: "the superuser's sessions see other objects first", enter: role(`create schema trap;
			create function trap.pg_is_in_recovery() returns boolean language sql as 'select null::boolean';
			create view trap.pg_stat_replication as select 1 as nothing;
			alter role postgres set search_path = trap, pg_catalog`, "alter role postgres reset search_path; drop schema trap cascade")},
		{name: "pgvigil's own role was dropped, and the superuser may not log in", enter: func(h *hostile) {
			h.eventually("the role that pgvigil has created is dropped", func() bool {
				return h.try(h.primary, "drop owned by pgvigil_local; drop role pgvigil_local")
			})
			role("alter role postgres nologin", "alter role postgres login")(h)
		}},
		{name: "the superuser was renamed",
			enter: role("alter role postgres rename to dba", "alter role dba rename to postgres")},
		{name: "PUBLIC may not connect to databases", enter: role(
			"grant connect on database postgres to lab; revoke connect on database postgres, template1 from public",
			"grant connect on database postgres, template1 to public")},
		{name: "all sessions have short timeouts", enter: role(
			"alter role all set statement_timeout = '1s'; alter role all set lock_timeout = '100ms'; "+
				"alter role all set idle_in_transaction_session_timeout = '1s'", "alter role all reset all")},
		{name: "the superuser's password was changed", enter: func(h *hostile) {
			role("alter role postgres password 'another'", "alter role postgres password '"+h.Password()+"'")(h)
		}},
		{name: "the superuser may not log in", enter: role("alter role postgres nologin", "alter role postgres login")},
		{name: "the superuser and the replication role may not log in", enter: role("alter role postgres nologin; alter role replicator nologin",
			"alter role postgres login")},
		{name: "the replication role was dropped",
			enter: role("drop owned by replicator; drop role replicator", "select")},
		{name: "the replication role's password was changed and has expired", enter: role(
			"alter role replicator password 'another' valid until '2020-01-01' connection limit 0", "select")},
		// Since PostgreSQL 16, ALTER ROLE refuses this for the role that initdb created.
		{name: "the superuser is none any more", enter: role("update pg_authid set rolsuper = false where rolname = 'postgres'",
			"update pg_authid set rolsuper = true where rolname = 'postgres'")},
		{name: "all sessions write dates and numbers in another way", enter: role(
			"alter role all set datestyle = 'SQL, DMY'; alter role all set intervalstyle = 'sql_standard'; alter "+
				"role all set bytea_output = 'escape'",
			"alter role all reset all")},
	}
}

// applicationStates contains what sessions of applications may do during the disturbance.
func applicationStates() []hostileState {
	const subtransactions = `do $$ begin
		for i in 1..100 loop
			begin insert into lab.job values (i); exception when others then null; end;
		end loop;
		perform pg_sleep(600);
	end $$`
	const endIdle = `do $$ begin
		loop
			perform pg_stat_clear_snapshot();
			perform pg_terminate_backend(pid) from pg_stat_activity
				where usename in ('postgres', 'pgvigil_local') and state = 'idle';
			perform pg_sleep(0.1);
		end loop;
	end $$`
	prepared := func(statements ...string) func(*hostile) {
		return func(h *hostile) {
			h.run(h.primary, "create table if not exists lab.job (i int)")
			h.run(h.primary, slices.Concat([]string{"begin"}, statements, []string{"prepare transaction 'forgotten'"})...)
			h.later(func() { h.run(h.leader(), "rollback prepared 'forgotten'") })
			h.run(h.primary, "checkpoint")
		}
	}
	return []hostileState{
		{name: "a prepared transaction that nobody ends", enter: prepared("insert into lab.job values (1)")},
		{name: "a prepared transaction with many subtransactions",
			enter: prepared(strings.Replace(subtransactions, "perform pg_sleep(600);", "", 1))},
		{name: "a job that ends idle sessions", enter: func(h *hostile) { h.background(h.primary, endIdle) }},
		{name: "a logical replication slot without a reader", enter: func(h *hostile) {
			h.leaveSlot("pg_create_logical_replication_slot('forgotten', 'pgoutput')")
		}},
		{name: "a batch job with many subtransactions", enter: func(h *hostile) {
			h.run(h.primary, "create table if not exists lab.job (i int)")
			h.background(h.primary, subtransactions)
			h.run(h.primary, "checkpoint")
		}},
		{name: "a lock on the catalog of roles", enter: func(h *hostile) {
			h.hold(h.primary, "begin", "lock table pg_authid in share mode")
		}},
		{name: "a rewrite of the catalog of roles that waits", enter: func(h *hostile) {
			h.hold(h.primary, "begin", "select count(*) from pg_roles")
			h.background(h.primary, "vacuum full pg_authid")
		}},
		{name: "all connections are taken", enter: func(h *hostile) {
			for h.more(h.primary) {
			}
		}},
		{name: "a consumer of logical replication that confirms nothing", enter: func(h *hostile) {
			h.leaveSlot("pg_create_physical_replication_slot('forgotten', true)")
		}},
		{name: "a long transaction", enter: func(h *hostile) {
			h.hold(h.primary, "begin", "create table lab.long (i int)")
		}},
		{name: "a backup that was begun and not ended", enter: func(h *hostile) {
			begin := "select pg_backup_start('forgotten', true)"
			if strings.Contains(h.PGBin(), "/14/") || strings.Contains(h.PGBin(), "/13/") {
				begin = "select pg_start_backup('forgotten', true, false)"
			}
			h.hold(h.primary, begin)
		}},
	}
}

// standbyStates contains states of standbys.
func standbyStates() []hostileState {
	const pause, resume = "select pg_wal_replay_pause()", "select pg_wal_replay_resume()"
	paused := func(count int) func(*hostile) {
		return func(h *hostile) {
			for _, n := range h.standbys[:count] {
				h.run(n, pause)
				h.later(func() { h.try(n, resume) })
			}
			h.moreAcks(20)
		}
	}
	return []hostileState{
		{name: "replay is paused on one standby", enter: paused(1)},
		{name: "replay is paused on all standbys", enter: paused(2)},
		{name: "one standby replays an hour late", enter: func(h *hostile) {
			h.alter(h.standbys[:1], "recovery_min_apply_delay", "1h")
			h.moreAcks(20)
		}},
		{name: "a query on a standby holds replay up", enter: func(h *hostile) {
			h.alter(h.standbys[:1], "max_standby_streaming_delay", "-1")
			h.run(h.primary, "create table if not exists lab.read (i int)", "insert into lab.read values (1)")
			h.eventually("the standby has the table",
				func() bool { return h.try(h.standbys[0], "select 1/count(*) from lab.read") })
			h.hold(h.standbys[0], "begin", "select count(*) from lab.read")
			h.run(h.primary, "drop table lab.read")
		}},
		{name: "somebody has removed standby.signal from the standbys", enter: func(h *hostile) {
			for _, n := range h.standbys {
				h.do(os.Remove(filepath.Join(n.DataDir(), "standby.signal")))
			}
		}},
		{name: "a standby was promoted by hand", enter: func(h *hostile) {
			if h.quorum { // with asynchronous durability, two primaries would accept writes for a moment
				h.run(h.standbys[0], "select pg_promote(false)")
				h.healthy()
			}
		}},
		{name: "PostgreSQL of a standby was stopped by hand", enter: func(h *hostile) {
			h.do(h.standbys[0].SignalPostmaster(syscall.SIGINT))
		}},
	}
}

// hostStates contains states of the hosts' files and processes.
func hostStates() []hostileState {
	leftover := func(name string) func(*hostile) {
		return func(h *hostile) { h.do(h.primary.WriteFile(filepath.Join(h.primary.DataDir(), name), "")) }
	}
	return []hostileState{
		{name: "a file of root's in the primary's data directory", enter: func(h *hostile) {
			path := filepath.Join(h.primary.DataDir(), "core.123")
			h.do(os.WriteFile(path, []byte("core"), 0o600))
			h.later(func() { _ = os.Remove(path) })
		}},
		{name: "somebody has left standby.signal on the primary", enter: leftover("standby.signal")},
		{name: "somebody has left recovery.signal on the primary", enter: leftover("recovery.signal")},
		{name: "the log of PostgreSQL was removed", enter: func(h *hostile) {
			for _, n := range h.Nodes {
				h.do(os.RemoveAll(n.PostgresLog())) // an earlier test may have removed the file, too
			}
		}},
		{name: "a data directory that others may read", enter: func(h *hostile) {
			h.do(os.Chmod(h.standbys[0].DataDir(), 0o755))
			h.later(func() { _ = os.Chmod(h.standbys[0].DataDir(), 0o700) })
		}},
		{name: "configuration files belong to root", enter: func(h *hostile) {
			for _, n := range h.Nodes {
				h.giveToRoot(n, "postgresql.conf", "postgresql.auto.conf", "pg_hba.conf", "pg_ident.conf")
			}
		}},
		{name: "PostgreSQL may start no more processes", enter: func(h *hostile) {
			pid, err := h.primary.PostmasterPID()
			h.do(err)
			limits := fmt.Sprintf("prlimit --pid=%d --nproc", pid)
			h.do(h.primary.Run(h.Context(), limits+"=1:"))
			h.later(func() { // PostgreSQL may have ended
				_ = h.primary.Run(h.Context(), limits+"=$("+limits+" --output=HARD --noheadings):")
			})
		}},
		{name: "an upgrade has restarted etcd and the supervisors of all hosts", enter: func(h *hostile) {
			for _, n := range h.Nodes {
				h.do(n.KillEtcd())
				h.do(n.KillSupervisor())
			}
			for _, n := range h.Nodes {
				h.do(n.StartEtcd())
				h.do(n.StartSupervisor())
			}
			h.answer()
		}},
		{name: "PostgreSQL of the primary was stopped by hand", enter: func(h *hostile) {
			h.do(h.primary.SignalPostmaster(syscall.SIGINT))
			h.moved()
			h.expectLeader()
		}},
		{name: "a failover that was asked for and waits", enter: func(h *hostile) {
			_, _ = h.standbys[0].RunPgvigil("failover", "--candidate", h.standbys[0].Name, "--yes", "--timeout", "1s")
			h.expectLeader()
		}},
	}
}

// expectLeader waits until the cluster is healthy, and notes who leads now.
func (h *hostile) expectLeader() {
	h.Helper()
	h.primary = h.leader()
	h.standbys = h.OtherNodes(h.primary)
	h.healthy()
}

// giveToRoot makes files of the data directory readable for root only. pgvigil may have replaced
// them when the state is undone. It sets postgresql.auto.conf aside, so this file may be missing
// the next time.
func (h *hostile) giveToRoot(n *lab.Node, names ...string) {
	h.Helper()
	for _, name := range names {
		path := filepath.Join(n.DataDir(), name)
		var owner unix.Stat_t
		if err := unix.Stat(path, &owner); name == "postgresql.auto.conf" && errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			h.Fatal(err)
		}
		h.do(errors.Join(os.Chown(path, 0, 0), os.Chmod(path, 0o600)))
		h.later(func() {
			_ = os.Remove(path + ".unreadable")
			_ = os.Chown(path, int(owner.Uid), int(owner.Gid))
		})
	}
}

// archive sets archive_command on all servers. The clusters archive their WAL, and without an
// archive_command the WAL would pile up.
func (h *hostile) archive(command string) {
	h.Helper()
	for _, n := range h.Nodes {
		h.eventually("archive_command of "+n.Name+" is set", func() bool {
			return h.try(n, "alter system set archive_command = '"+command+"'") && h.try(n, "select pg_reload_conf()")
		})
	}
}

// configure changes the site's PostgreSQL parameters and pg_hba.conf lines in the configuration of
// all hosts.
func (h *hostile) configure(parameters map[string]string, hba ...string) {
	h.Helper()
	all := hostileParameters()
	maps.Copy(all, parameters)
	h.do(h.SetPostgresConfig(all, hba...))
	h.later(func() { h.do(h.SetPostgresConfig(hostileParameters())) })
}

// altered returns a step that sets a parameter with ALTER SYSTEM on all servers.
func altered(name, value string) func(*hostile) {
	return func(h *hostile) { h.alter(h.Nodes, name, value) }
}

// alter sets a parameter with ALTER SYSTEM on some servers. The undo edits the file, because the
// server may then accept no connections.
func (h *hostile) alter(nodes []*lab.Node, name, value string) {
	h.Helper()
	for _, n := range nodes {
		h.run(n, "alter system set "+name+" = '"+value+"'", "select pg_reload_conf()")
		h.later(func() { h.drop(n, name) })
	}
}

// drop removes the lines that begin with a word from postgresql.auto.conf.
func (h *hostile) drop(n *lab.Node, word string) {
	h.Helper()
	path := filepath.Join(n.DataDir(), "postgresql.auto.conf")
	text, err := os.ReadFile(path)
	h.do(err)
	lines := slices.DeleteFunc(strings.SplitAfter(string(text), "\n"),
		func(l string) bool { return strings.HasPrefix(l, word) })
	h.do(n.WriteFile(path, strings.Join(lines, "")))
	_ = n.SignalPostmaster(syscall.SIGHUP)
}

// append adds a line to a file of the data directory. The undo removes the line.
func (h *hostile) append(n *lab.Node, name, line string) {
	h.Helper()
	path := filepath.Join(n.DataDir(), name)
	text, err := os.ReadFile(path)
	h.do(err)
	h.do(n.WriteFile(path, string(text)+line))
	h.later(func() { h.drop(n, strings.Fields(line)[0]) })
}

// more opens another session and keeps it open. It returns false if the server has no room for it.
func (h *hostile) more(n *lab.Node) bool {
	h.Helper()
	conn, err := n.ConnectAs(h.Context(), keeper)
	if err != nil {
		return false
	}
	h.later(func() { _ = conn.Close(h.Context()) })
	return true
}

// try runs a statement and reports whether it succeeded.
func (h *hostile) try(n *lab.Node, sql string) bool {
	conn, err := n.ConnectAs(h.Context(), keeper)
	if err != nil {
		return false
	}
	defer conn.Close(h.Context())
	_, err = conn.Exec(h.Context(), sql)
	return err == nil
}

// leaveSlot creates the replication slot "forgotten" on the primary. At the end, it drops the slot
// on all nodes. A former case may have left the slot on a node that was down at the end of the
// case.
func (h *hostile) leaveSlot(create string) {
	drop := func() {
		for _, n := range h.Nodes {
			h.try(n, "select pg_drop_replication_slot('forgotten')")
		}
	}
	drop()
	h.run(h.primary, "select "+create)
	h.later(drop)
}
