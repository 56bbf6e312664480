// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// FuzzRequest sends arbitrary requests with all rights. The server must never answer with an
// internal error.
func FuzzRequest(f *testing.F) {
	f.Add("GET", "/replica", "lag=16MB&tag_x=y", "")
	f.Add("POST", "/switchover", "", `{"leader":"mdw","candidate":"standby"}`)
	f.Add("POST", "/failover", "", `{"candidate":"standby","accept_data_loss":true}`)
	f.Add("PATCH", "/config", "", `{"pause":true}`)
	f.Add("POST", "/reinitialize", "", `{"member":"x"}`)
	f.Add("GET", "/v1/switchover", "leader=a&candidate=b", "")
	f.Add("DELETE", "/v1/members", "member=a", "")
	f.Add("GET", "/readiness", "mode=write&lag=1", "")
	f.Fuzz(func(t *testing.T, method, path, query, body string) {
		source, took := published(apitest.Quorum()), operation.Request{}
		s := api.New(
			api.Config{
				Source:   source,
				Operator: accepting(source, &took),
				Now:      func() cluster.Instant { return apitest.Now },
			},
		)
		r := httptest.NewRequest(http.MethodGet, "/", strings.NewReader(body))
		r.Method, r.URL.Path, r.URL.RawQuery = method, path, query
		values := r.URL.Query()
		values.Set("wait", "false") // no operation ever ends in this test
		r.URL.RawQuery = values.Encode()
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), api.PeerContextKey, 0)))
		if slices.Contains([]int{0, http.StatusInternalServerError}, w.Code) {
			t.Errorf("%s %s?%s %s: %d %s", method, path, r.URL.RawQuery, body, w.Code, w.Body)
		}
	})
}
