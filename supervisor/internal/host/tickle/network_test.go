// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// patience is much shorter than the time after which TCP itself would end a connection.
const patience = 30 * time.Second

const (
	servicePort = 5000
	nobody      = 65534
	maxHosts    = 5
)

// programDir contains pgvigil-tickle and the file with the secret.
var programDir string

func TestMain(m *testing.M) {
	var err error
	if programDir, err = os.MkdirTemp("", "pgvigil-tickle"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(programDir)
	m.Run()
}

var buildProgram = sync.OnceValue(func() error {
	out, err := exec.Command("go", "build", "-o", programDir+"/", "../../../cmd/pgvigil-tickle").CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return errors.Join(os.Chmod(programDir, 0o755), os.Chmod(filepath.Join(programDir, "pgvigil-tickle"), 0o755),
		os.WriteFile(filepath.Join(programDir, "secret"), []byte("the secret of this cluster\n"), 0o600),
		os.Chown(filepath.Join(programDir, "secret"), nobody, nobody))
})

// network is a bridge with hosts. The bridge and each host have a network namespace of their own,
// so no packet leaves the test.
type network struct {
	t      *testing.T
	prefix string // of the addresses
	vip    netip.Addr
	bridge *host
	hosts  []*host
}

// host is a network namespace without a name. It ends with its thread and its sockets.
type host struct {
	*network
	number int
	thread int
	calls  chan func()
	helper *exec.Cmd
	// sessions is the number of connections that the server of this host has open.
	sessions atomic.Int64
	accepted sync.Map
}

const (
	ipv4 = "10.83.0."
	ipv6 = "fd00:83::"
)

// newNetwork returns three hosts with a server and a helper, and a host for clients. The first host
// has the address, and the others follow it.
func newNetwork(t *testing.T, prefix string) (a, b, c, clients *host) {
	t.Parallel()
	if err := buildProgram(); err != nil {
		t.Fatal(err)
	}
	n := &network{t: t, prefix: prefix, vip: netip.MustParseAddr(prefix + "100")}
	n.bridge = n.newNamespace()
	n.bridge.ip("link add br0 up type bridge mcast_snooping 0")
	a, b, c, clients = n.addHost(), n.addHost(), n.addHost(), n.addHost()
	a.takeAddress()
	for _, h := range []*host{a, b, c} {
		h.serve()
		h.startHelper()
	}
	b.waitUntilItKnows(0)
	c.waitUntilItKnows(0)
	return a, b, c, clients
}

func (n *network) newNamespace() *host {
	h := &host{network: n, calls: make(chan func())}
	made := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with this goroutine
		h.thread = unix.Gettid()
		made <- unix.Unshare(unix.CLONE_NEWNET)
		for call := range h.calls {
			call()
		}
	}()
	n.t.Cleanup(func() { close(h.calls) })
	if err := <-made; err != nil {
		n.t.Fatalf("this test needs root for its network namespaces: %v", err)
	}
	return h
}

func (n *network) addHost() *host {
	h := n.newNamespace()
	n.hosts = append(n.hosts, h)
	h.number = len(n.hosts)
	n.bridge.ip(fmt.Sprintf("link add port%d up master br0 type veth peer name eth0 address %s netns %d",
		h.number, macOf(h.number), h.thread))
	commands := []string{"link set lo up", "link set eth0 up", h.addAddress(fmt.Sprint(n.prefix, h.number), "/24", "/64")}
	// Without ARP, only the test decides to which holder a host sends its packets.
	for other := 1; other <= maxHosts; other++ {
		commands = append(commands, setNeighbour(fmt.Sprint(n.prefix, other), other))
	}
	h.ip(commands...)
	return h
}

func macOf(host int) string { return fmt.Sprintf("02:00:00:00:00:%02d", host) }

func setNeighbour(address string, host int) string {
	return "neighbour replace " + address + " lladdr " + macOf(host) + " dev eth0 nud permanent"
}

