// SPDX-License-Identifier: Apache-2.0

package peers

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/bare/baretest"
)

// patience limits every wait in these tests. No test measures time with it.
const patience = time.Minute

func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !holds(); pass(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s: not within %s", what, patience)
		}
	}
}

func bootNow() cluster.Instant {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		panic(err)
	}
	return cluster.Instant(now.Nano())
}

// real creates a Peers with a real socket.
func real(t *testing.T, name, secret string) *Peers {
	t.Helper()
	return realAt(t, name, secret, "127.0.0.1:0")
}

func realAt(t *testing.T, name, secret, address string) *Peers {
	t.Helper()
	p := New(Config{
		Cluster: "demo", Namespace: "/service", Name: name, Listen: address,
		Secrets: [][]byte{[]byte(secret)}, Interval: 20 * cluster.Millisecond,
		ProbeGrace: 300 * cluster.Millisecond, Clock: bootNow, Log: slog.New(slog.DiscardHandler),
	})
	if err := p.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

func record(p *Peers) cluster.Versioned[cluster.Member] {
	addr := p.socket.(*net.UDPConn).LocalAddr().(*net.UDPAddr).AddrPort()
	return cluster.Versioned[cluster.Member]{Rev: 1, Value: cluster.Member{Name: p.Name, API: addr.String(), Host: "localhost"}}
}

// Ensure two supervisors receive each other's heartbeats over real sockets, with an address and
// with a host name.
func TestRealSockets(t *testing.T) {
	a, b := real(t, "a", secret), real(t, "b", secret)
	byName := record(b)
	_, port, _ := net.SplitHostPort(byName.Value.API)
	byName.Value.API = "localhost:" + port
	book := []cluster.Versioned[cluster.Member]{record(a), byName}
	a.SetMembers(book)
	b.SetMembers(book)
	await(t, "beat", func() bool {
		a.SetHeartbeat(&leading)
		return len(b.LastHeard()) == 1 && sameContent(b.LastHeard()[0].Heartbeat, leading)
	})
	b.SendPromise(
		core.Promise{From: "b", To: "a", Epoch: 7, SentAt: b.LastHeard()[0].Heartbeat.SentAt, For: cluster.Second},
	)
	await(t, "promise", func() bool { return len(a.LastHeard()) == 1 && a.LastHeard()[0].Promise.For == cluster.Second })
	if c := a.Counts(); c.Sent == 0 || c.Unsent != 0 {
		t.Errorf("%+v", c)
	}
}

// Ensure a supervisor starts although another process uses its UDP port, and receives heartbeats
// when the port is free.
func TestAddressInUse(t *testing.T) {
	take := func() *net.UDPConn {
		conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	realAt(t, "closed while it waits", secret, take().LocalAddr().String())
	other := take()
	address := other.LocalAddr().String()
	a, b := real(t, "a", secret), realAt(t, "b", secret, address)
	book := []cluster.Versioned[cluster.Member]{
		record(a), {Rev: 1, Value: cluster.Member{Name: "b", API: address, Host: "localhost"}},
	}
	a.SetMembers(book)
	b.SetMembers(book)
	b.SetHeartbeat(&leading)
	await(t, "heartbeat not sent", func() bool { return b.Counts().Unsent > 0 })
	other.Close()
	await(t, "heartbeat", func() bool {
		a.SetHeartbeat(&leading)
		return len(b.LastHeard()) == 1
	})
}

// postmaster is a server that answers like PostgreSQL, or does not answer.
type postmaster struct {
	net.Listener
	mu     sync.Mutex
	answer string
	open   int
}

func newPostmaster(t *testing.T) (*postmaster, *core.Peer) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &postmaster{Listener: l, answer: "N"}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			all.Go(func() { p.serve(conn) })
		}
	})
	t.Cleanup(func() { l.Close(); all.Wait() })
	at := netip.MustParseAddrPort(l.Addr().String())
	return p, &core.Peer{Name: "b", Host: at.Addr().String(), Port: at.Port()}
}

func (p *postmaster) serve(conn net.Conn) {
	defer conn.Close()
	p.change(func(p *postmaster) { p.open++ })
	defer p.change(func(p *postmaster) { p.open-- })
	question := make([]byte, 8)
	if _, err := conn.Read(question); err != nil {
		return
	}
	p.mu.Lock()
	answer := p.answer
	p.mu.Unlock()
	fmt.Fprint(conn, answer)
	_, _ = conn.Read(question) // until the client closes the connection
}

func (p *postmaster) change(f func(*postmaster)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f(p)
}

