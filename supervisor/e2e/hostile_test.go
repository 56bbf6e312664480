// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// TestHostile brings clusters into unusual states (hostileStates) and then adds an ordinary
// disturbance (disturbances). In every case, clients must be able to write again without help from
// an operator. No acknowledged write may be lost, and no intact data directory may be replaced. The
// result of `pgvigil list --check` must agree with what clients see.
//
// By default, each state is tested with one disturbance on one of the clusters.
// PGVIGIL_HOSTILE=each tests every state on every cluster, and every disturbance with every state
// on one of the clusters. PGVIGIL_HOSTILE=all tests every state with every disturbance on every
// cluster, which takes hours (make hostile). PGVIGIL_HOSTILE=3/8 tests an eighth of the states on
// one cluster: those whose number has the remainder 3.
func TestHostile(t *testing.T) {
	everyVersion(t, func(t *testing.T, pgBin string) {
		for i, durability := range []string{"quorum", "async"} {
			lane := i
			if pgBin != newest(t) {
				lane += 2
			}
			t.Run(durability, func(t *testing.T) {
				t.Parallel()
				playHostile(t, lab.Options{PGBin: pgBin, Durability: durability}, lane)
			})
		}
	})
}

// hostileLanes is the number of clusters: one for each of two PostgreSQL versions and two
// durabilities.
const hostileLanes = 4

// chosen reports whether a cluster is tested with a state and a disturbance. All arguments are
// numbers in the order of their lists.
func chosen(lane, state, disturbance int) bool {
	scope := os.Getenv("PGVIGIL_HOSTILE")
	var part, parts int
	switch n, _ := fmt.Sscanf(scope, "%d/%d", &part, &parts); {
	case scope == "all":
		return true
	case n == 2 && (state%parts != part || lane != part%hostileLanes):
		return false
	case scope == "" && state%hostileLanes != lane:
		return false
	}
	first := state/hostileLanes + state
	chosen := []int{first + lane}
	// The clusters share the disturbances that are left over: one half of the clusters tests them
	// with the even states, the other half with the odd ones.
	for left := hostileLanes; scope == "each" && left < len(disturbances()); left++ {
		if lane == (left+2*state)%hostileLanes {
			chosen = append(chosen, first+left)
		}
	}
	return slices.ContainsFunc(chosen, func(n int) bool { return n%len(disturbances()) == disturbance })
}

// playHostile tests the states one after the other. It uses the same cluster until a test fails.
func playHostile(t *testing.T, options lab.Options, lane int) {
	var c *lab.Cluster
	for i, state := range hostileStates() {
		for j, d := range disturbances() {
			if !chosen(lane, i, j) {
				continue
			}
			fit := t.Run(state.name+", then "+d.name, func(t *testing.T) {
				if c == nil {
					c = startHostile(t, options)
				}
				t.Cleanup(func() {
					if t.Failed() {
						keepLogs(t, c)
					}
				})
				survives(t, c, state, d)
			})
			if !fit && c != nil {
				if err := c.Close(); err != nil {
					t.Error(err)
				}
				c = nil
			}
		}
	}
	if c != nil {
		finish(t, c)
	}
}

// startHostile starts a cluster that is used for several tests. The cluster has a second superuser,
// keeper, who can undo changes to the first one.
func startHostile(t *testing.T, options lab.Options) *lab.Cluster {
	t.Helper()
	options.Bin, options.Netns, options.TTL = binaries(), true, ttl
	options.Parameters = hostileParameters()
	options.SegmentMB = 2 // /tmp may be in memory, and the clusters keep a segment for each promotion
	c, err := lab.New(options)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	if err := c.BringUp(ctx); err != nil {
		finish(t, c)
		t.Fatal(err)
	}
	s := &story{T: t, Cluster: c}
	command(s, s.leader(), "create role "+keeper+" superuser login password '"+c.Password()+"'")
	(&hostile{story: s}).archive("true")
	return c
}

