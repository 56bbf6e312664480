// SPDX-License-Identifier: Apache-2.0

// Package floodtest floods a port from another process, for tests.
package floodtest

import (
	"crypto/tls"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Clients is how many clients flood a port at the same time.
const Clients = 150

// variable contains the source address, the port and the number of rounds of a flood. It is set in
// the process that floods.
const variable = "PGVIGIL_FLOOD"

// Main floods a port and returns true if this process was started for that. Call it at the
// beginning of TestMain.
func Main() bool {
	words := strings.Fields(os.Getenv(variable))
	if len(words) == 0 {
		return false
	}
	request, err := io.ReadAll(os.Stdin)
	if err != nil {
		panic(err)
	}
	rounds, err := strconv.Atoi(words[2])
	if err != nil {
		panic(err)
	}
	flood(words[0], words[1], rounds, request)
	return true
}

func flood(from, to string, rounds int, request []byte) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	var clients sync.WaitGroup
	for range Clients {
		clients.Go(func() {
			for range rounds {
				conn, err := dialer.Dial("tcp", to)
				if err != nil {
					continue
				}
				_, _ = conn.Write(request)
				_ = conn.(*net.TCPConn).CloseWrite()
				_, _ = io.Copy(io.Discard, conn)
				conn.Close()
			}
		})
	}
	clients.Wait()
}

// Start starts a process in which each client sends the request once per round, and then reads
// until the server closes the connection. The channel delivers one value when the process has
// ended.
func Start(t testing.TB, from, to string, rounds int, request []byte) <-chan error {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), variable+"="+from+" "+to+" "+strconv.Itoa(rounds))
	cmd.Stdin = strings.NewReader(string(request))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	return ended
}

// ClientHello returns the first message of a TLS client. The server answers it with a key exchange
// and a signature.
func ClientHello(t testing.TB) []byte {
	t.Helper()
	client, server := net.Pipe()
	defer server.Close()
	go func() { _ = tls.Client(client, &tls.Config{ServerName: "x"}).Handshake() }()
	hello := make([]byte, 16<<10)
	n, err := server.Read(hello)
	if err != nil {
		t.Fatal(err)
	}
	return hello[:n]
}
