// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"strings"
	"time"
)

// dismantled follows the recipe of docs/members.md until the service of Debian runs PostgreSQL.
// Before this, pgvigil dismantles the cluster once and takes PostgreSQL over again, as the page
// describes. The next step begins without data.
func (h *host) dismantled() {
	h.configure(lonely)
	h.do("systemctl", "enable", "--now", "pgvigil-dcs", "pgvigil")
	server := h.serves(0)
	h.do("pgvigil", "dismantle", "--yes")
	h.ended("inactive 7")
	if _, err := h.Exec(h.ctx, "systemctl", "start", "pgvigil"); err == nil {
		h.Error("the supervisor of a dismantled cluster was started again")
	}
	h.ended("failed 7")
	h.do("rm", "-r", "/var/lib/pgvigil/demo")
	h.do("systemctl", "start", "pgvigil")
	h.leads() // in epoch 1 of a new cluster

	words := strings.NewReplacer("pgvigil dismantle", "pgvigil dismantle --yes",
		"BIN_DIR", "/usr/lib/postgresql/17/bin", "SOCKET_DIR", "/tmp", "DATA_DIR", "/home/postgres/data")
	stop := blockWithID(h.T, "members.md", "stop-dismantled")
	for _, b := range commands(h.T, "members.md") {
		if b.section != "Dismantling a cluster" {
			continue
		}
		if b.id == stop.id && (h.server() != server || h.property("ActiveState") != "inactive") {
			h.Errorf("postmaster %d, before %d; the supervisor is %s", h.server(), server, h.property("ActiveState"))
		}
		h.do("bash", "-ec", words.Replace(strings.Join(b.lines, "\n")))
	}
	const query = "select concat_ws(' ', pg_is_in_recovery(), current_setting('restart_after_crash'), current_setting('archive_mode'))"
	if got := h.do("runuser", "-u", "postgres", "--", "psql", "-XAtc", query); got != "f on on" {
		h.Errorf("PostgreSQL as a service of Debian: %s", got)
	}
	h.do("pg_dropcluster", "--stop", "17", "main")
	h.do("sh", "-c", "rm -r /var/lib/pgvigil/*")
}

// ended waits until the service has this state, with this exit status of the supervisor.
func (h *host) ended(want string) {
	h.Helper()
	h.eventually("the service is "+want, time.Minute, func() bool {
		return h.property("ActiveState")+" "+h.property("ExecMainStatus") == want
	})
}
