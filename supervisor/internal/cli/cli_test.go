// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// result is the output and the exit code of one command line.
type result struct {
	code     int
	out, err string
}

// shell runs command lines.
type shell struct {
	env        map[string]string
	in         string
	inTerminal bool
	terminal   bool
}

func (s shell) run(t *testing.T, args ...string) result {
	t.Helper()
	var out, err bytes.Buffer
	app := &cli.App{
		In: strings.NewReader(s.in), Out: &out, Err: &err, Getenv: func(name string) string { return s.env[name] },
		InTerminal: s.inTerminal, OutTerminal: s.terminal, Version: "0.1.0",
	}
	code := app.Run(t.Context(), args)
	return result{code, out.String(), err.String()}
}

// serve starts a REST server for a source and returns its URL.
func serve(t *testing.T, source api.Source, operator apitest.Operator) string {
	t.Helper()
	return serveConfig(t, api.Config{Source: source, Operator: operator, Events: apitest.Events})
}

func serveConfig(t *testing.T, c api.Config) string {
	t.Helper()
	c.Now = func() cluster.Instant { return apitest.Now }
	handler := api.New(c)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler.ServeHTTP(
			w,
			r.WithContext(context.WithValue(r.Context(), api.PeerContextKey, 0)),
		) // every request has the rights of root at the Unix socket
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func published(snap *status.Snapshot) *apitest.Source {
	source := &apitest.Source{}
	source.Publish(snap)
	return source
}

func primaryWith(change func(*status.Snapshot)) *status.Snapshot {
	s := apitest.Primary()
	change(s)
	return s
}

// troubled returns the snapshot of a cluster with every possible problem.
func troubled() *status.Snapshot {
	return primaryWith(func(s *status.Snapshot) {
		s.LeaderLive, s.DCSSeen = false, 0
		s.Stale = []string{"standby1"}
		s.View.Config.Value.Paused = true
		s.View.Members[0].Value.Message = "no space left on \x1b[31mdevice"
		s.View.Members[1].Value.Status, s.View.Members[1].Value.Job = cluster.StatusAbsent, "clone 12%"
		s.View.Members[1].Value.Warnings = []string{"The certificate of the REST interface ends soon"}
		s.View.Members[1].Value.Settings = cluster.MemberSettings{
			Own: []string{"work_mem"}, Differing: []string{"cluster.min_sync", "postgres.hba"},
		}
		s.Plugins[0].Healthy, s.Plugins[0].Message = false, "0 of 3 endpoints answer"
		s.Warnings = []string{"The certificate of this host was not renewed"}
		s.View.Operation = cluster.Versioned[cluster.Operation]{
			Rev:   3,
			Value: cluster.Operation{ID: "op1", Kind: cluster.Switchover, From: "mdw", To: "standby", State: cluster.Pending},
		}
	})
}

func TestGolden(t *testing.T) {
	for _, c := range []struct {
		name     string
		snap     *status.Snapshot
		terminal bool
		args     string
	}{
		{"list", apitest.Primary(), false, "list"},
		{"list_terminal", apitest.Primary(), true, "list"},
		{"list_wide", apitest.Primary(), false, "list -o wide"},
		{"list_json", apitest.Primary(), false, "list -o json"},
		{"list_jsonl", apitest.Primary(), false, "list -o jsonl"},
		{"list_yaml", apitest.Standby(), false, "list -o yaml"},
		{"list_troubled", troubled(), false, "list"},
		{"list_troubled_terminal", troubled(), true, "topology"},
		{"list_quorum", apitest.Quorum(), false, "list"},
		{"list_electing", apitest.Electing(), false, "list"},
		{"list_quorum_json", apitest.Electing(), false, "list -o json"},
		{"why_electing", apitest.Electing(), false, "why"},
		{"history", apitest.Primary(), false, "history"},
		{"history_json", apitest.Primary(), false, "history -o json"},
		{"explain", apitest.Primary(), false, "explain"},
		{"explain_old", apitest.Primary(), false, "explain 6"},
		{"explain_json", apitest.Primary(), false, "explain -o json"},
		{"why", apitest.Primary(), false, "why"},
		{"why_one", apitest.Primary(), false, "why -n 1"},
		{"why_standby", apitest.Standby(), false, "why"},
		{"why_json", apitest.Primary(), false, "why -o json"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := shell{
				terminal: c.terminal,
			}.run(
				t,
				append(strings.Fields(c.args), "--endpoint", serve(t, published(c.snap), nil))...)
			if got.code != cli.ExitOK || got.err != "" {
				t.Errorf("exit %d, said %q", got.code, got.err)
			}
			golden.Compare(t, "testdata/"+c.name+".txt", got.out)
		})
	}
}

