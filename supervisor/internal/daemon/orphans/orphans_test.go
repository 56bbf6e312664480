// SPDX-License-Identifier: Apache-2.0

package orphans

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

const now = cluster.Instant(100 * cluster.Second)

func ago(ms int) cluster.Instant { return now.Add(-cluster.Span(ms) * cluster.Millisecond) }

// leaderSnapshot returns the snapshot of the leader a, whose standbys b and c have answered so many
// milliseconds ago.
func leaderSnapshot(b, c int) *status.Snapshot {
	v := &cluster.View{}
	for _, name := range []string{"a", "b", "c"} {
		v.Members = append(v.Members, cluster.Versioned[cluster.Member]{Value: cluster.Member{Name: name}})
	}
	v.Cohort.Value = cluster.Cohort{Members: []string{"a", "b", "c"}, K: 1}
	return &status.Snapshot{
		Name: "a", At: now, TTL: 3 * cluster.Second, View: v, DCSSeen: ago(1000), Hold: core.Hold{Epoch: 1, Deadline: now.Add(cluster.Second)},
		Postgres: &core.Postgres{Status: cluster.StatusRunning, Role: cluster.RolePrimary},
		Heard:    []core.Heard{{Name: "b", Answered: ago(b)}, {Name: "c", Answered: ago(c)}},
	}
}

func TestSilentMembers(t *testing.T) {
	for name, c := range map[string]struct {
		b, c   int
		change func(*status.Snapshot)
		want   []string
	}{
		"all answer":              {200, 200, nil, nil},
		"one is silent":           {200, 400, nil, []string{"c"}},
		"the network is down":     {900, 900, nil, nil},
		"only the DCS answers":    {900, 900, func(s *status.Snapshot) { s.DCSSeen = now }, []string{"b", "c"}},
		"the former leader":       {200, 0, func(s *status.Snapshot) { s.Heard[1] = core.Heard{Name: "c", At: ago(1100)} }, []string{"c"}},
		"it has never answered":   {200, 0, func(s *status.Snapshot) { s.Heard = s.Heard[:1] }, nil},
		"the DCS is down":         {200, 200, func(s *status.Snapshot) { s.DCSSeen, s.Stale = ago(3000), []string{"b", "c"} }, nil},
		"no heartbeats are sent":  {200, 9000, func(s *status.Snapshot) { s.View.Cohort.Value = cluster.Cohort{} }, nil},
		"a standby, by a record":  {9000, 200, func(s *status.Snapshot) { s.Hold, s.Stale = core.Hold{}, []string{"a", "c"} }, []string{"c"}},
		"PostgreSQL does not run": {200, 400, func(s *status.Snapshot) { s.Postgres.Status = cluster.StatusCrashed }, nil},
	} {
		s := leaderSnapshot(c.b, c.c)
		if c.change != nil {
			c.change(s)
		}
		var got []string
		for _, m := range silentMembers(s) {
			got = append(got, m.Name)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// memberAt returns a member whose supervisor and PostgreSQL have the same address.
func memberAt(at netip.AddrPort) cluster.Member {
	return cluster.Member{Name: "c", API: at.String(), Host: at.Addr().String(), Port: at.Port()}
}

// silentPort returns an address that answers no attempt to connect, because its queue is full.
func silentPort(t *testing.T) netip.AddrPort {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	check(err)
	t.Cleanup(func() { _ = syscall.Close(fd) })
	check(syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	check(syscall.Listen(fd, 0))
	bound, err := syscall.Getsockname(fd)
	check(err)
	at := "127.0.0.1:" + strconv.Itoa(bound.(*syscall.SockaddrInet4).Port)
	filler, err := net.Dial("tcp", at)
	check(err)
	t.Cleanup(func() { filler.Close() })
	return netip.MustParseAddrPort(at)
}

// postgres leaves one session at the first call.
type postgres struct {
	calls chan []netip.Addr
	left  int
}

func (p *postgres) EndSessions(_ context.Context, clients []netip.Addr) (ended, left int, err error) {
	p.calls <- clients
	left, p.left = p.left, 0
	return 1, left, nil
}

// Ensure the sessions of a lost host are ended until none is left.
func TestLostHost(t *testing.T) {
	at := silentPort(t)
	pg := &postgres{calls: make(chan []netip.Addr), left: 1}
	sweeper := New(pg, slog.New(slog.DiscardHandler))
	go sweeper.Run(t.Context())
	s := leaderSnapshot(200, 400)
	s.View.Members[2].Value = memberAt(at)
	sweeper.OnTick(s)
	for range 2 {
		if got := <-pg.calls; !slices.Equal(got, []netip.Addr{at.Addr()}) {
			t.Errorf("clients %v, want %v", got, at.Addr())
		}
	}
}

// Ensure a host lives if one of its ports accepts or refuses a connection.
func TestLivingHost(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m := memberAt(silentPort(t))
	m.API = l.Addr().String()
	if !hostAnswers(t.Context(), portsOf(t.Context(), m)) {
		t.Error("a host that accepts connections counts as lost")
	}
	l.Close()
	if !hostAnswers(t.Context(), portsOf(t.Context(), m)) {
		t.Error("a host that refuses connections counts as lost")
	}
}