// Ensure a probe records the last answer, and wakes the loop when answers begin and when they stop.
func TestProbeRecordsAnswers(t *testing.T) {
	p := real(t, "a", secret)
	server, peer := newPostmaster(t)
	server.change(func(s *postmaster) { s.answer = "" })
	if p.ProbeState() != (core.Probe{}) {
		t.Errorf("%+v", p.ProbeState())
	}
	began := bootNow()
	p.SetProbeTarget(peer)
	first := p.ProbeState()
	if first.Name != "b" || first.Since < began || first.AnsweredAt != 0 {
		t.Errorf("%+v", first)
	}
	<-p.Changed() // no answer for a long time
	p.SetProbeTarget(peer)
	if again := p.ProbeState(); again != first {
		t.Errorf("%+v, was %+v", again, first)
	}
	server.change(func(s *postmaster) { s.answer = "N" })
	<-p.Changed() // the first answer
	await(t, "answer", func() bool { return p.ProbeState().AnsweredAt != 0 })
	if at := p.ProbeState().AnsweredAt; at < first.Since || at > bootNow() {
		t.Errorf("answered at %d, asked since %d", at, first.Since)
	}
	server.change(func(s *postmaster) { s.answer = "G" })
	next := p.ProbeState().AnsweredAt
	await(t, "next answer", func() bool { return p.ProbeState().AnsweredAt > next })
	server.change(func(s *postmaster) { s.answer = "x" })
	<-p.Changed() // the answers have stopped
	p.SetProbeTarget(nil)
	if p.ProbeState() != (core.Probe{}) {
		t.Errorf("%+v", p.ProbeState())
	}
	await(
		t,
		"end of the last question",
		func() bool { server.mu.Lock(); defer server.mu.Unlock(); return server.open == 0 },
	)
}

// Ensure a probe records since when connections to the supervisor have been refused, and when they
// are accepted again.
func TestRefusedConnections(t *testing.T) {
	p := real(t, "a", secret)
	_, peer := newPostmaster(t)
	supervisor, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	at := supervisor.Addr().String()
	p.SetMembers([]cluster.Versioned[cluster.Member]{{Rev: 1, Value: cluster.Member{Name: "b", API: at, Host: "127.0.0.1"}}})
	p.SetProbeTarget(peer)
	await(t, "answers", func() bool { return p.ProbeState().AnsweredAt != 0 && p.ProbeState().HostAnsweredAt != 0 })
	if since := p.ProbeState().RefusedSince; since != 0 {
		t.Errorf("refused since %d by who takes connections", since)
	}
	supervisor.Close()
	began := bootNow()
	await(t, "refusal", func() bool { return p.ProbeState().RefusedSince != 0 })
	if since := p.ProbeState().RefusedSince; since < began {
		t.Errorf("refused since %d, before %d", since, began)
	}
	if at := p.ProbeState().HostAnsweredAt; at < began {
		t.Errorf("a refusal is no answer of the host: answered at %d, before %d", at, began)
	}
	supervisor, err = net.Listen("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	defer supervisor.Close()
	await(t, "end of the refusals", func() bool { return p.ProbeState().RefusedSince == 0 })
}

// Ensure a member whose REST interface accepts no connections is reported until it accepts one
// again.
func TestUnreached(t *testing.T) {
	p := real(t, "a", secret)
	supervisor, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	at := supervisor.Addr().String()
	supervisor.Close()
	began := bootNow()
	p.SetMembers([]cluster.Versioned[cluster.Member]{{Rev: 1, Value: cluster.Member{Name: "b", API: at, Host: "127.0.0.1"}}})
	await(t, "report", func() bool { return len(p.Unreached()) == 1 })
	if u := p.Unreached()[0]; u.Name != "b" || u.Since < began {
		t.Errorf("%+v, began at %d", u, began)
	}
	if supervisor, err = net.Listen("tcp", at); err != nil {
		t.Fatal(err)
	}
	defer supervisor.Close()
	await(t, "end of the report", func() bool { return len(p.Unreached()) == 0 })
}

// Ensure only an answer counts as a running PostgreSQL, and each probe has a time limit.
func TestOnlyAnswersCount(t *testing.T) {
	server, peer := newPostmaster(t)
	target := net.JoinHostPort(peer.Host, strconv.Itoa(int(peer.Port)))
	for answer, ok := range map[string]bool{"N": true, "G": true, "E": true, "S": false, "H": false, "": false} {
		server.change(func(s *postmaster) { s.answer = answer })
		began := time.Now()
		if ok { // on a busy machine, an answer may come too late
			await(t, "success after "+answer, func() bool { return AskPostgres(t.Context(), target) == nil })
		} else if AskPostgres(t.Context(), target) == nil || time.Since(began) > patience {
			t.Errorf("answer %q counts, or no error within %s", answer, patience)
		}
	}
	server.Close()
	if err := AskPostgres(t.Context(), target); err == nil {
		t.Error("nobody is there and answers")
	}
}

// Ensure a real PostgreSQL answers probes, with and without TLS. Ensure the probes leave no entry
// in its log and no open connection.
func TestProbeIsSilent(t *testing.T) {
	for _, bin := range baretest.BinDirs(t) {
		for _, tls := range []string{"off", "on"} {
			t.Run(filepath.Base(filepath.Dir(bin))+" ssl "+tls, func(t *testing.T) { silentProbe(t, bin, tls) })
		}
	}
}

func silentProbe(t *testing.T, bin, tls string) {
	server := startPostgres(t, bin, tls)
	before := server.text(t)
	const times = 100
	for range times {
		// On a busy machine, an answer may come too late.
		await(t, "answer", func() bool {
			err := AskPostgres(t.Context(), server.addr)
			if err != nil && !os.IsTimeout(errors.Unwrap(err)) {
				t.Fatal(err)
			}
			return err == nil
		})
	}
	await(t, "end of all connections", func() bool { return server.backends(t) == 0 })
	if log := strings.TrimPrefix(server.text(t), before); log != "" {
		t.Errorf("PostgreSQL wrote:\n%s", log)
	}
	if left := connections(t, server.addr); left > times/10 {
		t.Errorf("%d connections are left", left)
	}
}

// postgres is a real PostgreSQL server.
type postgres struct {
	dir, addr string
	process   *os.Process
}

func startPostgres(t *testing.T, bin, tls string) *postgres {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "pgvigil-probe")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	cred := serverUser(t, dir)
	s := &postgres{dir: dir, addr: plugintest.FreeAddress(t)}
	_, port, _ := net.SplitHostPort(s.addr)
	run(t, cred, filepath.Join(bin, "initdb"), "-D", dir+"/data", "-A", "reject", "--no-sync")
	if tls == "on" {
		run(
			t,
			cred,
			"openssl",
			"req",
			"-new",
			"-x509",
			"-days",
			"2",
			"-nodes",
			"-subj",
			"/CN=x",
			"-out",
			dir+"/data/server.crt",
			"-keyout",
			dir+"/data/server.key",
		)
	}
	log, err := os.Create(dir + "/log")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command(
		filepath.Join(bin, "postgres"),
		"-D",
		dir+"/data",
		"-p",
		port,
		"-c",
		"listen_addresses=127.0.0.1",
		"-c",
		"unix_socket_directories=",
		"-c",
		"ssl="+tls,
		"-c",
		"autovacuum=off",
		"-c",
		"checkpoint_timeout=1d",
	)
	cmd.Stderr, cmd.Dir, cmd.SysProcAttr = log, dir, &syscall.SysProcAttr{Credential: cred}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s.process = cmd.Process
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGQUIT)
		_ = cmd.Wait()
	})
	await(t, "start of PostgreSQL", func() bool { return strings.Contains(s.text(t), "ready to accept connections") })
	return s
}

