// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func inBothFamilies(t *testing.T, test func(t *testing.T, a, b, c, clients *host)) {
	t.Parallel()
	for name, prefix := range map[string]string{"IPv4": ipv4, "IPv6": ipv6} {
		t.Run(name, func(t *testing.T) {
			a, b, c, clients := newNetwork(t, prefix)
			test(t, a, b, c, clients)
		})
	}
}

// Ensure that thousands of waiting clients get a reset when the holder is lost, and that the hosts
// are then ready for the next loss.
func TestHolderLost(t *testing.T) {
	inBothFamilies(t, func(t *testing.T, a, b, c, clients *host) {
		waiting := clients.connect(2000)
		b.waitUntilItKnows(len(waiting))
		a.cutOff()
		b.takeAddress()
		expectReset(t, waiting...)

		b.waitUntil("the third host has connected", func() bool { s := b.status(); return s.Holds && s.Connections > 0 })
		last := clients.connect(1)
		c.killHelper()
		c.startHelper()
		c.waitUntil("it has the new holder's list", func() bool { return c.status().Linked })
		b.cutOff()
		c.takeAddress()
		expectReset(t, last...)
	})
}

// Ensure that a holder that loses the address closes its sockets at this address, and no others.
// Nobody takes the address at first. Later the same host gets it back, and must tell the clients.
func TestAddressRemoved(t *testing.T) {
	inBothFamilies(t, func(t *testing.T, a, b, c, clients *host) {
		b.killHelper()
		c.killHelper()
		direct := clients.dial(netip.AddrPort{}, netip.MustParseAddr(a.prefix+"1"))
		waiting, local := clients.connect(10), a.connect(1)
		a.dropAddress()
		a.waitForSessions(1)
		if _, err := local[0].Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("client on the holder itself: %v", err)
		}
		expectAlive(t, direct)
		a.takeAddress()
		expectReset(t, waiting...)
	})
}

// Ensure that the tickles pass stateful firewalls on the new holder and on the client's host. The
// tickles must not keep a client from using the port of a closed connection again.
func TestStatefulFirewalls(t *testing.T) {
	inBothFamilies(t, func(t *testing.T, a, b, _, clients *host) {
		b.killHelper()
		b.filterAsFirewalld()
		b.startHelper()
		b.waitUntilItKnows(0)
		closed := clients.connect(5)
		clients.filterAsFirewalld()
		waiting := clients.connect(20)
		b.waitUntilItKnows(len(closed) + len(waiting))
		for _, conn := range closed {
			_ = conn.SetLinger(0) // frees the port at once
			_ = conn.Close()
		}
		a.cutOff()
		b.takeAddress()
		expectReset(t, waiting...)
		var again []netip.AddrPort
		for _, conn := range append(closed, waiting...) {
			_ = conn.Close()
			again = append(again, localAddress(conn))
		}
		for _, from := range again {
			clients.dial(from, b.vip)
		}
	})
}

// Ensure that a client gets its reset if the new holder had the address a moment ago, and still
// remembers a closed connection from the same port.
func TestPortOfAClosedConnection(t *testing.T) {
	inBothFamilies(t, func(t *testing.T, a, b, _, clients *host) {
		earlier := clients.connect(2)
		a.closeSessions()
		a.waitForSessions(0)
		for _, conn := range earlier {
			_ = conn.SetDeadline(time.Now().Add(patience))
			if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
				t.Fatal(err)
			}
		}
		_ = earlier[0].Close() // the first host is in TIME_WAIT now
		a.cutOff()
		_ = earlier[1].SetLinger(0) // the reset gets lost, so the first host stays in FIN_WAIT2
		_ = earlier[1].Close()
		a.dropAddress()
		b.takeAddress()
		waiting := []*net.TCPConn{clients.dial(localAddress(earlier[0]), b.vip), clients.dial(localAddress(earlier[1]), b.vip)}
		a.heal()
		a.waitUntilItKnows(len(waiting))
		b.cutOff()
		a.takeAddress()
		expectReset(t, waiting...)
	})
}

// Ensure that helpers may restart at any time, and that a restart harms no connection.
func TestHelpersRestart(t *testing.T) {
	a, b, c, clients := newNetwork(t, ipv4)
	waiting := clients.connect(5)
	a.killHelper()
	waiting = append(waiting, clients.connect(20)...) // no capture sees these connections
	a.startHelper()
	c.waitUntilItKnows(len(waiting))
	expectAlive(t, waiting...)

	// The new holder knows nothing. The third host tells it the connections.
	b.killHelper()
	a.killHelper()
	a.cutOff()
	b.takeAddress()
	b.startHelper()
	expectReset(t, waiting...)

	// The old holder lost the address while its helper was down.
	a.dropAddress()
	a.startHelper()
	a.waitForSessions(0)
}

