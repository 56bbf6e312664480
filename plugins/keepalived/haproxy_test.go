// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// startProxied starts hosts on which the VIP follows HAProxy. m1 is the primary and has the VIP.
// m1 also has the highest priority, and m3 the lowest.
func startProxied(t *testing.T) ([]*host, *holders) {
	t.Helper()
	hosts := newHosts(t, 3, "haproxy")
	watch := watchHolders(t, hosts)
	hosts[0].startPostgres()
	for _, h := range hosts {
		h.startPgBouncer()
		h.startHAProxy(hosts)
		h.startKeepalived()
		h.startPlugin()
		h.apply(1, hosts[0])
		hosts[0].waitKeeps()
	}
	hosts[1].waitSays("2")
	hosts[2].waitSays("2")
	watch.waitFor("m1")
	return hosts, watch
}

// waitKeeps waits until the host has the rank of the holder.
func (h *host) waitKeeps() {
	h.t.Helper()
	h.eventually("the rank of the holder", func() bool { return h.says() >= "3" })
}

// waitMoved waits until another host than from keeps the VIP, and returns that host.
func (w *holders) waitMoved(from *host) (to *host) {
	w.t.Helper()
	from.eventually("another host keeps the VIP", func() bool {
		n := slices.IndexFunc(w.hosts, func(h *host) bool { return h != from && h.says() >= "3" && h.holds() })
		to = w.hosts[max(n, 0)]
		return n >= 0
	})
	return to
}

// stays waits for three times as long as another host needs to take the VIP. It fails the test
// unless the host has had the VIP all the time since a moment.
func (w *holders) stays(h *host, since time.Time, during string) {
	w.t.Helper()
	end := time.Now().Add(1500 * time.Millisecond)
	h.eventually("some time after "+during, func() bool { return time.Now().After(end) })
	if always, _ := w.had(h.name, since); !always {
		w.t.Fatalf("%s: the VIP left %s: %s", during, h.name, w.story(since))
	}
}

// ageRank restarts the plugin of a new holder, which then has the rank of an old holder.
func (h *host) ageRank() {
	h.t.Helper()
	h.plugin.Kill(h.t)
	h.startPlugin()
	h.waitSays("3")
}

func (h *host) waitSays(value string) {
	h.t.Helper()
	h.eventually("the file says "+value, func() bool { return h.says() == value })
}

// TestVIPLeavesBrokenHost ensures that the VIP leaves a host whose HAProxy or PgBouncer has ended or
// hangs, or whose HAProxy alone has no route. The VIP must not return to the repaired host.
func TestVIPLeavesBrokenHost(t *testing.T) {
	t.Parallel()
	hosts, watch := startProxied(t)
	holder := hosts[0]
	for _, f := range []struct {
		name, finding string
		play, repair  func(*host)
	}{
		{"HAProxy killed", "HAProxy does not answer",
			func(h *host) { h.haproxy.kill(syscall.SIGKILL) }, func(h *host) { h.startHAProxy(hosts) }},
		{"PgBouncer killed", "PgBouncer does not answer",
			func(h *host) { h.pgbouncer.kill(syscall.SIGKILL) }, (*host).startPgBouncer},
		{"HAProxy hangs", "HAProxy does not answer",
			func(h *host) { h.haproxy.signal(syscall.SIGSTOP) }, func(h *host) { h.haproxy.signal(syscall.SIGCONT) }},
		{"PgBouncer hangs", "PgBouncer does not answer",
			func(h *host) { h.pgbouncer.signal(syscall.SIGSTOP) }, func(h *host) { h.pgbouncer.signal(syscall.SIGCONT) }},
		{"no route", "no route to the primary", func(h *host) { h.block(hosts[0]) }, (*host).heal},
		{"only the health checks pass", "cannot connect to PostgreSQL",
			func(h *host) { h.blocked = true; h.apply(1, hosts[0]) }, func(h *host) { h.blocked = false; h.apply(1, hosts[0]) }},
	} {
		applyAll(hosts, 1, hosts[0])
		broken, began := holder, time.Now()
		f.play(broken)
		holder = watch.waitMoved(broken)
		watch.waitFor(holder.name)
		t.Logf("%s: %s", f.name, watch.story(began))
		broken.eventuallySick(f.finding)
		began = time.Now()
		f.repair(broken)
		broken.waitSays("2")
		watch.stays(holder, began, "repair after "+f.name)
	}
}

// block drops the connections of this host to the PostgreSQL of a host.
func (h *host) block(to *host) {
	h.nft("table ip block { chain out { type filter hook output priority 0; ip daddr " + to.addr +
		" tcp dport 5432 drop; }; }")
}

// TestHAProxyReloaded ensures that the VIP stays while a new HAProxy process takes over and has not
// checked its servers yet.
func TestHAProxyReloaded(t *testing.T) {
	hosts, watch := startProxied(t)
	m1 := hosts[0]
	m1.checked = 5 * time.Second // HAProxy spreads its first checks over this time
	for range 2 {
		began, old := time.Now(), m1.haproxy
		m1.startHAProxy(hosts, "-sf", strconv.Itoa(old.cmd.Process.Pid))
		<-old.gone
		m1.eventually(
			"the new one has checked",
			func() bool { return strings.Contains(m1.haproxy.read(), "any2 is DOWN") },
		)
		m1.eventuallyWell()
		if always, _ := watch.had("m1", began); !always {
			t.Errorf("reload of HAProxy: %s", watch.story(began))
		}
	}
}