func TestNoColour(t *testing.T) {
	endpoint := serve(t, published(troubled()), nil)
	for _, env := range []map[string]string{{"NO_COLOR": "1"}, {"TERM": "dumb"}} {
		if got := (shell{terminal: true, env: env}).run(t, "list", "--endpoint", endpoint); strings.Contains(got.out, "\x1b") {
			t.Errorf("%v: there are escapes in %q", env, got.out)
		}
	}
}

// TestNagios ensures that the output and the exit codes are those of a monitoring plugin.
func TestNagios(t *testing.T) {
	behind := primaryWith(func(s *status.Snapshot) { s.View.Members[1].Value.Replayed = 0x2000148 })
	for _, c := range []struct {
		snap *status.Snapshot
		args string
		code int
		says string
	}{
		{apitest.Primary(), "", 0,
			"PGVIGIL OK - demo: mdw leads in epoch 7, standbys that stream: 2 | lag=0B;;;0 standbys=2;;;0\n"},
		{behind, "--warning 16MB --critical 1GB", 0, "lag=16777216B;16777216;1073741824;0 standbys=2;;;0\n"},
		{behind, "--check --warning 15MB", 1, "PGVIGIL WARNING - demo: standby is 16.0 MB behind | lag=16777216B;15728640;;0"},
		{behind, "--warning 1MB --critical 15MB", 2, "PGVIGIL CRITICAL - demo: standby is 16.0 MB behind |"},
		{primaryWith(func(s *status.Snapshot) { s.View.Config.Value.Paused = true }), "", 1, "PGVIGIL WARNING - demo: the cluster is paused |"},
		{primaryWith(func(s *status.Snapshot) { s.Warnings = []string{"a | b\nc"} }), "", 1, "demo: mdw: a / b c | lag="},
		{troubled(), "", 2, "PGVIGIL CRITICAL - demo: it is not known whether there is a primary"},
		{nil, "", 2, "PGVIGIL CRITICAL - "},
		{apitest.Primary(), "--warning much", 3, "PGVIGIL UNKNOWN - --warning: "},
		{apitest.Primary(), "--wraning 1MB", 3, "PGVIGIL UNKNOWN - unknown flag: --wraning"},
		{apitest.Primary(), "--ca-file /does/not/exist", 3, "PGVIGIL UNKNOWN - authorities: "},
	} {
		args := append(strings.Fields("list -o nagios "+c.args), "--endpoint", serve(t, published(c.snap), nil))
		got := shell{}.run(t, args...)
		if got.code != c.code || !strings.Contains(got.out, c.says) || strings.Count(got.out, "\n") != 1 || got.err != "" {
			t.Errorf("%s: got %d %q %q, want %d %q", c.args, got.code, got.out, got.err, c.code, c.says)
		}
	}
}

func TestNoMemberAnswers(t *testing.T) {
	closed := plugintest.FreeAddress(t)
	got := shell{}.run(t, "list", "--endpoint", closed)
	if got.code != cli.ExitError ||
		!strings.Contains(
			got.err,
			closed+" refuses connections (given with --endpoint or PGVIGIL_ENDPOINT). Check whether the supervisor runs there",
		) {
		t.Errorf("got %d %q", got.code, got.err)
	}
	got = shell{
		env: map[string]string{"PGVIGIL_ENDPOINT": closed + "," + serve(t, published(apitest.Primary()), nil)},
	}.run(
		t,
		"list",
	)
	if got.code != cli.ExitOK || !strings.Contains(got.out, "Cluster: demo") {
		t.Errorf("the second endpoint was not asked: %d %q", got.code, got.err)
	}
	got = shell{}.run(t, "list", "--endpoint", serve(t, published(nil), nil))
	if got.code != cli.ExitDCS || !strings.Contains(got.err, "observed nothing yet") {
		t.Errorf("got %d %q", got.code, got.err)
	}
}