// serverUser returns the user that PostgreSQL runs as, and gives this user access to the directory.
// It returns nil unless the tests run as root.
func serverUser(t *testing.T, dir string) *syscall.Credential {
	t.Helper()
	if os.Geteuid() != 0 {
		return nil
	}
	u, err := user.Lookup("postgres")
	if err != nil {
		t.Fatal(err)
	}
	uid, _ := strconv.Atoi(u.Uid)
	gid, _ := strconv.Atoi(u.Gid)
	if err := os.Chown(dir, uid, gid); err != nil {
		t.Fatal(err)
	}
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
}

func run(t *testing.T, cred *syscall.Credential, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.SysProcAttr = "/tmp", &syscall.SysProcAttr{Credential: cred}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out)
	}
}

func (s *postgres) text(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(s.dir + "/log")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// backends returns the number of processes that serve a connection or will serve one.
func (s *postgres) backends(t *testing.T) int {
	t.Helper()
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", s.process.Pid, s.process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, pid := range strings.Fields(string(children)) {
		title, _ := os.ReadFile("/proc/" + pid + "/cmdline") // a process that has ended has no command line
		if bytes.Contains(title, []byte("127.0.0.1")) {
			n++
		}
	}
	return n
}

// connections returns the number of TCP connections to an address in the kernel's table, in any
// state.
func connections(t *testing.T, addr string) int {
	t.Helper()
	at := netip.MustParseAddrPort(addr)
	text, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 2 && strings.HasSuffix(f[2], fmt.Sprintf(":%04X", at.Port())) {
			n++
		}
	}
	return n
}

// Ensure the kernel's alarm fires only if it is not reset in time.
func TestKernelAlarm(t *testing.T) {
	var running sync.WaitGroup
	rang := make(chan struct{}, 100)
	a, err := newKernelAlarm(running.Go, func() { rang <- struct{}{} })
	if err != nil {
		t.Fatal(err)
	}
	a.set(time.Hour)
	a.set(time.Millisecond)
	<-rang
	a.set(time.Hour)
	a.set(time.Millisecond)
	<-rang
	a.set(time.Hour)
	a.set(0)
	if len(rang) != 0 {
		t.Error("rang again")
	}
	a.close()
	running.Wait()
	a.set(time.Millisecond) // setting a closed alarm does nothing
}
