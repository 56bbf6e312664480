// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// monitoringFiles is the directory with the files for Prometheus and Grafana.
const monitoringFiles = "../../contrib/monitoring"

// TestAlertRules runs the tests of the alerts, and checks the names of the metrics. Only Patroni's
// counters do not follow the conventions. Every alert needs a section in the runbooks.
func TestAlertRules(t *testing.T) {
	t.Parallel()
	for file, pattern := range map[string]string{
		"../../docs/runbooks.md":                         "\n## %s\n",
		monitoringFiles + "/prometheus/pgvigil_test.yml": "alertname=%q, severity=",
	} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, alert := range alertNames(t) {
			if !strings.Contains(string(text), fmt.Sprintf(pattern, alert)) {
				t.Errorf("%s lacks %s", file, alert)
			}
		}
	}
	out, err := exec.Command("promtool", "test", "rules", monitoringFiles+"/prometheus/pgvigil_test.yml").CombinedOutput()
	if err != nil {
		t.Errorf("%v: %s", err, out)
	}
	t.Run("states", checkAlertsAgree)
	metrics, err := os.Open("../internal/api/testdata/quorum_metrics.txt")
	if err != nil {
		t.Fatal(err)
	}
	defer metrics.Close()
	check := exec.Command("promtool", "check", "metrics")
	check.Stdin = metrics
	out, _ = check.CombinedOutput() // the exit code is not 0, because of Patroni's counters
	if got := strings.Count(string(out), "\n"); got != 3 || strings.Count(string(out), "patroni_xlog_") != 3 {
		t.Errorf("promtool check metrics: %s", out)
	}
}

// alertNames returns the names of all alerts. Each alert must link to its own section.
func alertNames(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile(monitoringFiles + "/prometheus/pgvigil_alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, rule := range strings.Split(string(text), "- alert: ")[1:] {
		name, rest, _ := strings.Cut(rule, "\n")
		if !strings.Contains(rest, "/runbooks.md#"+strings.ToLower(name)+"\n") {
			t.Errorf("%s does not link to its section", name)
		}
		names = append(names, name)
	}
	return names
}

// prometheus is a Prometheus on the host of a node. It has the configuration of contrib/monitoring,
// with shorter intervals.
type prometheus struct {
	*lab.Node
	client http.Client
}

const prometheusPort = "9090"