func (h *host) addAddress(address, length4, length6 string) string {
	if h.vip.Is4() {
		return "address add " + address + length4 + " dev eth0"
	}
	return "address add " + address + length6 + " dev eth0 nodad"
}

// inside runs f in the namespace. Sockets and processes that f creates belong to the namespace.
func (h *host) inside(f func() error) {
	h.t.Helper()
	done := make(chan error)
	h.calls <- func() { done <- f() }
	if err := <-done; err != nil {
		h.t.Fatalf("host %d: %v", h.number, err)
	}
}

func (h *host) run(input, program string, args ...string) {
	h.t.Helper()
	h.inside(func() error {
		cmd := exec.Command(program, args...)
		cmd.Stdin = strings.NewReader(input)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", input, err, out)
		}
		return nil
	})
}

func (h *host) ip(commands ...string) {
	h.t.Helper()
	h.run(strings.Join(commands, "\n"), "ip", "-batch", "-")
}

// takeAddress adds the address, and lets the other hosts learn this, as Keepalived does.
func (h *host) takeAddress() {
	h.takeAddressSilently()
	h.announce(h.hosts...)
}

func (h *host) takeAddressSilently() { h.ip(h.addAddress(h.vip.String(), "/32", "/128")) }

func (h *host) announce(to ...*host) {
	for _, other := range to {
		if other != h {
			other.ip(setNeighbour(h.vip.String(), h.number))
		}
	}
}

func (h *host) dropAddress() { h.ip(fmt.Sprintf("address del %s/%d dev eth0", h.vip, h.vip.BitLen())) }

// cutOff and heal change the bridge. The host itself notices nothing.
func (h *host) cutOff() { h.bridge.ip(fmt.Sprintf("link set port%d nomaster", h.number)) }
func (h *host) heal()   { h.bridge.ip(fmt.Sprintf("link set port%d master br0", h.number)) }

// filterAsFirewalld installs the rules that firewalld has for a zone with open TCP ports.
func (h *host) filterAsFirewalld() {
	h.run(fmt.Sprintf(`table inet firewall { chain input {
		type filter hook input priority 0
		meta l4proto ipv6-icmp accept
		ct state established,related accept
		iifname "lo" accept
		ct state invalid drop
		tcp dport { %d, %d } ct state new,untracked accept
		reject with icmpx admin-prohibited
	}; }`, servicePort, DefaultPort), "nft", "-f", "-")
}

// startHelper starts the program with the rights that its unit gives it.
func (h *host) startHelper() {
	var log bytes.Buffer
	cmd := exec.Command(filepath.Join(programDir, "pgvigil-tickle"),
		"--address", h.vip.String(), "--secret-file", filepath.Join(programDir, "secret"))
	cmd.Stderr = &log
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Credential:  &syscall.Credential{Uid: nobody, Gid: nobody},
		AmbientCaps: []uintptr{unix.CAP_NET_RAW, unix.CAP_NET_ADMIN},
		Pdeathsig:   syscall.SIGKILL,
	}
	h.inside(cmd.Start)
	h.helper = cmd
	h.t.Cleanup(func() {
		if cmd.ProcessState == nil {
			if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
				h.t.Errorf("helper of host %d: %v", h.number, err)
			}
		}
		if h.t.Failed() {
			h.t.Logf("helper of host %d:\n%s", h.number, &log)
		}
	})
}

func (h *host) killHelper() {
	_ = h.helper.Process.Kill()
	_ = h.helper.Wait()
}

func (h *host) status() (s Status) {
	h.inside(func() error {
		s, _ = AskStatus(h.vip) // a helper that has just been started does not answer yet
		return nil
	})
	return s
}

// waitUntilItKnows waits until a follower knows a number of connections, besides the two links.
func (h *host) waitUntilItKnows(connections int) {
	h.t.Helper()
	h.waitUntil("it knows the connections", func() bool {
		s := h.status()
		return s.Linked && s.Connections >= int64(connections+2)
	})
}

