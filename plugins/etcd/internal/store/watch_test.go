// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/pgvigil/pgvigil/plugins/etcd/internal/etcdtest"
	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
)

// follow runs a watch until the test ends, and returns a channel with its steps.
func follow(t *testing.T, s *Store, w *Watch) (steps chan Step, ended chan error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	steps, ended = make(chan Step, 1000), make(chan error, 1)
	go func() {
		ended <- s.FollowWatch(ctx, w, func(step Step) error { steps <- step; return nil })
	}()
	t.Cleanup(cancel)
	return steps, ended
}

// next returns the next step with events.
func next(t *testing.T, steps chan Step) Step {
	t.Helper()
	limit := time.After(plugintest.Patience)
	for {
		select {
		case step := <-steps:
			if len(step.Events) > 0 {
				return step
			}
		case <-limit:
			t.Fatal("no event")
		}
	}
}

// awaitValue returns when the watch has delivered this value of a key.
func awaitValue(t *testing.T, steps chan Step, value string) {
	t.Helper()
	hasValue := func(e Event) bool { return string(e.Value) == value }
	for !slices.ContainsFunc(next(t, steps).Events, hasValue) {
	}
}

// putUntilApplied writes /w/k, and writes it again while the outcome is unknown. This happens if
// the endpoint that got the request is frozen.
func putUntilApplied(t *testing.T, s *Store, value string) {
	t.Helper()
	plugintest.Eventually(t, "write of "+value, func() bool {
		r, err := s.Commit(t.Context(), nil, put("/w/k", value))
		return err == nil && r.Applied
	})
}

func putAndAwait(t *testing.T, s *Store, steps chan Step, value string) {
	t.Helper()
	putUntilApplied(t, s, value)
	awaitValue(t, steps, value)
}

func TestWatchBeginsWithAnEmptyStep(t *testing.T) {
	s := open(t, Config{Endpoints: etcdtest.Start(t, 1, nil).Endpoints})
	rev := mustPut(t, s, "/w/k", "before")
	steps, _ := follow(t, s, NewWatch("/w/", 0))
	if d := cmp.Diff(Step{Revision: rev}, <-steps); d != "" {
		t.Error(d)
	}
	mustPut(t, s, "/other", "not watched")
	put := mustPut(t, s, "/w/k", "new")
	want := Step{put, []Event{{KeyValue: KeyValue{"/w/k", []byte("new"), put}}}}
	if d := cmp.Diff(want, next(t, steps)); d != "" {
		t.Error(d)
	}
	gone, err := s.Commit(t.Context(), nil, []Write{{Key: "/w/k", Delete: true}})
	if err != nil {
		t.Fatal(err)
	}
	want = Step{gone.Revision, []Event{{KeyValue{"/w/k", nil, gone.Revision}, true}}}
	if d := cmp.Diff(want, next(t, steps)); d != "" {
		t.Error(d)
	}
}

// TestWatchHasNoGaps kills the endpoint of the watch, and later freezes the other one. In the
// meantime a client keeps writing to the etcd leader. The watch must deliver every write.
func TestWatchHasNoGaps(t *testing.T) {
	c := etcdtest.Start(t, 3, nil)
	leader := c.FindLeader(t)
	first, second := (leader+1)%3, (leader+2)%3
	watcher := open(t, Config{Endpoints: []string{c.Endpoints[first], c.Endpoints[second]}})
	writer := open(t, Config{Endpoints: []string{c.Endpoints[leader]}})
	steps, _ := follow(t, watcher, NewWatch("/w/", mustPut(t, writer, "/w/k", "0")))
	written := 0
	write := func(n int) {
		for range n {
			written++
			value := fmt.Sprint(written)
			plugintest.Eventually(t, "write", func() bool {
				r, err := writer.Commit(t.Context(), nil, put("/w/"+value, value))
				return err == nil && r.Applied
			})
		}
	}
	seen := 0
	expect := func() {
		t.Helper()
		for seen < written {
			for _, ev := range next(t, steps).Events {
				switch string(ev.Value) {
				case fmt.Sprint(seen + 1):
					seen++
				case fmt.Sprint(seen): // a write with an unknown outcome was repeated
				default:
					t.Fatalf("event %s after %d", ev.Value, seen)
				}
			}
		}
	}
	write(20)
	expect()
	c.KillMember(first)
	write(20)
	within(t, patient, "moving from a killed endpoint", expect)
	c.StartMember(t, first)
	c.WaitUntilReady(t)
	c.FreezeMember(t, second)
	defer c.ThawMember(t, second)
	within(t, patient, "moving from a frozen endpoint", func() { write(20); expect() })
}

// Ensure a watch returns to the preferred endpoint when that endpoint works again. Then the loss of
// the other endpoint does not affect the watch.
func TestWatchReturns(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, nil)
	leader := c.FindLeader(t)
	own, other := (leader+1)%3, (leader+2)%3
	s := open(t, Config{Endpoints: []string{c.Endpoints[own], c.Endpoints[other], c.Endpoints[leader]}})
	mustPut(t, s, "/w/k", "0")
	steps, _ := follow(t, s, NewWatch("/w/", 0))
	<-steps
	c.FreezeMember(t, own)
	if _, err := s.Read(t.Context(), "/w/"); err != nil { // this read goes to another endpoint
		t.Fatal(err)
	}
	putAndAwait(t, s, steps, "driven away")
	c.ThawMember(t, own)
	deadline := time.Now().Add(plugintest.Patience)
	for own := s.endpoints[0]; own.suspect.Load(); {
		if time.Now().After(deadline) {
			t.Fatal("the preferred endpoint stays suspect")
		}
		putAndAwait(t, s, steps, "busy")
	}
	putAndAwait(t, s, steps, "it is seen to be back with this one")
	c.FreezeMember(t, other)
	defer c.ThawMember(t, other)
	value := "other lost"
	putUntilApplied(t, s, value)
	began := time.Now()
	awaitValue(t, steps, value)
	if took := time.Since(began); took > giveUpAfter/2 {
		t.Errorf("the event took %s", took)
	}
}

func TestWatchOfCompactedHistory(t *testing.T) {
	c := etcdtest.Start(t, 1, nil)
	s := open(t, Config{Endpoints: c.Endpoints})
	first := mustPut(t, s, "/w/k", "1")
	last := mustPut(t, s, "/w/k", "2")
	if _, err := c.NewClient(t, 0, "", "").Compact(t.Context(), last); err != nil {
		t.Fatal(err)
	}
	_, ended := follow(t, s, NewWatch("/w/", first))
	if err := <-ended; !errors.Is(err, ErrCompacted) {
		t.Errorf("got %v", err)
	}
	steps, _ := follow(t, s, NewWatch("/w/", last))
	if got := next(t, steps).Revision; got != last {
		t.Errorf("first event of revision %d, expected %d", got, last)
	}
}

// TestWatchOfTheFuture starts a watch at a revision that does not exist yet.
func TestWatchOfTheFuture(t *testing.T) {
	s := open(t, Config{Endpoints: etcdtest.Start(t, 1, nil).Endpoints})
	now := mustPut(t, s, "/w/k", "now")
	steps, _ := follow(t, s, NewWatch("/w/", now+2))
	if first := <-steps; len(first.Events) != 0 || first.Revision != now+1 {
		t.Errorf("first step is %+v", first)
	}
	mustPut(t, s, "/w/k", "too early")
	want := mustPut(t, s, "/w/k", "there")
	if got := next(t, steps).Revision; got != want {
		t.Errorf("got %d, expected %d", got, want)
	}
}