// startPrometheus starts Prometheus, and a postgres_exporter on the same host. Both run until the
// owner of the cluster ends.
func (s *story) startPrometheus(owner *testing.T, n *lab.Node) *prometheus {
	s.Helper()
	dir := filepath.Join(n.Dir(), "prometheus")
	s.do(os.CopyFS(dir, os.DirFS(monitoringFiles+"/prometheus")))
	s.do(os.Mkdir(filepath.Join(dir, "pgvigil"), 0o755))
	trusted, err := os.ReadFile(s.TrustedFile())
	s.do(err)
	config, err := os.ReadFile(filepath.Join(dir, "prometheus.yml"))
	s.do(err)
	for name, text := range map[string]string{
		"pgvigil/ca.pem":  string(trusted),
		"pgvigil/lab.yml": s.pgvigil(n, "render", "prometheus"),
		"prometheus.yml":  strings.ReplaceAll(string(config), "_interval: 15s", "_interval: 1s"),
	} {
		s.do(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	s.startExporter(owner, n)
	_, end, err := n.StartProgramAsRoot("prometheus.log", "prometheus", "--config.file="+filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+net.JoinHostPort(n.Address, prometheusPort))
	s.do(err)
	owner.Cleanup(func() { _ = end() })
	dial := func(ctx context.Context, _, address string) (net.Conn, error) { return n.Dial(ctx, address) }
	return &prometheus{n, http.Client{Transport: &http.Transport{DialContext: dial}, Timeout: 10 * time.Second}}
}

// startExporter starts a postgres_exporter with the role of the lab, which is a member of
// pg_monitor.
func (s *story) startExporter(owner *testing.T, n *lab.Node) {
	s.Helper()
	c, err := n.LocalConfig()
	s.do(err)
	source := fmt.Sprintf("DATA_SOURCE_NAME=host=%s port=%d user=%s password=%s dbname=postgres sslmode=disable",
		c.Host, c.Port, c.User, c.Password)
	_, end, err := n.StartProgram("exporter.log", "env", source, "prometheus-postgres-exporter",
		"--web.listen-address="+net.JoinHostPort(n.Address, "9187"))
	s.do(err)
	owner.Cleanup(func() { _ = end() })
}

// get asks Prometheus and decodes the field data of the answer.
func (p *prometheus) get(path string, query url.Values, data any) error {
	answer, err := p.client.Get("http://" + net.JoinHostPort(p.Address, prometheusPort) + path + "?" + query.Encode())
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	body := struct {
		Error string
		Data  any
	}{Data: data}
	if err := json.NewDecoder(answer.Body).Decode(&body); err != nil {
		return err
	}
	if body.Error != "" {
		return fmt.Errorf("%s: %s", query, body.Error)
	}
	return nil
}

// evaluate returns the labels of each series in the result of an expression.
func (p *prometheus) evaluate(expr string) ([]map[string]string, error) {
	var data struct {
		Result []struct{ Metric map[string]string }
	}
	err := p.get("/api/v1/query", url.Values{"query": {expr}}, &data)
	var out []map[string]string
	for _, r := range data.Result {
		out = append(out, r.Metric)
	}
	return out, err
}

// alerts returns the sorted names of the alerts in a state.
func (p *prometheus) alerts(state string) []string {
	all, _ := p.evaluate(fmt.Sprintf("ALERTS{alertstate=%q}", state)) // the caller asks again
	var names []string
	for _, labels := range all {
		names = append(names, labels["alertname"])
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// hasData waits until each expression has a result. An expression with $name needs a result for one
// of the members.
func (s *story) hasData(p *prometheus, exprs []string) {
	s.Helper()
	s.Cleanup(func() {
		if s.Failed() {
			s.Logf("expressions without data: %q", exprs)
		}
	})
	isEmpty := func(expr string) bool {
		expr = strings.NewReplacer("$scope", "lab", "$__range", "1m", "$__rate_interval", "1m").Replace(expr)
		return !slices.ContainsFunc(s.Nodes, func(n *lab.Node) bool {
			got, err := p.evaluate(strings.ReplaceAll(expr, "$name", n.Name))
			return err == nil && len(got) > 0
		})
	}
	s.eventually("Prometheus has data for every expression", func() bool {
		exprs = slices.DeleteFunc(exprs, func(expr string) bool { return !isEmpty(expr) })
		return len(exprs) == 0
	})
}

// dashboardExpressions returns the expressions of all panels, variables and annotations.
func (s *story) dashboardExpressions() []string {
	s.Helper()
	files, err := filepath.Glob(monitoringFiles + "/grafana/dashboards/*.json")
	s.do(err)
	var all []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		s.do(err)
		var board struct {
			Panels      []struct{ Targets []struct{ Expr string } }
			Annotations struct{ List []struct{ Expr string } }
			Templating  struct{ List []struct{ Definition string } }
		}
		s.do(json.Unmarshal(text, &board))
		for _, panel := range board.Panels {
			for _, target := range panel.Targets {
				all = append(all, target.Expr)
			}
		}
		for _, a := range board.Annotations.List {
			all = append(all, a.Expr)
		}
		for _, v := range board.Templating.List {
			if found := regexp.MustCompile(`label_values\((.*), (\w+)\)`).FindStringSubmatch(v.Definition); found != nil {
				all = append(all, fmt.Sprintf("count by (%s) (%s)", found[2], found[1]))
			}
		}
	}
	if len(files) != 2 || len(all) < 30 {
		s.Fatalf("%d dashboards with %d expressions", len(files), len(all))
	}
	return all
}

// rulesWork waits until Prometheus has evaluated all rules and alerts without an error. It returns
// the metrics that they use.
func (s *story) rulesWork(p *prometheus) []string {
	s.Helper()
	var used []string
	s.eventually("Prometheus evaluates all rules", func() bool {
		var data struct {
			Groups []struct {
				Rules []struct{ Query, Health, LastError string }
			}
		}
		if err := p.get("/api/v1/rules", nil, &data); err != nil || len(data.Groups) != 2 {
			return false
		}
		used = nil
		for _, g := range data.Groups {
			for _, r := range g.Rules {
				if r.LastError != "" {
					s.Fatalf("%s: %s", r.Query, r.LastError)
				}
				if r.Health != "ok" {
					return false
				}
				used = append(used, regexp.MustCompile(`(scope:)?(pgvigil|patroni)_[a-z_]+(:\w+)?`).FindAllString(r.Query, -1)...)
			}
		}
		return true
	})
	return used
}

// patroniMetrics are the metrics that public dashboards for Patroni use.
var patroniMetrics = strings.Fields(`cluster_unlocked dcs_last_seen failsafe_mode_is_active is_paused master pending_restart
	postgres_in_archive_recovery postgres_running postgres_server_version postgres_streaming postgres_timeline
	postmaster_start_time primary replica standby_leader sync_standby version xlog_location xlog_paused
	xlog_received_location xlog_replayed_location`)

// monitor checks everything in contrib/monitoring with a real Prometheus. The cluster has just had
// a switchover and a failover. One scheduled operation is missed during a pause.
func (s *story) monitor(p *prometheus) {
	s.Helper()
	s.pgvigil(p.Node, "pause")
	s.scheduleRestart(p.Node, "--all", "--window", "1s")
	s.hasData(p, []string{"pgvigil_last_missed_operation_timestamp_seconds", "pgvigil_finding"})
	s.pgvigil(p.Node, "resume")

	exprs := append(s.dashboardExpressions(), s.rulesWork(p)...)
	// A healthy cluster has no finding.
	exprs = slices.DeleteFunc(exprs, func(expr string) bool { return expr == "pgvigil_finding" })
	for _, name := range patroniMetrics {
		exprs = append(exprs, fmt.Sprintf(`count(patroni_%s{scope=~"$scope", name=~".+"}) == %d`, name, len(s.Nodes)))
	}
	s.hasData(p, append(exprs, "irate(patroni_xlog_location[1m]) > 0"))
	s.documented(p)

	want := []string{"PgvigilFailover", "PgvigilOperationMissed"}
	s.eventually(fmt.Sprintf("%q fire, and no other alert is near", want), func() bool {
		return slices.Equal(p.alerts("firing"), want) && len(p.alerts("pending")) == 0
	})
}

// documented ensures that the documentation lists every metric that the supervisors export.
func (s *story) documented(p *prometheus) {
	s.Helper()
	page, err := os.ReadFile("../../docs/metrics.md")
	s.do(err)
	var names []string
	s.do(p.get("/api/v1/label/__name__/values", nil, &names))
	for _, name := range names {
		own := strings.HasPrefix(name, "pgvigil_") || strings.HasPrefix(name, "patroni_")
		if own && !strings.Contains(string(page), "| `"+name+"` |") {
			s.Errorf("docs/metrics.md lacks %s", name)
		}
	}
}
