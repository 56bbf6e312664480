// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

// Everybody who may write to the DCS can name an endpoint there, so it must not get the password.
func TestNoPasswordForLearnedEndpoints(t *testing.T) {
	passwords := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, _, ok := r.BasicAuth(); ok {
			passwords++
		}
		fmt.Fprint(w, "{}")
	}))
	defer server.Close()
	given, err := New("a test", TLSFiles{}, server.URL)
	if err != nil {
		t.Fatal(err)
	}
	given.Username, given.Password = "admin", "hunter2"
	if err := given.Send(t.Context(), http.MethodPost, "/", nil, new(struct{})); err != nil || passwords != 1 {
		t.Fatalf("given endpoint: %d passwords, error %v", passwords, err)
	}
	learned, err := given.ForEndpoint(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	if err := learned.Send(t.Context(), http.MethodPost, "/", nil, new(struct{})); !IsUnanswered(err) || passwords != 1 {
		t.Errorf("learned endpoint: %d passwords, error %v", passwords, err)
	}
}
