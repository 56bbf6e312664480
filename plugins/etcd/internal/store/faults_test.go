// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/plugins/etcd/internal/etcdtest"
	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
)

// counter increments the value of a key by compare-and-swap. It counts the reported outcomes.
type counter struct {
	store            *Store
	applied, unknown int
	conflicts        int
}

// add reads the value and commits the next one. If the store is unavailable, the caller tries
// again.
func (c *counter) add(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	p, err := c.store.Read(ctx, "/counter")
	if err != nil {
		return err
	}
	value, rev := 0, int64(0)
	if len(p.Keys) == 1 {
		if value, err = strconv.Atoi(string(p.Keys[0].Value)); err != nil {
			return err
		}
		rev = p.Keys[0].Revision
	}
	r, err := c.store.Commit(ctx, []Compare{{"/counter", rev}}, put("/counter", strconv.Itoa(value+1)))
	switch {
	case errors.Is(err, ErrUnknown):
		c.unknown++
	case err != nil:
		return err
	case r.Applied:
		c.applied++
	default:
		c.conflicts++
	}
	return nil
}

// TestCommitsSurviveTheDeathOfTheEtcdLeader kills the etcd leader and starts it again while two
// counters are working. Every commit that was reported as applied must be in the value exactly
// once. A commit with an unknown outcome may be there at most once.
func TestCommitsSurviveTheDeathOfTheEtcdLeader(t *testing.T) {
	c := etcdtest.Start(t, 3, nil)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	counters := []*counter{
		{store: open(t, Config{Endpoints: c.Endpoints})},
		{store: open(t, Config{Endpoints: c.Endpoints})},
	}
	done := make(chan struct{})
	for _, n := range counters {
		go func() {
			for ctx.Err() == nil {
				_ = n.add(ctx) // the store may be unavailable during the election
			}
			done <- struct{}{}
		}()
	}
	reader := open(t, Config{Endpoints: c.Endpoints})
	grow := func(by int) {
		t.Helper()
		from := count(t, reader)
		plugintest.Eventually(t, "counter grows", func() bool { return count(t, reader) >= from+by })
	}
	for range 2 {
		grow(50)
		leader := c.FindLeader(t)
		c.KillMember(leader)
		grow(50)
		c.StartMember(t, leader)
	}
	grow(50)
	cancel()
	<-done
	<-done
	applied := counters[0].applied + counters[1].applied
	unknown := counters[0].unknown + counters[1].unknown
	conflicts := counters[0].conflicts + counters[1].conflicts
	got := count(t, reader)
	t.Logf("counted %d: %d applied, %d unknown, %d conflicts", got, applied, unknown, conflicts)
	if got < applied || got > applied+unknown {
		t.Errorf("counted %d, but %d were applied and %d are unknown", got, applied, unknown)
	}
	if conflicts == 0 {
		t.Error("the counters never met: the test shows nothing")
	}
}

// Ensure that a commit which a member has forwarded to a lost leader ends with the election, and
// that the next commit works.
func TestCommitEndsWithTheElection(t *testing.T) {
	c := etcdtest.Start(t, 3, nil)
	for range 5 { // on a busy machine, the election can be over before the commit is sent
		leader := c.FindLeader(t)
		s := open(t, Config{Endpoints: []string{c.Endpoints[(leader+1)%3]}, RequestTimeout: time.Minute})
		write := func() error {
			_, err := s.Commit(t.Context(), nil, []Write{{Key: "/k", Value: []byte("v")}})
			return err
		}
		if err := write(); err != nil {
			t.Fatal(err)
		}
		c.FreezeMember(t, leader)
		first := write()
		if first != nil && (!errors.Is(first, ErrUnknown) || !errors.Is(first, errNewLeader)) {
			t.Fatal(first)
		}
		plugintest.Eventually(t, "the new leader commits", func() bool { return write() == nil })
		if first != nil {
			return
		}
		c.ThawMember(t, leader)
		c.WaitUntilReady(t)
	}
	t.Error("no commit went to the lost leader")
}

