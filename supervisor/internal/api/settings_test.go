// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"context"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// settingsKeeper is a function that implements status.SettingsKeeper.
type settingsKeeper func(status.SettingsChange) (cluster.SettingsRevision, error)

func (k settingsKeeper) Change(_ context.Context, c status.SettingsChange) (cluster.SettingsRevision, error) {
	return k(c)
}

// withRevision returns the snapshot of mdw with a revision of the settings for the whole cluster.
func withRevision(r cluster.SettingsRevision) *status.Snapshot {
	return primaryWith(func(s *status.Snapshot) { s.View.Settings.Value = cluster.ClusterSettings{}.With(r) })
}

// Ensure PostgreSQL parameters can be changed in the format of Patroni and in pgvigil's own, and
// the answer waits for the members.
func TestSettingsChange(t *testing.T) {
	text := func(s string) *string { return &s }
	three := uint64(3)
	const pending, done, failed = cluster.Pending, cluster.Done, cluster.Failed
	for _, c := range []struct {
		method, target, body string
		ends                 cluster.OperationState
		code                 int
		says                 string
		want                 status.SettingsChange
	}{
		{"PATCH", "/config", `{"postgresql":{"parameters":{"a":"64MB","b":false,"c":200,"d":null}}}`, done, 200,
			`"postgresql":{"parameters":{"x":"1"}}`,
			status.SettingsChange{Parameters: map[string]*string{"a": text("64MB"), "b": text("off"), "c": text("200"), "d": nil}}},
		{"PATCH", "/config", `{"postgresql":{"parameters":{"a":1}}}`, failed, 412, "mdw refuses a",
			status.SettingsChange{Parameters: map[string]*string{"a": text("1")}}},
		{"PUT", "/config", `{"pause":false,"ttl":30,"maximum_lag_on_failover":1048576,"postgresql":{"parameters":{}}}`, done, 200, `"x":"1"`,
			status.SettingsChange{Parameters: map[string]*string{}, Replace: true}},
		{"PATCH", "/v1/settings?wait=false", `{"parameters":{"a":"1"},"base":3,"reason":"why"}`, pending, 202, `"state":"pending"`,
			status.SettingsChange{Parameters: map[string]*string{"a": text("1")}, Base: &three, Reason: "why"}},
		{"PATCH", "/v1/settings", `{"parameters":{"a":"1"},"dry_run":true}`, pending, 200, `"state":"pending"`,
			status.SettingsChange{Parameters: map[string]*string{"a": text("1")}, DryRun: true}},
		{"PUT", "/config", `{"ttl":10,"postgresql":{"parameters":{}}}`, done, 400, "configuration file of each host", status.SettingsChange{}},
		{"PUT", "/config", `{}`, done, 400, "nothing to change", status.SettingsChange{}},
		{"PATCH", "/config", `{"postgresql":{"pg_hba":[]}}`, done, 400, "configuration file of each host", status.SettingsChange{}},
		{"PATCH", "/config", `{"postgresql":{},"pause":true}`, done, 400, "two requests", status.SettingsChange{}},
		{"PATCH", "/config", `{"postgresql":{"parameters":{"a":{}}}}`, done, 400, "a: the value must be", status.SettingsChange{}},
	} {
		source, took := &apitest.Source{}, status.SettingsChange{}
		source.Publish(apitest.Primary())
		keeper := settingsKeeper(func(change status.SettingsChange) (cluster.SettingsRevision, error) {
			took = change
			r := cluster.SettingsRevision{Number: 1, ID: "r1", State: pending, Parameters: map[string]string{"x": "1"}}
			ended := r
			ended.State, ended.Result = c.ends, "mdw refuses a"
			source.Publish(withRevision(ended))
			return r, nil
		})
		server := api.New(api.Config{Source: source, Settings: keeper, Now: func() cluster.Instant { return apitest.Now }})
		got := send(server, c.method, c.target, c.body)
		if got.Code != c.code || !strings.Contains(got.Body.String(), c.says) {
			t.Errorf("%s %s %s: got %d %s", c.method, c.target, c.body, got.Code, got.Body)
		}
		if c.code != 400 {
			c.want.By = "root@localhost"
		}
		if diff := cmp.Diff(c.want, took); diff != "" {
			t.Errorf("%s %s %s (-want +got):\n%s", c.method, c.target, c.body, diff)
		}
	}
}