func (h *host) waitForSessions(want int) {
	h.t.Helper()
	h.waitUntil(fmt.Sprint("its server has ", want, " sessions"), func() bool { return h.sessions.Load() == int64(want) })
}

func (h *host) waitUntil(what string, condition func() bool) {
	h.t.Helper()
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	for began := time.Now(); !condition(); <-ticker.C {
		if time.Since(began) > patience {
			h.t.Fatalf("host %d: waited in vain until %s", h.number, what)
		}
	}
}

// serve runs an echo server on a socket for IPv4 and IPv6. It has no keepalives.
func (h *host) serve() {
	var listener net.Listener
	h.inside(func() (err error) {
		config := net.ListenConfig{KeepAlive: -1}
		config.SetMultipathTCP(false)
		listener, err = config.Listen(h.t.Context(), "tcp", fmt.Sprint(":", servicePort))
		return err
	})
	h.t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			h.sessions.Add(1)
			h.accepted.Store(conn, true)
			h.t.Cleanup(func() { _ = conn.Close() })
			go func() {
				_, _ = io.CopyBuffer(struct{ io.Writer }{conn}, struct{ io.Reader }{conn}, make([]byte, 1))
				_ = conn.Close()
				h.sessions.Add(-1)
			}()
		}
	}()
}

// closeSessions lets the server close its connections before the clients do.
func (h *host) closeSessions() {
	for conn := range h.accepted.Range {
		_ = conn.(net.Conn).Close()
	}
}

// connect opens connections to the virtual address. They have no keepalives and no time limit.
func (h *host) connect(count int) []*net.TCPConn {
	h.t.Helper()
	conns := make([]*net.TCPConn, count)
	for i := range conns {
		conns[i] = h.dial(netip.AddrPort{}, h.vip)
	}
	return conns
}

func (h *host) dial(from netip.AddrPort, to netip.Addr) (conn *net.TCPConn) {
	h.t.Helper()
	h.inside(func() (err error) {
		dialer := net.Dialer{KeepAlive: -1, Timeout: patience}
		conn, err = dialer.DialTCP(h.t.Context(), "tcp", from, netip.AddrPortFrom(to, servicePort))
		return err
	})
	h.t.Cleanup(func() { _ = conn.Close() })
	expectAlive(h.t, conn)
	return conn
}

func localAddress(conn *net.TCPConn) netip.AddrPort {
	return conn.LocalAddr().(*net.TCPAddr).AddrPort()
}

// expectAlive exchanges a byte. It acknowledges the answer at once, so that nothing is left that
// either side would send again.
func expectAlive(t *testing.T, conns ...*net.TCPConn) {
	t.Helper()
	for _, conn := range conns {
		_ = conn.SetDeadline(time.Now().Add(patience))
		_, err := conn.Write([]byte{1})
		if err == nil {
			_, err = conn.Read(make([]byte, 1))
		}
		if err != nil {
			t.Fatalf("a living connection failed: %v", err)
		}
		raw, _ := conn.SyscallConn()
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_TCP, unix.TCP_QUICKACK, 1) })
	}
}

// expectReset waits in read, as a client does that waits for the result of a statement.
func expectReset(t *testing.T, conns ...*net.TCPConn) {
	t.Helper()
	began := time.Now()
	for i, conn := range conns {
		_ = conn.SetDeadline(began.Add(patience))
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Fatalf("client %d of %d got no reset: %v", i+1, len(conns), err)
		}
	}
	t.Logf("%d clients got their reset within %s", len(conns), time.Since(began).Round(time.Millisecond))
}

// readCounter returns the packets of a counter in the table "count" of nftables.
func (h *host) readCounter(name string) (packets int) {
	h.inside(func() error {
		out, err := exec.Command("nft", "list", "counter", "inet", "count", name).Output()
		if err == nil {
			_, after, _ := strings.Cut(string(out), "packets")
			_, err = fmt.Sscan(after, &packets)
		}
		return err
	})
	return packets
}
