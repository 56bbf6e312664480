// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// checkAlertsAgree gives the real metrics of each state of TestOneVerdict to the shipped rules, and
// compares the alerts that wake somebody.
func checkAlertsAgree(t *testing.T) {
	rules, err := filepath.Abs(monitoringFiles + "/prometheus")
	if err != nil {
		t.Fatal(err)
	}
	alerts, err := os.ReadFile(rules + "/pgvigil_alerts.yml") // other metrics would only cost time
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("rule_files: [%q, %q]\ntests:\n", rules+"/pgvigil_rules.yml", rules+"/pgvigil_alerts.yml")
	for _, state := range apitest.States() {
		source, metrics := &apitest.Source{}, httptest.NewRecorder()
		source.Publish(state.Snapshot())
		server := api.New(api.Config{Source: source, Now: func() cluster.Instant { return apitest.Now }})
		server.ServeHTTP(metrics, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		text += fmt.Sprintf("- name: %s\n  interval: 1m\n  input_series:\n", state.Name)
		for line := range strings.Lines(metrics.Body.String()) {
			name, _, _ := strings.Cut(line, "{")
			if series, value, found := strings.Cut(strings.TrimSpace(line), "} "); found && strings.Contains(string(alerts), name) {
				text += fmt.Sprintf("  - {series: '%s}', values: %sx20}\n", series, value)
			}
		}
		var samples []string
		for _, name := range state.Pages {
			samples = append(samples, fmt.Sprintf("{labels: '{alertname=%q}', value: 1}", name))
		}
		text += fmt.Sprintf("  promql_expr_test:\n  - expr: %s\n    eval_time: 20m\n    exp_samples: [%s]\n",
			`count by (alertname) (ALERTS{alertstate="firing", severity="page"})`, strings.Join(samples, ", "))
	}
	file := filepath.Join(t.TempDir(), "states.yml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