// hostileParameters returns the PostgreSQL settings without which some states would do nothing.
func hostileParameters() map[string]string {
	return map[string]string{"archive_mode": "on", "max_prepared_transactions": "5", "wal_level": "logical"}
}

const keeper = "keeper"

// hostile is a story in which the cluster is in an unusual state before the fault.
type hostile struct {
	*story
	// undo contains the functions that undo the state. They are called in reverse order.
	undo []func()
}

// survives tests one state with one disturbance.
func survives(t *testing.T, c *lab.Cluster, state hostileState, d disturbance) {
	h := &hostile{story: begin(t, c)}
	data := h.identities()
	watch := h.watchCheck()
	state.enter(h)
	h.moreAcks(20)

	h.mark = boottime.Now()
	mend := d.play(h)
	h.moreAcks(50) // no operator has helped yet
	t.Logf("clients write again after %s at most", h.book.LongestGap(h.mark).Round(time.Millisecond))
	mend()
	h.answer()
	for i := len(h.undo) - 1; i >= 0; i-- {
		h.undo[i]()
	}
	h.healthy()
	h.moreAcks(50)
	for _, lie := range watch.stop() {
		t.Error(lie)
	}
	h.end()
	for name, now := range h.identities() {
		if now != data[name] {
			t.Errorf("the intact data directory of %s was replaced", name)
		}
	}
}

// answer waits until every supervisor answers. A supervisor that has just started does not handle
// signals yet.
func (h *hostile) answer() {
	h.Helper()
	for _, n := range h.Nodes {
		h.eventually("the supervisor of "+n.Name+" answers", func() bool {
			_, err := n.Status(h.Context())
			return err == nil
		})
	}
}

// identities returns a text for each node that changes when the data directory is replaced by a
// copy.
func (h *hostile) identities() map[string]string {
	h.Helper()
	all := map[string]string{}
	for _, n := range h.Nodes {
		var st unix.Statx_t
		path := filepath.Join(n.DataDir(), "PG_VERSION")
		h.do(unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &st))
		all[n.Name] = fmt.Sprintf("%d %d.%09d", st.Ino, st.Btime.Sec, st.Btime.Nsec)
	}
	return all
}

// later registers a function that undoes a part of the state.
func (h *hostile) later(undo func()) { h.undo = append(h.undo, undo) }

// run runs statements on a node as the second superuser.
func (h *hostile) run(n *lab.Node, statements ...string) {
	h.Helper()
	conn := h.session(n)
	defer conn.Close(h.Context())
	for _, sql := range statements {
		if _, err := conn.Exec(h.Context(), sql); err != nil {
			h.Fatalf("%s: %v", sql, err)
		}
	}
}

// session connects to a node as the second superuser. The caller must close the connection.
func (h *hostile) session(n *lab.Node) *pgx.Conn {
	h.Helper()
	conn, err := n.ConnectAs(h.Context(), keeper)
	h.do(err)
	return conn
}

// hold runs statements in a session that stays open until the state is undone or PostgreSQL ends.
func (h *hostile) hold(n *lab.Node, statements ...string) {
	h.Helper()
	conn := h.session(n)
	h.later(func() { _ = conn.Close(context.WithoutCancel(h.Context())) })
	for _, sql := range statements {
		if _, err := conn.Exec(h.Context(), sql); err != nil {
			h.Fatalf("%s: %v", sql, err)
		}
	}
}

// background starts a statement that does not end by itself, and returns when the statement runs.
func (h *hostile) background(n *lab.Node, sql string) {
	h.Helper()
	conn, watch := h.session(n), h.session(n) // open both sessions first, because the statement may block new ones
	defer watch.Close(h.Context())
	ctx, cancel := context.WithCancel(context.WithoutCancel(h.Context()))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = conn.Exec(ctx, sql)
		_ = conn.Close(ctx)
	}()
	h.later(func() { cancel(); <-ended })
	h.eventually("the statement runs", func() bool {
		var running bool
		err := watch.QueryRow(h.Context(), "select state = 'active' from pg_stat_get_activity($1)",
			conn.PgConn().PID()).
			Scan(&running)
		return err == nil && running
	})
}
