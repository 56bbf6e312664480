// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// settingsOfDemo keeps settings for the whole cluster. The members accept every value except "bad",
// and use it at once. standby has a work_mem of its own.
type settingsOfDemo struct {
	apitest.Source
	settings cluster.ClusterSettings
}

func (d *settingsOfDemo) Change(_ context.Context, c status.SettingsChange) (cluster.SettingsRevision, error) {
	r := cluster.SettingsRevision{
		Number: d.settings.LastNumber() + 1, Parameters: map[string]string{}, By: c.By, Reason: c.Reason, State: cluster.Pending,
	}
	r.ID = string(rune('a' + r.Number))
	if !c.Replace {
		maps.Copy(r.Parameters, d.settings.InForce().Parameters)
	}
	ended := r
	ended.State = cluster.Done
	for name, value := range c.Parameters {
		switch {
		case value == nil:
			delete(r.Parameters, name)
			continue
		case *value == "bad":
			ended.State, ended.Result = cluster.Failed, "mdw: bad value."
		}
		r.Parameters[name] = *value
	}
	if maps.Equal(r.Parameters, d.settings.InForce().Parameters) {
		return d.settings.InForce(), nil
	}
	if !c.DryRun {
		d.settings = d.settings.With(ended)
		d.publish()
	}
	return r, nil
}

func (d *settingsOfDemo) publish() {
	d.Publish(primaryWith(func(s *status.Snapshot) {
		s.View.Settings.Value = d.settings
		for i := range s.View.Members {
			s.View.Members[i].Value.Settings.Revision = d.settings.InForce().Number
		}
		s.View.Members[1].Value.Settings.Own = []string{"work_mem"}
	}))
}

// Ensure an edited text is not lost if it has a wrong line or a member refuses it.
func TestEditedSettingsAreKept(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	demo := &settingsOfDemo{}
	demo.publish()
	endpoint := serveConfig(t, api.Config{Source: demo, Settings: demo})
	for _, c := range []struct {
		line string
		code int
	}{
		{"no assignment", cli.ExitUsage}, {"jit = bad", cli.ExitRefused}, {"jit = on", cli.ExitOK},
	} {
		sh := shell{env: map[string]string{"EDITOR": "echo '" + c.line + "' >"}, inTerminal: true}
		got := sh.run(t, "settings", "edit", "--yes", "--endpoint", endpoint)
		files, err := filepath.Glob(filepath.Join(os.TempDir(), "*"))
		if err != nil || got.code != c.code || (len(files) == 1) != (c.code != cli.ExitOK) {
			t.Fatalf("%s: exit %d, %q, files %q, %v", c.line, got.code, got.err, files, err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil || string(text) != c.line+"\n" || !strings.Contains(got.err, "your text is in "+file+"\n") {
				t.Errorf("%s contains %q, %v, and pgvigil said %q", file, text, err, got.err)
			}
			if err := os.Remove(file); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// Ensure the commands show, change, compare and restore the settings for the whole cluster.
func TestSettings(t *testing.T) {
	demo := &settingsOfDemo{}
	demo.publish()
	endpoint := serveConfig(t, api.Config{Source: demo, Settings: demo})
	const own = "standby: its configuration file also sets work_mem, and wins over the value for the whole cluster\n"
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"settings", 0, "no parameters are set for the whole cluster\n"},
		{"set postgres.parameters.jit=", 0, "nothing to change\n"},
		{"set postgres.parameters.work_mem=64MB postgres.parameters.jit=off --reason reports", 0,
			"+ jit = off\n+ work_mem = 64MB\nrevision 1 is in force\n" + own},
		{"set postgres.parameters.jit=bad", cli.ExitRefused, "- jit = off\n+ jit = bad\n"},
		{"set postgres.parameters.jit= --dry-run", 0, "- jit = off\nPostgreSQL accepts these settings; nothing was changed\n"},
		{"set postgres.parameters.jit=", 0, "- jit = off\nrevision 3 is in force\n" + own},
		{"settings diff", 0, "- jit = off\n"},
		{"settings diff 3 1", 0, "+ jit = off\n"},
		{"settings rollback 1 --dry-run", 0, "+ jit = off\nPostgreSQL accepts these settings; nothing was changed\n"},
		{"settings rollback 1", cli.ExitError, ""}, // nobody confirms
		{"settings rollback 1 --yes", 0, "+ jit = off\nrevision 4 is in force\n" + own},
		{"settings rollback 1", 0, "nothing to change\n"},
		{"settings rollback 9", cli.ExitUsage, ""},
		{"settings edit --yes", 0, "- jit = off\n+ jit = on\nrevision 5 is in force\n" + own},
		{"settings", 0, "Parameter  Value\njit        on\nwork_mem   64MB\n" + own},
		{"__complete set postgres", 0, "postgres.parameters.\npostgres.parameters.jit=\ton\npostgres.parameters.work_mem=\t64MB\n:6\n"},
	} {
		sh := shell{env: map[string]string{"EDITOR": "sed -i s/off/on/", "PGVIGIL_ENDPOINT": endpoint}, inTerminal: true}
		got := sh.run(t, strings.Fields(c.args)...)
		if got.code != c.code || got.out != c.want {
			t.Errorf("pgvigil %s: %d %q %q", c.args, got.code, got.out, got.err)
		}
	}
	confirmed := shell{inTerminal: true, in: "y\n"}.run(t, "settings", "rollback", "1", "--endpoint", endpoint)
	if confirmed.out != "revision 6 is in force\n"+own || !strings.HasPrefix(confirmed.err, "- jit = on\n+ jit = off\n") {
		t.Errorf("after the confirmation: %+v", confirmed)
	}
	if got := (shell{}).run(t, "settings", "rollback", "0", "--endpoint", endpoint); got.code != cli.ExitUsage {
		t.Errorf("without a terminal: %+v", got)
	}
	var changed api.SettingsChanged
	got := shell{}.run(t, "set", "postgres.parameters.jit=on", "-o", "json", "--endpoint", endpoint)
	if err := json.Unmarshal([]byte(got.out), &changed); err != nil || changed.Revision.Number != 7 || changed.Revision.State != "done" {
		t.Errorf("set -o json: %v, %+v", err, got)
	}
	history := shell{}.run(t, "settings", "history", "--endpoint", endpoint).out
	for _, want := range []string{"failed", "in force", "reports", "rollback to revision 1", "mdw: bad value."} {
		if !strings.Contains(history, want) {
			t.Errorf("the history lacks %q:\n%s", want, history)
		}
	}
}
