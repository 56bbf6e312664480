// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// TestMoveFromPatroni moves a running cluster from Patroni to pgvigil and back, with the steps of
// docs/migrate-from-patroni.md. Clients write through Keepalived, PgBouncer and HAProxy. They must
// get no error, and PostgreSQL must not be restarted anywhere.
func TestMoveFromPatroni(t *testing.T) {
	t.Parallel()
	timers := deployment.RecommendedPace()
	timers.LoopWait = 1 // the members of Patroni find each other sooner
	d := startPatroni(t, 3, timers, "    ttl: 30", "    ttl: 30\n    synchronous_mode: quorum")
	m := &move{&story{T: t, Cluster: d.Cluster, book: ledger.New(2, nil)}, d, map[*lab.Node]int{}}
	m.primary = m.leader()
	for _, n := range m.Nodes {
		m.servers[n] = m.postmaster(n)
		convert(t, n, "--running")
		useConverted(t, n)
	}
	m.startWriter(pace{
		connect: patience, answer: patience, pause: usual.pause, through: deployment.VIP, port: deployment.PooledPort,
	})
	m.moreAcks(50)
	plan, before := m.plan(), m.settings()

	m.patronictl("pause --wait")
	for _, n := range m.primaryFirst() {
		m.do(n.StartSupervisor())
		m.eventually("the supervisor waits for the end of Patroni", func() bool {
			log, _ := os.ReadFile(n.SupervisorLog())
			return strings.Contains(string(log), "rule=T-030")
		})
		m.do(m.deployment.EndProgram(n, "patroni"))
		m.served(n)
	}
	m.untouched()
	m.changed(plan, before)

	m.pgvigil("pause")
	m.pgvigil("adopt --give-back " + filepath.Join(m.primary.Dir(), "patroni.yml"))
	for _, n := range m.primaryFirst() {
		m.do(n.TerminateSupervisor(patience))
		m.do(m.deployment.RestartProgram(n, "patroni"))
		m.served(n)
	}
	m.patronictl("resume --wait")
	m.untouched()
	m.stopWriting()
	m.verify(nil)
}

// move is a cluster that moves from Patroni to pgvigil or back.
type move struct {
	*story
	deployment *deployment.Deployment
	// servers has the process of each PostgreSQL.
	servers map[*lab.Node]int
}

func (m *move) primaryFirst() []*lab.Node {
	return append([]*lab.Node{m.primary}, m.OtherNodes(m.primary)...)
}

func (m *move) patronictl(command string) {
	m.Helper()
	m.do(deployment.RunPatronictl(m.Context(), m.primary, patroniLauncher(m.T), command))
}

// pgvigil runs a command of pgvigil on the host of the primary.
func (m *move) pgvigil(command string) {
	m.Helper()
	m.do(m.primary.Run(m.Context(), programs(m.T)+"/pgvigil "+command+" --config "+m.primary.ConfigFile()))
}

// served waits until the health checks of a node answer again.
func (m *move) served(n *lab.Node) {
	m.Helper()
	path := "/replica"
	if n == m.primary {
		path = "/primary"
	}
	m.eventually(n.Name+" answers "+path, func() bool {
		status, _, err := n.Get(m.Context(), path)
		return err == nil && status == 200
	})
}

// untouched waits until the cluster is healthy. It fails the test if PostgreSQL was restarted, or
// if a client got an error.
func (m *move) untouched() {
	m.Helper()
	m.healthy()
	m.moreAcks(50)
	for n, before := range m.servers {
		if m.postmaster(n) != before {
			m.Errorf("PostgreSQL of %s was restarted", n.Name)
		}
	}
	if all := m.book.Totals(); all.Failed+all.Unknown > 0 {
		m.Fatalf("clients noticed: %+v", all)
	}
}

// plan returns the settings of the primary that pgvigil adopt --plan announces, and whether they
// wait for a restart.
func (m *move) plan() map[string]bool {
	m.Helper()
	file := filepath.Join(m.primary.Dir(), "plan.json")
	m.pgvigil("adopt --plan -o json >" + file)
	text, err := os.ReadFile(file)
	m.do(err)
	var answer struct {
		Settings []struct {
			Name         string
			NeedsRestart bool `json:"needs_restart"`
		}
	}
	m.do(json.Unmarshal(text, &answer))
	plan := map[string]bool{}
	for _, s := range answer.Settings {
		plan[s.Name] = s.NeedsRestart
	}
	return plan
}

// setting is the value of a setting, and whether another value waits for a restart.
type setting struct {
	Name, Value string
	Pending     bool
}

// settings returns the settings of the primary.
func (m *move) settings() []setting {
	m.Helper()
	conn, err := m.primary.ConnectSuperuser(m.Context())
	m.do(err)
	defer conn.Close(m.Context())
	rows, err := conn.Query(m.Context(), "select name, current_setting(name), pending_restart from pg_settings order by name")
	m.do(err)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[setting])
	m.do(err)
	return all
}

// changed fails the test if other settings of the primary have changed than those in the plan.
func (m *move) changed(plan map[string]bool, before []setting) {
	m.Helper()
	changed := map[string]bool{}
	for i, now := range m.settings() {
		if now != before[i] {
			changed[now.Name] = now.Pending
		}
	}
	if !maps.Equal(plan, changed) {
		m.Errorf("these settings have changed: %v\nplan: %v", changed, plan)
	}
}
