// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// TestCommandsAndNotifications ensures that the site's commands run when the role of a member
// changes, and only then, and that a webhook learns about each event once. Meanwhile, Prometheus
// and people look at the cluster.
func TestCommandsAndNotifications(t *testing.T) {
	t.Parallel()
	news := new(news)
	c := start(t, lab.Options{
		PGBin: newest(t), Durability: "quorum", CertificateLifetime: authority.DefaultLifetime,
	}, func(c *lab.Cluster) {
		url := news.serve(t, c)
		for _, n := range c.Nodes {
			if err := n.WriteConfig(n.DefaultConfig() + commandsFor(n) + notifyBlock(url)); err != nil {
				t.Fatal(err)
			}
		}
	})
	s := begin(t, c)
	ran := func(n *lab.Node, roles ...string) {
		t.Helper()
		want := strings.Join(roles, "\n") + "\n"
		s.eventually(fmt.Sprintf("%s has run the commands for %q", n.Name, roles), func() bool {
			got, _ := os.ReadFile(callsFile(n))
			return string(got) == want
		})
		s.do(os.Truncate(callsFile(n), 0))
	}
	ran(s.primary, "none", "primary")
	for _, n := range s.standbys {
		ran(n, "none", "standby")
	}

	s.do(s.primary.RequestSwitchover(s.Context(), nil))
	second := s.moved()
	ran(second, "primary")
	ran(s.primary, "none", "standby")
	s.healthy()
	s.inStep()
	look := s.lookAt(second)
	look.sees(second.Name + " leads")

	s.do(second.KillPostmaster())
	var third *lab.Node
	s.eventually("another node leads", func() bool {
		primary, err := s.Primary(s.Context())
		third = primary
		return err == nil && primary != second
	})
	look.asks(third)
	ran(third, "primary")
	ran(second, "none", "standby")
	s.healthy()
	s.inStep()
	var p *prometheus
	if !t.Run("monitoring", func(sub *testing.T) {
		p = s.within(sub).startPrometheus(t, third)
		s.within(sub).monitor(p)
	}) {
		t.FailNow()
	}
	s.end()
	for _, n := range c.Nodes {
		if got, err := os.ReadFile(callsFile(n)); err != nil || len(got) > 0 {
			t.Errorf("%s also ran %q (%v)", n.Name, got, err)
		}
	}

	want := []string{
		fmt.Sprintf("switchover from %s to %s", s.primary.Name, second.Name),
		fmt.Sprintf("failover from %s to %s", second.Name, third.Name),
	}
	s.eventually(fmt.Sprintf("the webhook knows %q", want), func() bool { return slices.Equal(news.leaders(), want) })
	for _, e := range news.all() {
		if e.From != "" && !strings.Contains(e.Text, e.To+" replaced "+e.From+", because ") {
			t.Errorf("the webhook got no explanation: %q", e.Text)
		}
	}
	for _, n := range c.OtherNodes(third) {
		s.do(n.TerminateSupervisor(patience))
	}
	s.eventually("the webhook knows that the cluster is degraded", func() bool { return news.last() == "degraded" })
	t.Run("monitoring of a degraded cluster", func(sub *testing.T) {
		s.within(sub).eventually("the alerts for lost standbys are near", func() bool {
			want := []string{"PgvigilCommitsWait", "PgvigilNoStandby", "PgvigilSupervisorDown"}
			return slices.Equal(p.alerts("pending"), want)
		})
	})
	look.sees(second.Name + ": its supervisor does not answer")
	look.sees(third.Name + " leads")
	for _, n := range c.OtherNodes(third) {
		s.do(n.StartSupervisor())
	}
	s.eventually("the webhook knows that the cluster is healthy", func() bool { return news.last() == "healthy" })
	news.checkOnce(t)
	look.collects(third)
	look.knowsEverything(third)
	look.leave()
}

// within returns the story for a subtest.
func (s *story) within(sub *testing.T) *story {
	out := *s
	out.T = sub
	return &out
}

// callsFile is the file to which the commands of a node append its role.
func callsFile(n *lab.Node) string { return filepath.Join(filepath.Dir(n.SupervisorLog()), "roles") }

func commandsFor(n *lab.Node) string {
	command := fmt.Sprintf(`["/bin/sh", "-c", "echo $PGVIGIL_ROLE >>%s"]`, callsFile(n))
	return fmt.Sprintf("router \"exec\" {\n  primary = %s\n  standby = %[1]s\n  none = %[1]s\n}\n", command)
}

func notifyBlock(url string) string {
	return fmt.Sprintf("notify {\n  degraded_after = \"2s\"\n  webhook {\n    url = %q\n  }\n}\n", url)
}

// news is a webhook that stores what it gets.
type news struct {
	mu     sync.Mutex
	events []newsEvent
}

type newsEvent struct {
	ID    string
	Event string
	From  string `json:"former_primary"`
	To    string `json:"primary"`
	Text  string
}

// serve runs the webhook where all nodes of the cluster can reach it, and returns its URL.
func (w *news) serve(t *testing.T, c *lab.Cluster) string {
	t.Helper()
	listener, err := c.Listen()
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var e newsEvent
		if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
			t.Errorf("webhook: %v", err)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.events = append(w.events, e)
	})}
	go func() { _ = server.Serve(listener) }() // ends with Close
	t.Cleanup(func() { _ = server.Close() })
	return "http://" + listener.Addr().String()
}

func (w *news) all() []newsEvent {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.events)
}

// leaders returns the events about a new primary.
func (w *news) leaders() []string {
	var out []string
	for _, e := range w.all() {
		if e.From != "" {
			out = append(out, fmt.Sprintf("%s from %s to %s", e.Event, e.From, e.To))
		}
	}
	return out
}

// last returns the kind of the last event.
func (w *news) last() string {
	all := w.all()
	return all[len(all)-1].Event
}

func (w *news) checkOnce(t *testing.T) {
	t.Helper()
	seen := map[string]bool{}
	for _, e := range w.all() {
		if seen[e.ID] {
			t.Errorf("%+v arrived twice", e)
		}
		seen[e.ID] = true
	}
}
