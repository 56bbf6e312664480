// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// typed returns the Authorization header of the console, with a login that somebody has typed.
func typed(login string) string { return "Pgvigil " + base64.StdEncoding.EncodeToString([]byte(login)) }

// TestChangesFromWebPages sends changes as browsers send them for the console, for pages of other
// sites, and for pages that pretend to be the console. Only the console with the right password may
// change anything.
func TestChangesFromWebPages(t *testing.T) {
	password := func() (string, error) { return "secret", nil }
	users := api.Auth{Users: []api.User{
		{Name: "ada", Role: api.Admin, Password: password}, {Name: "eve", Role: api.Viewer, Password: password},
	}}
	console := map[string]string{
		"Origin": "https://db1:8008", "Sec-Fetch-Site": "same-origin", "Content-Type": "application/json",
		"Authorization": typed("ada:secret"),
	}
	for _, c := range []struct {
		name   string
		auth   api.Auth
		change map[string]string
		code   int
	}{
		{"the console", users, nil, 202},
		{"wrong password", users, map[string]string{"Authorization": typed("ada:secre")}, 401},
		{"a user that may only read", users, map[string]string{"Authorization": typed("eve:secret")}, 403},
		{"no login", users, map[string]string{"Authorization": ""}, 401},
		{"no login typed yet", users, map[string]string{"Authorization": "Pgvigil"}, 401},
		{"a login that the browser remembers", users, map[string]string{"Authorization": "Basic YWRhOnNlY3JldA=="}, 401},
		{"another site", users, map[string]string{"Origin": "https://evil.example", "Sec-Fetch-Site": "cross-site"}, 403},
		{"another port of this host", users, map[string]string{"Origin": "https://db1", "Sec-Fetch-Site": "same-site"}, 403},
		{"a sandboxed frame", users, map[string]string{"Origin": "null"}, 403},
		{"a form", users, map[string]string{"Content-Type": "text/plain"}, 403},
		{"DNS rebinding without TLS", users, map[string]string{"Sec-Fetch-Site": ""}, 403},
		{"a proxy that changes Host", users, map[string]string{"Origin": "https://proxy"}, 403},
		{"no Origin", users, map[string]string{"Origin": ""}, 403},
		{"a client certificate instead of a password", api.Auth{Verify: api.VerifyRequired}, nil, 403},
	} {
		source, took := published(apitest.Primary()), operation.Request{}
		server := api.New(api.Config{Source: source, Operator: accepting(source, &took), Auth: c.auth})
		r := httptest.NewRequest(http.MethodPost, "https://db1:8008/switchover?wait=false", strings.NewReader("{}"))
		for _, headers := range []map[string]string{console, c.change} {
			for name, value := range headers {
				r.Header.Set(name, value)
				if value == "" {
					r.Header.Del(name)
				}
			}
		}
		got := record(server, r)
		if got.Code != c.code || (took.Kind != "") != (c.code == 202) {
			t.Errorf("%s: got %d %s, want %d", c.name, got.Code, got.Body, c.code)
		}
		if asked := got.Header().Get("WWW-Authenticate"); c.code == 401 && c.change["Authorization"] != "" &&
			strings.HasPrefix(c.change["Authorization"], "Pgvigil") && asked != "Pgvigil" {
			t.Errorf("%s: the browser would ask for a login itself: %q", c.name, asked)
		}
	}
}

// Ensure the files of the console are there for everybody, and that the browser protects them.
func TestConsoleFiles(t *testing.T) {
	server := api.New(api.Config{Source: published(apitest.Primary()), Auth: api.Auth{ReadersMustLogIn: true}})
	if got := ask(server, "GET", "/ui"); got.Code != 307 || got.Header().Get("Location") != "ui/" {
		t.Errorf("/ui: got %d %v", got.Code, got.Header())
	}
	for path, kind := range map[string]string{
		"/ui/": "text/html", "/ui/console.js": "text/javascript", "/ui/console.css": "text/css",
		"/ui/icon.svg": "image/svg+xml",
	} {
		got := ask(server, "GET", path)
		policy := got.Header().Get("Content-Security-Policy")
		if got.Code != 200 || !strings.HasPrefix(got.Header().Get("Content-Type"), kind) ||
			!strings.Contains(policy, "default-src 'none'") || !strings.Contains(policy, "frame-ancestors 'none'") ||
			strings.Contains(policy, "unsafe") {
			t.Errorf("%s: got %d %v", path, got.Code, got.Header())
		}
		r := httptest.NewRequest("GET", path, nil)
		r.Header.Set("If-None-Match", got.Header().Get("ETag"))
		if again := record(server, r); again.Code != 304 {
			t.Errorf("%s: sent again: %d", path, again.Code)
		}
	}
	for _, path := range []string{"/ui/../server.go", "/ui/x", "/ui/files/index.html"} {
		if got := ask(server, "GET", path); got.Code != 404 {
			t.Errorf("%s: got %d", path, got.Code)
		}
	}
}