func TestUsage(t *testing.T) {
	for _, c := range []struct{ args, says string }{
		{"lsit", `did you mean "list"?`},
		{"xyzzy", "pgvigil --help"},
		{"config frobnicate", "unknown command"},
		{"top", "needs a terminal. Without a terminal, run pgvigil list -w"},
		{"watch --since 3", "--events"},
		{"list extra", "pgvigil list shows the cluster of this host"},
		{"list --check extra", "pgvigil list --endpoint"},
		{"pause extra", "usage: pgvigil pause"},
		{"list --nope", "unknown flag: --nope"},
		{"list -o xml", "must be table, wide, json, jsonl, yaml or nagios"},
		{"list --check --warning 1MB", "only with -o nagios"},
		{"list -w -o nagios", "leave out --watch"},
		{"list --endpoint ftp://x", "must have the form http://host:port"},
		{"list --endpoint http://x/path", "must have the form http://host:port"},
		{"list -w -n 1ms --endpoint http://x", "at least 100ms"},
		{"reinit", "accepts 1 arg"},
		{"explain six --endpoint " + serve(t, published(apitest.Primary()), nil), "must be a number"},
		{"failover", "--candidate"},
		{"switchover n2", "--candidate n2"},
		{"restart", "name the members, or add --pending or --all"},
		{"restart n2 --all", "name no members"},
		{"reload", "systemctl reload pgvigil"},
		{"edit-config", "pgvigil settings edit"},
		{"set postgresql.parameters.work_mem=64MB", "the form postgres.parameters.NAME=VALUE"},
		{"adopt --plan --give-back patroni.yml", "either --plan or --give-back"},
		{"adopt --give-back patroni.yml -o json", "works only with --plan"},
		{"adopt foo", `unexpected argument "foo" (usage: pgvigil adopt`},
		{"dismantle demo", `unexpected argument "demo" (usage: pgvigil dismantle`},
		{"settings edti", `did you mean "edit"?`},
		{"set postgres.parameters.work_mem", "NAME=VALUE"},
		{"settings edit", "use pgvigil set"},
		{"remove", "To remove one member"},
		{"query -c select", "target_session_attrs=read-write"},
		{"list --extended", "-o wide"},
		{"list -w 5", "-n 5s"},
		{"pause demo", "Leave out the name of the cluster"},
		{"list --ca-file /does/not/exist --endpoint http://x", "authorities"},
		{"list --config /does/not/exist", "/does/not/exist"},
		{"dcs serve --config /does/not/exist", "/does/not/exist"},
	} {
		got := shell{}.run(t, strings.Fields(c.args)...)
		if got.code != cli.ExitUsage || !strings.Contains(got.err, c.says) || got.out != "" {
			t.Errorf("%s: got %d, out %q, err %q", c.args, got.code, got.out, got.err)
		}
	}
}

func TestRules(t *testing.T) {
	text, markdown := shell{}.run(t, "rules"), shell{}.run(t, "rules", "--markdown")
	if markdown.out != core.RulesMarkdown() {
		t.Error("not the table of core")
	}
	for _, s := range core.RulesBySection() {
		for _, r := range s.Rules {
			if !strings.Contains(text.out, string(r.ID)) || !strings.Contains(text.out, r.Why) {
				t.Errorf("rule %s is missing", r.ID)
			}
		}
	}
	if got := (shell{}).run(t, "rules", "-o", "json"); !strings.HasPrefix(got.out, "{\n  \"apiVersion\": \"v1\"") {
		t.Errorf("got %.60q", got.out)
	}
}

func TestVersion(t *testing.T) {
	if got := (shell{}).run(t, "version"); !strings.HasPrefix(got.out, "pgvigil 0.1.0 (go") {
		t.Errorf("got %q", got.out)
	}
}

func TestManualPages(t *testing.T) {
	dir := t.TempDir()
	if got := (shell{}).run(t, "gen", "man", dir); got.code != cli.ExitOK {
		t.Fatal(got.err)
	}
	for _, page := range []string{"pgvigil", "pgvigil-list", "pgvigil-switchover", "pgvigil-config-validate", "pgvigil-dcs-serve"} {
		text, err := os.ReadFile(filepath.Join(dir, page+".1"))
		if err != nil || !bytes.Contains(text, []byte("\n.TH ")) {
			t.Errorf("%s: %v", page, err)
		}
		if has := bytes.Contains(text, []byte(".SH EXIT STATUS")); has != (page == "pgvigil") {
			t.Errorf("%s: has the exit codes: %v", page, has)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "pgvigil-gen-man.1")); err == nil {
		t.Error("there is a page for a hidden command")
	}
}

// TestListWatch ends the context after the third snapshot.
func TestListWatch(t *testing.T) {
	for _, c := range []struct {
		terminal bool
		args     []string
		sep      string
	}{
		{false, []string{"list"}, "Cluster: demo"},
		{true, []string{"list"}, "\x1b[H\x1b[2JCluster: demo"},
		{true, []string{"list", "-o", "jsonl"}, `{"apiVersion":"v1"`},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		source := &counting{Source: published(apitest.Primary()), done: cancel}
		source.left.Store(3)
		var out, err bytes.Buffer
		app := &cli.App{
			In:          strings.NewReader(""),
			Out:         &out,
			Err:         &err,
			Getenv:      func(string) string { return "" },
			OutTerminal: c.terminal,
		}
		code := app.Run(ctx, append(c.args, "-w", "-n", "100ms", "--endpoint", serve(t, source, nil)))
		if n := strings.Count(out.String(), c.sep); code != cli.ExitOK || n < 2 {
			t.Errorf("exit %d, shown %d times: %s%s", code, n, out.String(), err.String())
		}
		cancel()
	}
}

// counting calls done after a given number of snapshots.
type counting struct {
	*apitest.Source
	left atomic.Int32
	done func()
}

func (c *counting) Snapshot() *status.Snapshot {
	if c.left.Add(-1) < 0 {
		c.done()
	}
	return c.Source.Snapshot()
}
