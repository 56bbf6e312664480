// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// TestPasswordAsSaved ensures that a byte order mark or a space in a password file locks nobody out.
func TestPasswordAsSaved(t *testing.T) {
	for _, c := range []struct {
		saved, given string
		want         int
	}{
		{"\ufeffsecret ", "secret", http.StatusOK},
		{"\ufeffsecret ", "\ufeffsecret ", http.StatusOK},
		{"secret", "\ufeffsecret", http.StatusOK},
		{"sec ret", "secret", http.StatusUnauthorized},
		{"\ufeff ", "", http.StatusServiceUnavailable},
	} {
		user := api.User{Name: "u", Role: api.Admin, Password: func() (string, error) { return c.saved, nil }}
		server := api.New(api.Config{
			Source: published(apitest.Primary()), Auth: api.Auth{Users: []api.User{user}, ReadersMustLogIn: true},
			Now: func() cluster.Instant { return apitest.Now },
		})
		r := httptest.NewRequest(http.MethodGet, "/v1/status", nil)
		r.SetBasicAuth("u", c.given)
		if got := record(server, r).Code; got != c.want {
			t.Errorf("%q for %q: %d, want %d", c.given, c.saved, got, c.want)
		}
	}
}