func count(t *testing.T, s *Store) int {
	t.Helper()
	p, err := s.Read(t.Context(), "/counter")
	if err != nil || len(p.Keys) == 0 {
		return 0
	}
	n, err := strconv.Atoi(string(p.Keys[0].Value))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// patient is longer than a request needs on a busy machine. It is shorter than silence, which is
// how long a request would wait for a silent endpoint.
const patient, silence = 9 * time.Second, 10 * time.Second

// TestFrozenEndpoint freezes an etcd member. Its connections stay open, so the store can notice the
// fault only by the missing answers.
func TestFrozenEndpoint(t *testing.T) {
	c := etcdtest.Start(t, 3, nil)
	frozen := (c.FindLeader(t) + 1) % 3
	s := open(t, Config{Endpoints: append([]string{c.Endpoints[frozen]}, c.Endpoints...), RequestTimeout: silence})
	mustPut(t, s, "/k", "before")
	c.FreezeMember(t, frozen)
	defer c.ThawMember(t, frozen)
	within(t, patient, "first read", func() {
		if _, err := s.Read(t.Context(), "/"); err != nil {
			t.Error(err)
		}
	})
	for range 3 {
		within(t, patient, "commit", func() { mustPut(t, s, "/k", "while frozen") })
	}
	within(t, patient, "health", func() {
		healthy, line := s.Health(t.Context())
		t.Log(line)
		if !healthy {
			t.Error(line)
		}
	})
}

// TestCommitToAnEndpointThatFroze freezes an endpoint that has just answered, so the commit goes
// there. The commit must end in time with an unknown outcome, and the next commit must go to
// another endpoint. The store ends a commit only 50 ms before the caller's deadline, so on a busy
// machine some of the attempts may be late.
func TestCommitToAnEndpointThatFroze(t *testing.T) {
	c := etcdtest.Start(t, 3, nil)
	for range 5 {
		if commitToFrozen(t, c) {
			return
		}
	}
	t.Error("the verdict came after the caller's deadline every time")
}

// commitToFrozen reports whether the verdict about the commit came before the caller's deadline.
func commitToFrozen(t *testing.T, c *etcdtest.Cluster) (inTime bool) {
	t.Helper()
	frozen := (c.FindLeader(t) + 1) % 3
	endpoints := []string{c.Endpoints[frozen], c.Endpoints[(frozen+1)%3], c.Endpoints[(frozen+2)%3]}
	s := open(t, Config{Endpoints: endpoints, RequestTimeout: silence})
	mustPut(t, s, "/k", "before")
	c.FreezeMember(t, frozen)
	defer c.ThawMember(t, frozen)
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	if _, err := s.Commit(ctx, nil, put("/k", "lost?")); !errors.Is(err, ErrUnknown) {
		t.Errorf("got %v", err)
	}
	inTime = ctx.Err() == nil
	within(t, patient, "next commit", func() { mustPut(t, s, "/k", "after") })
	return inTime
}

func TestQuorumLostAndBack(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, nil)
	s := open(t, Config{Endpoints: c.Endpoints})
	rev := mustPut(t, s, "/k", "before")
	c.KillMember(0)
	c.KillMember(1)
	for range 3 {
		within(t, patient, "commit without quorum", func() {
			r, err := s.Commit(t.Context(), []Compare{{"/k", rev}}, put("/k", "without"))
			if err == nil {
				t.Errorf("commit without quorum: %+v", r)
			}
		})
	}
	within(t, patient, "read without quorum", func() {
		if p, err := s.Read(t.Context(), "/k"); !errors.Is(err, ErrUnavailable) {
			t.Errorf("read without quorum: %+v, %v", p, err)
		}
	})
	if healthy, line := s.Health(t.Context()); healthy {
		t.Errorf("healthy without quorum: %s", line)
	}
	c.StartMember(t, 0)
	plugintest.Eventually(t, "commits work again", func() bool {
		_, err := s.Commit(t.Context(), nil, put("/back", "again"))
		return err == nil
	})
}
