// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni/patronitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Ensure one of the members carries out each REST call of Patroni to which the page answers yes.
// Ensure that the server explains a call that it does not have.
func TestCallsOfPatroni(t *testing.T) {
	for _, row := range patronitest.ReadTable(t, "REST") {
		for _, call := range row.Names {
			words := strings.SplitN(call, " ", 3)
			body := strings.Join(words[2:], "")
			if body != "" && !json.Valid([]byte(body)) {
				t.Errorf("%s: the body is no JSON", call)
			}
			code, text := askEveryMember(words[0], words[1], body)
			switch done := code == http.StatusOK || code == http.StatusAccepted; {
			case row.Answer == "yes" && !done:
				t.Errorf("%s: the page says yes, and the server %d %s", call, code, text)
			case row.Answer == "no" && done:
				t.Errorf("%s: the page says no, but the server has this call", call)
			}
		}
	}
}

// askEveryMember sends a request to each member of clusters in different states, until one of them
// answers with success.
func askEveryMember(method, target, body string) (code int, text string) {
	scheduled := func(s *status.Snapshot) {
		for _, kind := range []cluster.OperationKind{cluster.Restart, cluster.Switchover} {
			s.View.Schedule.Value.Operations = append(s.View.Schedule.Value.Operations, cluster.ScheduledOperation{
				Operation: cluster.Operation{ID: string(kind), Kind: kind, State: cluster.Scheduled},
			})
		}
	}
	for _, snap := range []*status.Snapshot{
		apitest.Primary(), apitest.Standby(), primaryWith(scheduled), standbyWith(quorate), standbyWith(synchronous),
		standbyWith(func(s *status.Snapshot) { s.View.Members[1].Value.Tags = map[string]string{"zone": "b"} }),
	} {
		source, took := &apitest.Source{}, operation.Request{}
		source.Publish(snap)
		if strings.HasPrefix(target, "/switchover") || strings.HasPrefix(target, "/failover") || target == "/restart" {
			target += "?wait=false"
		}
		server := api.New(api.Config{
			Source: source, Operator: accepting(source, &took), Settings: acceptingSettings(source),
			Now: func() cluster.Instant { return apitest.Now },
		})
		got := send(server, method, target, body)
		if code, text = got.Code, got.Body.String(); code < 300 {
			break
		}
	}
	return code, text
}

// acceptingSettings puts every change of the settings for the whole cluster in force.
func acceptingSettings(source *apitest.Source) settingsKeeper {
	return func(status.SettingsChange) (cluster.SettingsRevision, error) {
		r := cluster.SettingsRevision{Number: 1, ID: "r1", State: cluster.Done}
		source.Publish(withRevision(r))
		return r, nil
	}
}

// synchronous makes every commit wait for both standbys.
func synchronous(s *status.Snapshot) {
	quorate(s)
	s.View.Cohort.Value.K = 2
}
