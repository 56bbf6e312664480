// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// TestSocketIdentifiesCaller requests a change over a real Unix socket. A killed supervisor has
// left an old socket at the same path. The kernel must identify the caller.
func TestSocketIdentifiesCaller(t *testing.T) {
	path := filepath.Join(t.TempDir(), api.SocketFile)
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	source, took := published(apitest.Primary()), operation.Request{}
	server := open(t, api.Config{Source: source, Operator: accepting(source, &took)})
	if err := server.ServeLocal(path); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	client := http.Client{
		Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}},
	}
	defer client.CloseIdleConnections()
	got, err := client.Post(
		"http://supervisor/switchover?wait=false",
		"application/json",
		strings.NewReader(`{"leader":"mdw"}`),
	)
	if err != nil {
		t.Fatal(err)
	}
	got.Body.Close()
	if got.StatusCode != http.StatusAccepted || took.From != "mdw" || !strings.HasSuffix(took.By, "@localhost") {
		t.Errorf("got %s, took %+v", got.Status, took)
	}
}
