// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

var foreign = regexp.MustCompile(`(?m)^(?:# (?:HELP|TYPE) )?(?:go_|process_|promhttp_).*\n`)

func TestMetrics(t *testing.T) {
	for name, snap := range map[string]*status.Snapshot{"primary": apitest.Primary(), "standby": apitest.Standby(), "quorum": eventful(), "electing": apitest.Electing()} {
		source := &apitest.Source{}
		source.Publish(snap)
		got := ask(api.New(api.Config{
			Source: source, Now: func() cluster.Instant { return apitest.Now },
			Certificates: func() map[string]time.Time { return map[string]time.Time{"host.pem": time.Unix(1772366400, 0)} },
		}), "GET", "/metrics")
		if got.Code != 200 || !strings.HasPrefix(got.Header().Get("Content-Type"), "text/plain") {
			t.Errorf("got %d %s", got.Code, got.Header())
		}
		golden.Compare(t, "testdata/"+name+"_metrics.txt", foreign.ReplaceAllString(got.Body.String(), ""))
	}
}

// eventful returns the snapshot of a cluster with quorum durability after a handover that took half
// a second. Then a scheduled operation was missed.
func eventful() *status.Snapshot {
	s := apitest.Quorum()
	s.Handover.StageTimes = []cluster.Span{0, 0, cluster.Second / 4, 0, cluster.Second / 4, 0}
	s.View.History[2].Value.Cause = cluster.CauseSwitchover
	s.View.Schedule.Value.Operations = []cluster.ScheduledOperation{
		{Operation: cluster.Operation{State: cluster.Missed}, Until: 1772360000e9},
		{Operation: cluster.Operation{State: cluster.Scheduled}, Until: 1772370000e9},
	}
	s.DCSLatency.Add(cluster.Millisecond)
	return s
}

// TestPrimaryMetric ensures that the members know whether clients can write.
func TestPrimaryMetric(t *testing.T) {
	for name, c := range map[string]struct {
		want   string
		change func(*status.Snapshot)
	}{
		"leader runs":         {"1", func(*status.Snapshot) {}},
		"nobody leads":        {"0", func(s *status.Snapshot) { s.LeaderLive = false }},
		"stopped in a pause":  {"0", func(s *status.Snapshot) { s.View.Members[0].Value.Status = cluster.StatusStopped }},
		"disk of the primary": {"0", func(s *status.Snapshot) { s.View.Members[0].Value.Stalled = true }},
	} {
		body := ask(serving(standbyWith(c.change)), "GET", "/metrics").Body.String()
		if !strings.Contains(body, `pgvigil_cluster_has_primary{name="standby",scope="demo"} `+c.want+"\n") {
			t.Errorf("%s: not %s", name, c.want)
		}
	}
}

// TestOpenMetrics ensures that Patroni's metrics keep their names in the OpenMetrics format, which
// Prometheus prefers.
func TestOpenMetrics(t *testing.T) {
	r := httptest.NewRequest("GET", "/metrics", nil)
	r.Header.Set("Accept", "application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.2")
	w := httptest.NewRecorder()
	serving(apitest.Primary()).ServeHTTP(w, r)
	body := w.Body.String()
	if !strings.HasPrefix(w.Header().Get("Content-Type"), "application/openmetrics-text") ||
		!strings.HasSuffix(body, "# EOF\n") || !strings.Contains(body, "\npatroni_xlog_location{") {
		t.Errorf("got %s %s", w.Header(), body)
	}
}

func TestMetricsOfEmptySnapshot(t *testing.T) {
	snap := &status.Snapshot{Cluster: "demo", Name: "mdw", At: apitest.Now, TTL: apitest.TTL}
	body := ask(serving(snap), "GET", "/metrics").Body.String()
	for _, want := range []string{`patroni_primary{name="mdw",scope="demo"} 0`, `patroni_cluster_unlocked{name="mdw",scope="demo"} 1`, `patroni_postgres_state{name="mdw",scope="demo"} -1`} {
		if !strings.Contains(body, want) {
			t.Errorf("no %s", want)
		}
	}
	if strings.Contains(body, "pgvigil_epoch{") {
		t.Error("an epoch out of nothing")
	}
}

func TestStateMetricHasPatronisNumbers(t *testing.T) {
	for want, change := range map[string]func(*status.Snapshot){
		"5":  func(*status.Snapshot) {},
		"12": func(s *status.Snapshot) { s.Postgres.Status = cluster.StatusStopped },
		"14": func(s *status.Snapshot) { s.Postgres.Status = cluster.StatusCrashed },
		"4":  func(s *status.Snapshot) { s.Job = &core.Job{Kind: core.ActClone} },
		"0":  func(s *status.Snapshot) { s.Job = &core.Job{Kind: core.ActBootstrap} },
		"-1": func(s *status.Snapshot) { s.Postgres.Status = cluster.StatusHung },
	} {
		body := ask(serving(standbyWith(change)), "GET", "/metrics").Body.String()
		if !strings.Contains(body, `patroni_postgres_state{name="standby",scope="demo"} `+want+"\n") {
			t.Errorf("no state %s", want)
		}
	}
}
