// SPDX-License-Identifier: Apache-2.0

package events

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// store is a DCS that two members share.
type store struct {
	mu      sync.Mutex
	records map[string][]byte
	away    bool
	writes  int
}

func (s *store) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// connection is a member's connection to the store.
type connection struct {
	*store
	member string
}

var errAway = errors.New("the DCS does not answer")

func (c connection) WriteEvents(_ context.Context, record []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.away {
		return errAway
	}
	c.records[c.member] = record
	c.writes++
	return nil
}

func (c connection) ReadEvents(context.Context) (map[string][]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.away {
		return nil, errAway
	}
	return maps.Clone(c.records), nil
}

// TestRecorder ensures that a member publishes its events only when an election is over, that the
// other members know them when its host is gone, and that nothing is lost while the DCS is away or
// empty.
func TestRecorder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := &store{records: map[string][]byte{}, away: true}
		path := filepath.Join(t.TempDir(), "events.json")
		start := func(member, path, token string) (*Recorder, func()) {
			r := New(path, token, slog.New(slog.DiscardHandler))
			r.Connect(connection{shared, member})
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() { r.Run(ctx) })
			return r, func() { cancel(); running.Wait() }
		}
		n2, end := start("n2", path, "boot 1")
		s := standby()
		n2.OnTick(s)
		electing := standby()
		electing.LeaderSuspected = true
		n2.OnTick(electing)
		shared.change(func() { shared.away = false })
		<-time.After(10 * time.Second)
		shared.change(func() {
			if shared.writes > 0 {
				t.Error("the member published its events during an election")
			}
		})
		end()

		n2, end = start("n2", path, "boot 2")
		defer func() { end() }()
		after := standby()
		replaced(after)
		after.View.Leader.Value.Holder = "n3"
		n2.OnTick(after)
		n1, endOther := start("n1", filepath.Join(t.TempDir(), "events.json"), "boot")
		defer endOther()
		knows := func(want ...Kind) {
			t.Helper()
			<-time.After(10 * time.Second)
			n1.RecordsChanged()
			synctest.Wait()
			var got []Kind
			for _, e := range OfEpochs(n1.Records(), 8, 8) {
				got = append(got, e.Kind)
			}
			if !slices.Equal(got, want) {
				t.Errorf("n1 knows %s, want %s", got, want)
			}
		}
		knows(LeaderSilent, LeaderSuspected, CameBack)
		shared.change(func() { clear(shared.records) })
		n2.RecordsChanged()
		knows(LeaderSilent, LeaderSuspected, CameBack)

		other := standby()
		replaced(other)
		other.View.Identity.Value = cluster.Identity{SystemID: 1}
		n2.OnTick(other)
		other = standby()
		replaced(other)
		other.View.Identity.Value = cluster.Identity{SystemID: 2}
		n2.OnTick(other)
		knows()
	})
}