// Ensure that a client gets its reset if it learns the new MAC address late.
func TestLateAnnouncement(t *testing.T) {
	a, b, c, clients := newNetwork(t, ipv4)
	late := a.addHost()
	a.announce(late)
	early, waiting := clients.connect(1), late.connect(5)
	b.waitUntilItKnows(6)
	a.cutOff()
	b.takeAddressSilently()
	b.announce(c, clients)
	expectReset(t, early...)
	b.announce(late)
	expectReset(t, waiting...)
}

// Ensure that a cut with a holder on each side leaves no half-open connection, whichever holder
// keeps the address. Connections that the other holder could not reset go on.
func TestTwoHolders(t *testing.T) {
	t.Parallel()
	split := func(t *testing.T) (a, b, near, far *host) {
		a, b, c, far := newNetwork(t, ipv4)
		near = a.addHost()
		a.announce(near)
		early := far.connect(5)
		b.waitUntilItKnows(len(early))
		a.bridge.ip("link add br1 up type bridge", "link set port1 master br1", "link set port5 master br1")
		b.takeAddressSilently()
		b.announce(c, far)
		expectReset(t, early...)
		return a, b, near, far
	}
	t.Run("the old holder stays", func(t *testing.T) {
		a, b, near, far := split(t)
		living, waiting := near.connect(3), far.connect(4)
		a.heal()
		near.heal()
		b.dropAddress()
		a.announce(a.hosts...)
		expectReset(t, waiting...)
		b.waitForSessions(0)
		a.waitForSessions(len(living))
		expectAlive(t, living...)
	})
	t.Run("the new holder stays", func(t *testing.T) {
		a, b, near, far := split(t)
		waiting, living := near.connect(3), far.connect(4)
		a.dropAddress()
		a.waitForSessions(0)
		a.heal()
		near.heal()
		b.announce(a.hosts...)
		expectReset(t, waiting...)
		expectAlive(t, living...)
	})
}

// Ensure that tickles do not harm the connections of a holder that the clients still reach.
func TestLivingConnectionsIgnoreTickles(t *testing.T) {
	inBothFamilies(t, func(t *testing.T, a, b, _, clients *host) {
		living := clients.connect(50)
		b.waitUntilItKnows(len(living))
		clients.run(`table inet count { counter tickles {}; chain input {
			type filter hook input priority 0; tcp flags & fin == fin counter name tickles; }; }`, "nft", "-f", "-")
		b.takeAddressSilently()
		clients.waitUntil("it has got several tickles for each connection", func() bool {
			expectAlive(t, living[:10]...)
			return clients.readCounter("tickles") >= 3*len(living)
		})
		b.dropAddress()
		b.waitUntilItKnows(len(living))
		expectAlive(t, living...)
		a.waitForSessions(len(living))
	})
}

// Ensure that the followers forget closed connections, so that their tables do not grow for ever.
func TestClosedConnectionsAreForgotten(t *testing.T) {
	a, b, c, clients := newNetwork(t, ipv4)
	for range listAfter + 100 {
		_ = clients.connect(1)[0].Close()
	}
	b.waitUntil("it has got a whole list", func() bool { return b.status().Connections < listAfter/2 })

	// Closed connections must not pass from holder to holder either.
	a.cutOff()
	b.takeAddress()
	c.waitUntil("it knows only its own link", func() bool { return c.status().Connections == 1 })
}

// Ensure that the program says why it cannot work.
func TestRefusals(t *testing.T) {
	a, _, _, _ := newNetwork(t, ipv4)
	for args, want := range map[string]string{
		"":                                      "usage",
		"--address 10.83.0.100 --port 70000":    "usage",
		"--address 0.0.0.0":                     "other hosts cannot connect",
		"--address 10.83.0.100 --secret-file /": "secret of the cluster",
		"--address 10.83.0.100":                 "CAP_NET_RAW",
	} {
		a.inside(func() error {
			cmd := exec.Command(filepath.Join(programDir, "pgvigil-tickle"), strings.Fields(args)...)
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
			if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
				t.Errorf("%q: %v, %s; want %q", args, err, out, want)
			}
			return nil
		})
	}
}
