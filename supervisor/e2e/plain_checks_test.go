// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
)

// TestHAProxyOfPatroniSite lets the real HAProxy check a port with TLS as Patroni's example does.
func TestHAProxyOfPatroniSite(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, source := t.TempDir(), &apitest.Source{}
	source.Publish(apitest.Primary())
	signer, err := authority.New("demo", strings.Repeat("0123456789abcdef", 4))
	must(err)
	_, err = signer.RenewFiles(dir, authority.Host{Member: "mdw", Names: []string{"127.0.0.1"}, Lifetime: time.Hour}, time.Now())
	must(err)
	file := filepath.Join(dir, authority.HostFile)
	server := api.New(api.Config{
		Source: source, TLS: &api.TLS{CertFile: file, KeyFile: file}, Now: func() cluster.Instant { return apitest.Now },
	})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	must(server.Serve(listener))
	t.Cleanup(func() { _ = server.Close(context.Background()) })
	socket, config := filepath.Join(dir, "admin"), filepath.Join(dir, "haproxy.cfg")
	text := "global\n maxconn 20\n stats socket " + socket + "\ndefaults\n mode tcp\n timeout connect 5s\n timeout server 5s\n"
	for name, check := range map[string]string{"writes": "OPTIONS /master", "reads": "GET /replica"} {
		text += fmt.Sprintf("backend %s\n option httpchk %s\n http-check expect status 200\n timeout check 10s\n"+
			" server mdw %s check inter 100ms fall 1 rise 1\n", name, check, server.Addr())
	}
	text += "frontend unused\n timeout client 5s\n bind unix@" + filepath.Join(dir, "unused") + "\n"
	must(os.WriteFile(config, []byte(text), 0o600))
	program, err := exec.LookPath("haproxy")
	if err != nil {
		program = "/usr/sbin/haproxy"
	}
	haproxy := exec.CommandContext(t.Context(), program, "-db", "-f", config)
	haproxy.Stderr = t.Output()
	must(haproxy.Start())
	t.Cleanup(func() { _ = haproxy.Wait() })
	await := func(want string) {
		t.Helper()
		for end := time.Now().Add(time.Minute); lastChecks(socket) != want; <-time.After(50 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("HAProxy has %q, want %q", lastChecks(socket), want)
			}
		}
	}
	await("writes UP 200, reads DOWN 503")
	source.Publish(apitest.Standby())
	await("writes DOWN 503, reads UP 200")
}

// lastChecks asks HAProxy for the state of its servers, and the status codes of their last checks.
func lastChecks(socket string) string {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	fmt.Fprintln(conn, "show stat")
	found := map[string]string{}
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		if columns := strings.Split(lines.Text(), ","); len(columns) > 37 && columns[1] == "mdw" {
			found[columns[0]] = columns[17] + " " + columns[37]
		}
	}
	return "writes " + found["writes"] + ", reads " + found["reads"]
}
