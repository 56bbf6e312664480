// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// holders records every two milliseconds which hosts have the VIP.
type holders struct {
	t     testing.TB
	hosts []*host
	links []int
	quit  chan struct{}
	ended sync.WaitGroup
	// buffer receives the answers of the kernel. A new one for each sample costs much CPU time.
	buffer [1 << 16]byte

	mu      sync.Mutex
	changes []change
	slowest time.Duration
}

// change is a sample that differs from the one before.
type change struct {
	at time.Time
	on []string
}

// watchHolders records until the test ends.
func watchHolders(t testing.TB, hosts []*host) *holders {
	t.Helper()
	w := &holders{t: t, hosts: hosts, quit: make(chan struct{})}
	for _, h := range hosts {
		err := h.inside(func() error {
			fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
			w.links = append(w.links, fd)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	w.ended.Add(1)
	go w.run()
	t.Cleanup(func() {
		close(w.quit)
		w.ended.Wait()
		for _, fd := range w.links {
			unix.Close(fd)
		}
		t.Logf("the slowest of the samples came after %s", w.slowest)
	})
	return w
}

func (w *holders) run() {
	defer w.ended.Done()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for last := time.Now(); ; {
		on := w.sample()
		if len(on) > 1 {
			// The VIP may have moved between the looks at two hosts. Both had it at the same time
			// only if they still have it.
			again := w.sample()
			on = slices.DeleteFunc(on, func(name string) bool { return !slices.Contains(again, name) })
		}
		w.note(on, time.Since(last))
		last = time.Now()
		select {
		case <-tick.C:
		case <-w.quit:
			return
		}
	}
}

// sample looks at one host after the other, and returns those that have the VIP.
func (w *holders) sample() (on []string) {
	for i, fd := range w.links {
		held, err := hasVIP(fd, w.buffer[:])
		if err != nil {
			w.t.Errorf("addresses of %s: %v", w.hosts[i].name, err)
		}
		if held {
			on = append(on, w.hosts[i].name)
		}
	}
	return on
}

func (w *holders) note(on []string, took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.slowest = max(w.slowest, took)
	if len(w.changes) == 0 || !slices.Equal(w.changes[len(w.changes)-1].on, on) {
		w.changes = append(w.changes, change{time.Now(), on})
	}
}

// now returns the hosts that have the VIP now.
func (w *holders) now() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.changes) == 0 {
		return ""
	}
	return strings.Join(w.changes[len(w.changes)-1].on, "+")
}

// since returns the hosts that have had the VIP since a time, in order, beginning with the holder
// at that time. "-" stands for no host.
func (w *holders) since(t time.Time) (seen []string, at []time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, c := range w.changes {
		if i+1 < len(w.changes) && w.changes[i+1].at.Before(t) {
			continue
		}
		on := strings.Join(c.on, "+")
		if on == "" {
			on = "-"
		}
		seen, at = append(seen, on), append(at, c.at.Sub(t))
	}
	return seen, at
}

// had reports whether a host has had the VIP all the time since t, and whether it has had it at
// all. On a busy machine, another host may miss Keepalived's messages and have the VIP for a
// moment, too.
func (w *holders) had(host string, t time.Time) (always, ever bool) {
	seen, _ := w.since(t)
	always = true
	for _, on := range seen {
		holds := strings.Contains(on, host)
		always, ever = always && holds, ever || holds
	}
	return always, ever
}

// story returns the result of since as one line.
func (w *holders) story(t time.Time) string {
	seen, at := w.since(t)
	var b strings.Builder
	for i := range seen {
		if i > 0 {
			fmt.Fprintf(&b, " [%s] ", at[i].Round(time.Millisecond))
		}
		b.WriteString(seen[i])
	}
	return b.String()
}

// hasVIP reports whether a network namespace has the VIP. It uses a netlink socket in this
// namespace.
func hasVIP(fd int, buffer []byte) (bool, error) {
	request := make([]byte, unix.SizeofNlMsghdr+unix.SizeofIfAddrmsg)
	binary.NativeEndian.PutUint32(request, uint32(len(request)))
	binary.NativeEndian.PutUint16(request[4:], unix.RTM_GETADDR)
	binary.NativeEndian.PutUint16(request[6:], unix.NLM_F_REQUEST|unix.NLM_F_DUMP)
	request[unix.SizeofNlMsghdr] = unix.AF_INET
	if err := unix.Sendto(fd, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return false, err
	}
	vip := netip.MustParseAddr(vipAddr)
	held := false
	for {
		n, _, err := unix.Recvfrom(fd, buffer, 0)
		if err != nil {
			return false, err
		}
		messages, err := syscall.ParseNetlinkMessage(buffer[:n])
		if err != nil {
			return false, err
		}
		for _, m := range messages {
			if m.Header.Type == unix.NLMSG_DONE {
				return held, nil
			}
			attrs, err := syscall.ParseNetlinkRouteAttr(&m)
			if err != nil {
				return false, err
			}
			for _, a := range attrs {
				addr, _ := netip.AddrFromSlice(a.Value)
				held = held || a.Attr.Type == unix.IFA_LOCAL && addr == vip
			}
		}
	}
}