// TestNoRoute ensures that a host takes the VIP only if its own HAProxy has a route to the primary.
// An HAProxy that has just started has no such route, although it considers all servers up.
func TestNoRoute(t *testing.T) {
	hosts, watch := startProxied(t)
	m1, m2, m3 := hosts[0], hosts[1], hosts[2]
	m3.block(m1)
	m3.waitSays("0")
	m3.eventuallySick("no route to the primary")
	m3.haproxy.kill(syscall.SIGTERM)
	m3.startHAProxy(hosts)
	m2.haproxy.kill(syscall.SIGKILL)
	m1.haproxy.kill(syscall.SIGKILL)
	watch.waitFor("")
	m3.eventuallySick("no route to the primary")
	gone := time.Now()
	m3.eventually("a second without a route", func() bool { return time.Since(gone) > time.Second })
	if story := watch.story(gone); story != "-" {
		t.Errorf("taken without a route: %s", story)
	}
	began := time.Now()
	m3.heal()
	watch.waitFor("m3")
	t.Logf("route found: %s", watch.story(began))
	m3.eventuallyWell()
}

// TestVIPStaysThroughFailovers ensures that the VIP stays on a host that does not have the highest
// priority: while the primary moves, while there is none for long, and while the plugin restarts.
func TestVIPStaysThroughFailovers(t *testing.T) {
	t.Parallel()
	hosts, watch := startProxied(t)
	m1 := hosts[0]
	m1.keepalived.kill(syscall.SIGTERM)
	holder := watch.waitMoved(m1)
	holder.ageRank()
	began := time.Now()
	m1.startKeepalived()
	watch.stays(holder, began, "return of a host with a higher priority")

	primary, epoch := m1, uint64(1)
	for i, next := range []*host{holder, m1} {
		primary.stopPostgres()
		applyAll(hosts, epoch, nil)
		m1.waitSays("1")
		for i == 0 && time.Since(began) < 8*time.Second {
			watch.stays(holder, began, "a long time without a primary")
		}
		primary, epoch = next, epoch+1
		primary.startPostgres()
		applyAll(hosts, epoch, primary)
		m1.waitSays("2")
		watch.stays(holder, began, "failover to "+primary.name)
	}

	holder.startPostgres()
	holder.stopPlugin()
	watch.stays(holder, began, "end of the plugin beside a standby")
	holder.stopPostgres()
	holder.startPlugin()
	holder.apply(epoch, primary)
	watch.stays(holder, began, "start of the plugin")
	holder.stopPlugin() // PostgreSQL has stopped, so this is no restart
	watch.waitFor(watch.waitMoved(holder).name)
}

// TestHealedCut ensures that the host that served the clients keeps the VIP when two hosts with the
// VIP hear each other again. The other host has the higher priority.
func TestHealedCut(t *testing.T) {
	t.Parallel()
	hosts, watch := startProxied(t)
	m1 := hosts[0]
	m1.stopPostgres()
	hosts[2].startPostgres()
	m1.ageRank()
	applyAll(hosts, 2, hosts[2])
	for _, h := range hosts {
		h.eventuallyWell()
	}

	m1.plugin.Kill(t) // like a host that pauses, m1 notices nothing
	began := time.Now()
	m1.cut()
	holder := watch.waitMoved(m1)
	t.Logf("holder cut off: %s", watch.story(began))
	began = time.Now()
	m1.heal()
	watch.waitFor(holder.name)
	watch.stays(holder, began, "return of the old holder")

	m1.startPlugin()
	holder.ageRank()
	applyAll(hosts, 2, hosts[2])
	m1.waitSays("2")
	m1.cut()
	m1.eventually("the host that is cut off takes the VIP", m1.holds)
	m1.waitSays("0")
	watch.waitFor(holder.name)
	m1.heal()
	m1.waitSays("2")
	watch.stays(holder, began, "return of a host that was cut off")

	began = time.Now()
	holder.nft("table inet deaf { chain in { type filter hook input priority 0; iifname eth0 drop; }; }")
	hosts[2].stopPostgres()
	m1.startPostgres()
	for _, h := range hosts {
		if h != holder {
			h.apply(3, m1)
		}
	}
	watch.waitFor(watch.waitMoved(holder).name)
	t.Logf("holder hears nobody: %s", watch.story(began))
}

// TestCutOffHost ensures that the VIP leaves a host whose supervisor reaches no other host, even if
// HAProxy there has a route.
func TestCutOffHost(t *testing.T) {
	hosts, watch := startProxied(t)
	m1 := hosts[0]
	m1.cutOff = true
	m1.apply(1, m1)
	m1.waitSays("0")
	m1.eventually("the VIP is on another host", func() bool { return watch.now() == "m2" || watch.now() == "m3" })
	m1.cutOff = false
	m1.apply(1, m1)
	m1.waitSays("2")
}
