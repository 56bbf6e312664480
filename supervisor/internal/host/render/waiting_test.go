// SPDX-License-Identifier: Apache-2.0

package render

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/haproxysocket"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
)

// Ensure a new connection waits while there is no primary, goes on when there is one, ends with that
// primary, and does not wait for ever. No plugin takes part.
func TestConnectionsWait(t *testing.T) {
	listen := func() (net.Listener, uint16) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		return l, uint16(l.Addr().(*net.TCPAddr).Port)
	}
	postgres, port := listen()
	_, mute := listen() // no health check gets an answer
	closed, _ := listen()
	front, _ := listen()
	dir := t.TempDir()
	model := haproxies["haproxy.cfg"]
	model.Socket = filepath.Join(dir, "admin")
	model.Members = []Member{{Name: "m1", Host: "127.0.0.1", Port: port, APIHost: "127.0.0.1", APIPort: mute}}
	text, _, _ := strings.Cut(regexp.MustCompile(`(?m)^ +(chroot|user|group) .*$`).ReplaceAllString(model.String(), ""), "# Reads.")
	start := func(replace ...string) (stop func()) {
		replace = append(replace, " group postgres", "", "inter 2s fastinter", "inter 1h fastinter", "*:5000", front.Addr().String(), "127.0.0.1:1 ", closed.Addr().String()+" ")
		haproxy := exec.Command(program("haproxy"), "-db", "-f", write(t, "haproxy.cfg", text, replace...))
		if err := haproxy.Start(); err != nil {
			t.Fatal(err)
		}
		return func() { _ = haproxy.Process.Kill(); _ = haproxy.Wait() }
	}
	ask := func(command, want string) { t.Helper(); awaitAnswer(t, model.Socket, command, want) }
	connect := func() net.Conn {
		ask("set server primary/m1 health down", "")
		conn, err := net.Dial("tcp", front.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		fmt.Fprint(conn, "startup")
		return conn
	}
	ends := func(conn net.Conn) {
		t.Helper()
		if _, err := conn.Read(make([]byte, 1)); err == nil || strings.Contains(err.Error(), "timeout") {
			t.Errorf("the connection does not end: %v", err)
		}
	}
	closed.Close()
	front.Close()

	stop := start()
	defer func() { stop() }()
	client := connect()
	ask("show stat primary_waiting 4 -1 typed", `\.wretr\.[^\n]*:[1-9]\d`) // ten tries or more
	ask("set server primary/m1 health up", "")
	_ = postgres.(*net.TCPListener).SetDeadline(time.Now().Add(time.Minute))
	session, err := postgres.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close()
	if _, err := io.ReadFull(session, make([]byte, len("startup"))); err != nil {
		t.Fatal(err)
	}
	ask("set server primary/m1 health down", "")
	ends(client)

	stop()
	stop = start("retries 400", "retries 10")
	client, began := connect(), time.Now()
	if ends(client); time.Since(began) < 100*time.Millisecond {
		t.Errorf("ten tries took only %s", time.Since(began))
	}
}

// Ensure a health check passes although its TLS handshake takes longer than the short attempts of
// clients. A busy or restarting supervisor would otherwise cost the clients their connections.
func TestSlowHandshakePassesCheck(t *testing.T) {
	supervisor := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	supervisor.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		sleep.WithContext(t.Context(), 400*time.Millisecond)
		return nil, nil
	}}
	supervisor.StartTLS()
	defer supervisor.Close()
	model := haproxies["haproxy.cfg"]
	model.TLS = &CheckTLS{}
	socket, _ := startWrites(t, model, uint16(supervisor.Listener.Addr().(*net.TCPAddr).Port))
	awaitAnswer(t, socket, "show stat primary 4 -1", "L7OK")
}

// Ensure a client gets an error if its session is cut while HAProxy still connects to a lost primary.
func TestCutWhileConnecting(t *testing.T) {
	lost, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(lost)
	if err := errors.Join(unix.Bind(lost, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), unix.Listen(lost, 0)); err != nil {
		t.Fatal(err)
	}
	address, _ := unix.Getsockname(lost)
	port := uint16(address.(*unix.SockaddrInet4).Port)
	filler, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port)) // the kernel drops every further SYN
	if err != nil {
		t.Fatal(err)
	}
	defer filler.Close()
	model := haproxies["haproxy.cfg"]
	socket, front := startWrites(t, model, port, "inter 2s fastinter", "inter 1h fastinter", "retries 10", "retries 1000")
	awaitAnswer(t, socket, "show info", "Version")
	client, err := net.Dial("unix", front)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	fmt.Fprint(client, "startup")
	awaitAnswer(t, socket, "show sess", "srv=m1")
	awaitAnswer(t, socket, "set server primary/m1 health down;shutdown sessions server primary/m1", "")
	_ = client.SetDeadline(time.Now().Add(30 * time.Second))
	if _, err := client.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the client hangs")
	}
}

// startWrites starts an HAProxy with the sections for writes and one member at a port of this host. It
// returns the paths of the admin socket and of the socket for clients.
func startWrites(t *testing.T, model HAProxy, port uint16, replace ...string) (socket, front string) {
	dir := t.TempDir()
	model.Socket, front = filepath.Join(dir, "admin"), filepath.Join(dir, "front")
	model.Members = []Member{{Name: "m1", Host: "127.0.0.1", Port: port, APIHost: "127.0.0.1", APIPort: port}}
	text, _, _ := strings.Cut(regexp.MustCompile(`(?m)^ +(chroot|user|group) .*$`).ReplaceAllString(model.String(), ""), "# Reads.")
	config := write(t, "haproxy.cfg", text, append(replace, " group postgres", "", "*:5000", front)...)
	haproxy := exec.Command(program("haproxy"), "-db", "-f", config)
	if err := haproxy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = haproxy.Process.Kill(); _ = haproxy.Wait() })
	return model.Socket, front
}

// awaitAnswer repeats a command until HAProxy's answer matches a pattern.
func awaitAnswer(t *testing.T, socket, command, want string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; sleep.WithContext(t.Context(), 10*time.Millisecond) {
		got, err := haproxysocket.Send(t.Context(), socket, command)
		if err == nil && regexp.MustCompile(want).MatchString(got) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%s: %q, %v; want %s", command, got, err, want)
		}
	}
}
