// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/notifications"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// outputs is how a severity looks in each way to monitor a cluster.
type outputs struct {
	check, nagios int
	grade         api.Grade
	metric        string
}

// TestOneVerdict ensures that the command line, Nagios, the console, the metrics and the
// notifications agree in every state. TestAlertRules in supervisor/e2e adds the alerts.
func TestOneVerdict(t *testing.T) {
	expected := map[health.Severity]outputs{
		health.OK:       {cli.ExitOK, 0, api.Good, "0"},
		health.Warning:  {cli.ExitDegraded, 1, api.Attention, "1"},
		health.Critical: {cli.ExitNoLeader, 2, api.Bad, "2"},
	}
	for _, state := range apitest.States() {
		t.Run(state.Name, func(t *testing.T) {
			snap, want := state.Snapshot(), expected[state.Severity]
			endpoint := serve(t, published(snap), nil)
			check := shell{}.run(t, "list", "--check", "--endpoint", endpoint)
			nagios := shell{}.run(t, "list", "-o", "nagios", "--endpoint", endpoint)
			var summary api.Summary
			if err := json.Unmarshal(fetch(t, endpoint+"/v1/summary"), &summary); err != nil {
				t.Fatal(err)
			}
			metrics := string(fetch(t, endpoint+"/metrics"))
			_, verdict, _ := strings.Cut(metrics, fmt.Sprintf("pgvigil_verdict{name=%q,scope=\"demo\"} ", snap.Name))
			if got := (outputs{check.code, nagios.code, summary.Grade, verdict[:1]}); got != want {
				t.Errorf("got %+v, want %+v: %s", got, want, check.err)
			}
			if !strings.Contains(check.err, state.Says) || !strings.Contains(nagios.out, state.Says) {
				t.Errorf("%q and %q lack %q", check.err, nagios.out, state.Says)
			}
			var codes []health.Code
			for _, step := range summary.Next {
				codes = append(codes, step.Code)
				if !strings.Contains(metrics, fmt.Sprintf("pgvigil_finding{code=%q,member=%q", step.Code, step.Member)) {
					t.Errorf("the metrics lack %+v", step)
				}
			}
			if !slices.Equal(codes, state.Codes) {
				t.Errorf("the console has %v, want %v", codes, state.Codes)
			}
			if slices.Contains(codes, health.NoReplacement) {
				checkNoReplacement(t, summary, metrics)
			}
			if snap.Leads() && len(snap.View.Members) > 1 {
				if kind := notification(t, snap); (kind == "degraded") != (len(state.Pages) > 0) {
					t.Errorf("the webhook got %s, and the alerts are %v", kind, state.Pages)
				}
			}
			if !state.Recent {
				earlier := shell{}.run(t, "list", "--check", "--endpoint", withoutVerdict(t, endpoint))
				if earlier.code != check.code || earlier.err != check.err {
					t.Errorf("with an earlier supervisor: %d %q, want %d %q", earlier.code, earlier.err, check.code, check.err)
				}
			}
		})
	}
}

// checkNoReplacement ensures that nothing names a member that could take over.
func checkNoReplacement(t *testing.T, summary api.Summary, metrics string) {
	t.Helper()
	if strings.Contains(summary.Redundancy.Text, "could") || strings.Contains(summary.Losses[0].Text, "would take over") {
		t.Errorf("the console says %q and %q", summary.Redundancy.Text, summary.Losses[0].Text)
	}
	for line := range strings.Lines(metrics) {
		if strings.HasPrefix(line, "pgvigil_member_can_take_over{") && !strings.HasSuffix(line, " 0\n") {
			t.Errorf("the metrics have %s", line)
		}
	}
}

func fetch(t *testing.T, url string) []byte {
	t.Helper()
	answer, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

// withoutVerdict serves the status of a supervisor as an earlier release does, and returns the URL.
func withoutVerdict(t *testing.T, endpoint string) string {
	t.Helper()
	var document map[string]json.RawMessage
	if err := json.Unmarshal(fetch(t, endpoint+"/v1/status"), &document); err != nil {
		t.Fatal(err)
	}
	delete(document, "verdict")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(document)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// notification returns whether a leader calls its cluster degraded or healthy. Only a change is
// sent, so it runs two notifiers, whose receivers believe the one and the other.
func notification(t *testing.T, snap *status.Snapshot) string {
	t.Helper()
	kinds := make(chan string, 2)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var e notifications.Event
		_ = json.NewDecoder(r.Body).Decode(&e)
		kinds <- e.Kind
	}))
	defer server.Close()
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, believed := range []bool{false, true} {
		s, view := *snap, *snap.View
		s.View, view.Members = &view, slices.Clone(view.Members)
		view.Members[0].Value.Notified = []cluster.Notified{{Receiver: "webhook", Epoch: s.Hold.Epoch, Degraded: believed}}
		n := notifications.New(&config.Notify{Webhook: &config.Webhook{URL: config.Secret(server.URL)}},
			apitest.Events, slog.New(slog.DiscardHandler))
		n.OnTick(&s)
		running.Go(func() { n.Run(ctx) })
	}
	select {
	case kind := <-kinds:
		return kind
	case <-ctx.Done():
		return "nothing"
	}
}
