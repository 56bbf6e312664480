// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// An ordinary account cannot list /etc/pgvigil of a packaged installation. The account still asks
// the supervisor at the default address.
func TestTryOpenSeesWhatAnAccountMayRead(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "pgvigil")
	if err := os.Mkdir(dir, 0o750); err != nil {
		t.Fatal(err)
	}
	if err := tryOpen(dir); err != nil {
		t.Errorf("the owner may not read the directory: %v", err)
	}
	if os.Geteuid() != 0 {
		return // only root can switch to another account
	}
	refused := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread with its reduced rights ends together with the goroutine
		refused <- errors.Join(unix.Setfsuid(65534), unix.Setfsgid(65534), tryOpen(dir))
	}()
	if err := <-refused; err == nil || !strings.Contains(describeFileError(err), "cannot be read") {
		t.Errorf("an account without rights reads the directory: %v", err)
	}
}

// While the supervisor is down, every account can listen at its port. The account must not get the
// password.
func TestNoPasswordForStrangers(t *testing.T) {
	const ordinary = 65534
	for name, c := range map[string]struct {
		uid  int
		sent int // how often the server gets a password
	}{"supervisor": {os.Geteuid(), 1}, "another account": {ordinary, 0}} {
		if c.uid == ordinary && os.Geteuid() != 0 {
			continue // only root can switch to another account
		}
		sent := 0
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, _, ok := r.BasicAuth(); ok {
				sent++
			}
			fmt.Fprint(w, "{}")
		}))
		server.Listener.Close()
		server.Listener = listenAs(t, c.uid)
		server.Start()
		address := server.Listener.Addr().String()
		file := filepath.Join(t.TempDir(), "pgvigil.hcl")
		text := fmt.Sprintf(`cluster "demo" { member = "mdw" }
api {
  listen = %[1]q
  auth {
    username = "admin"
    password = "hunter2"
  }
}
dcs "etcd" { endpoints = ["http://127.0.0.1:2379"] }
postgres { connect = "127.0.0.1:5432" }
`, address)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var out, said bytes.Buffer
		app := &App{Out: &out, Err: &said, Getenv: func(string) string { return "" }}
		app.Run(t.Context(), []string{"pause", "--config", file})
		server.Close()
		if sent != c.sent || c.sent == 0 && !strings.Contains(said.String(), "does not send the password") {
			t.Errorf("%s: got %d passwords; said %s", name, sent, said.String())
		}
	}
}

// TestSubstitute reads while the supervisor of this host is down. Another host with a member of the
// embedded etcd must answer, and the command must say so. A check must fail.
func TestSubstitute(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, _, ok := r.BasicAuth(); ok {
			t.Error("the other host got the password")
		}
		if strings.HasSuffix(r.URL.Path, "/history") {
			w.WriteHeader(http.StatusUnauthorized)
		}
		if r.URL.Path == "/v1/status" {
			fmt.Fprint(w, `{"cluster": {"name": "demo", "leader": "standby"}}`)
		} else {
			fmt.Fprint(w, "{}")
		}
	}))
	server.Listener.Close()
	server.Listener = listener
	server.Start()
	defer server.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	dir := t.TempDir()
	file := filepath.Join(dir, "pgvigil.hcl")
	text := fmt.Sprintf(`cluster "demo" { member = "mdw" }
run_dir = %[2]q
api {
  listen = "127.0.0.1:%[1]s"
  auth {
    username = "admin"
    password = "hunter2"
  }
}
dcs "etcd" {
  embedded {
    data_dir      = "%[2]s/etcd"
    listen_client = "http://127.0.0.1:2379"
    listen_peer   = "http://127.0.0.1:2380"
    members       = { mdw = "http://127.0.0.1:2380", standby = "http://127.0.0.2:2380", standby1 = "http://127.0.0.3:2380" }
  }
}
postgres { connect = "127.0.0.1:5432" }
`, port, dir)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"list", ExitOK, "systemctl status pgvigil\npgvigil: 127.0.0.2:" + port + " answers instead.\n"},
		{"explain", ExitOK, " answers instead.\n"},
		{"why", ExitOK, " answers instead.\n"},
		{"history", ExitError, "does not send the password to 127.0.0.2:" + port},
		{"list --check", ExitError, "127.0.0.1:" + port + " refuses connections"},
		{"list -o nagios", 2, ""},
		{"pause", ExitError, "127.0.0.1:" + port + " refuses connections"},
	} {
		var out, said bytes.Buffer
		app := &App{Out: &out, Err: &said, Getenv: func(string) string { return "" }}
		code := app.Run(t.Context(), append(strings.Fields(c.args), "--config", file))
		if code != c.code || !strings.Contains(said.String(), c.says) {
			t.Errorf("%s: exit %d, said %s", c.args, code, said.String())
		}
	}
}

// listenAs opens a socket that belongs to a user.
func listenAs(t *testing.T, uid int) net.Listener {
	t.Helper()
	opened := make(chan net.Listener)
	go func() {
		runtime.LockOSThread() // the thread with its reduced rights ends together with the goroutine
		_ = unix.Setfsuid(uid) // this also returns an error after success
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Error(err)
		}
		opened <- l
	}()
	return <-opened
}

// Texts that come from PostgreSQL or from another host must not control the terminal. For example,
// the name of a role can contain an escape sequence.
func TestNoEscapeSequences(t *testing.T) {
	forecast := `{"possible": true, "hindrances": [{"what": "a transaction of \u001b[2J has run for 99 s"}]}`
	for _, path := range []string{"/v1/switchover", "no such path"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/v1/status":
				fmt.Fprint(w, `{"cluster": {"leader": "a"}}`)
			case path:
				fmt.Fprint(w, forecast)
			default:
				w.WriteHeader(http.StatusPreconditionFailed)
				fmt.Fprint(w, `{"error": "no: \u001b[2J"}`)
			}
		}))
		var out bytes.Buffer
		app := &App{Out: &out, Err: &out, Getenv: func(string) string { return "" }}
		app.Run(t.Context(), []string{"switchover", "--dry-run", "--endpoint", server.URL})
		server.Close()
		if said := out.String(); strings.Contains(said, "\x1b") || !strings.Contains(said, "?[2J") {
			t.Errorf("%s: said %q", path, said)
		}
	}
}

// If the hosts use no certificates, list must say so, and also which versions of PostgreSQL send
// their password to a false server.
func TestListNamesPlainText(t *testing.T) {
	version := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"self": {"name": "mdw", "plain_text": ["etcd", "replication"], "postgres": {"server_version": %d}}}`, version)
	}))
	defer server.Close()
	for _, version = range []int{150004, 160000} {
		var out bytes.Buffer
		app := &App{Out: &out, Err: &out, Getenv: func(string) string { return "" }}
		app.Run(t.Context(), []string{"list", "--endpoint", server.URL})
		said := out.String()
		if !strings.Contains(said, "mdw uses no certificates for etcd and replication") ||
			strings.Contains(said, "mdw: a false server can ask") != (version < 160000) {
			t.Errorf("version %d: said %q", version, said)
		}
	}
}
