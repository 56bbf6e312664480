// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// reading returns a member that only reads.
func reading(t *testing.T) *node {
	t.Helper()
	n := newNode(t, "a", dcstest.New())
	n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 1})
	n.start()
	n.beat(1)
	return n
}

// beat waits until the view shows a member record of b with the wanted counter. It returns how long
// that took.
func (n *node) beat(want uint64) time.Duration {
	n.t.Helper()
	began := time.Now()
	await(n.t, "beat in the picture", 10*time.Second, func() bool {
		v := n.view()
		return v != nil && v.Member("b").Value.Beat == want
	})
	return time.Since(began)
}

func (n *node) reads() int {
	reads, _ := n.dcs.Counts()
	return reads
}

func (n *node) watches() int {
	_, watches := n.dcs.Counts()
	return watches
}

// Ensure the watch brings changes into the view at once, including removed keys, without another
// read.
func TestWatchFeedsPicture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		reads := n.reads()
		rev := n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
		if took := n.beat(2); took > 10*time.Millisecond || n.reads() != reads {
			t.Errorf("took %s and %d reads", took, n.reads()-reads)
		}
		if v := n.view(); v.Revision != rev || v.Member("b").Rev != rev || v.SeenAt > n.Clock() {
			t.Errorf("revision %d, want %d; seen at %d", v.Revision, rev, v.SeenAt)
		}
		n.dcs.Put(cluster.KeyMember("b"), nil)
		await(t, "removal", 10*time.Millisecond, func() bool { return !n.view().Member("b").Exists() })
		n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 3})
		n.beat(3)
		if len(n.view().Members) != 1 || n.reads() != reads {
			t.Errorf("members %v, %d reads", n.view().Members, n.reads()-reads)
		}
	})
}

// Ensure a view does not change after it was published.
func TestViewsAreImmutable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		old := n.view()
		n.dcs.Put(cluster.KeyMember("a"), cluster.Member{})
		n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
		n.beat(2)
		if len(old.Members) != 1 || old.Member("b").Value.Beat != 1 {
			t.Errorf("an old view now shows %v", old.Members)
		}
	})
}

// Ensure the result of a read does not replace a newer view that the watch has produced. Ensure the
// read still proves that the DCS answers.
func TestOlderReadAfterNewerChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		gate := make(chan struct{})
		n.dcs.Set(func(r *dcstest.Register) { r.Gate = gate })
		n.RequestRead()
		pass(10 * time.Millisecond) // the read has taken its data, and its answer is delayed
		rev := n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
		n.beat(2)
		seen := n.view().SeenAt
		pass(100 * time.Millisecond)
		n.dcs.Set(func(r *dcstest.Register) { r.Gate = nil })
		close(gate)
		await(t, "the older read", time.Second, func() bool { return n.view().SeenAt > seen })
		if v := n.view(); v.Revision != rev || v.Member("b").Value.Beat != 2 {
			t.Errorf("revision %d, beat %d", v.Revision, v.Member("b").Value.Beat)
		}
	})
}

// Ensure a late change from the watch does not replace a newer view that a read has produced.
func TestOlderChangeAfterNewerRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		n.dcs.Set(func(r *dcstest.Register) { r.Stalled = true })
		n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
		n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 3})
		n.RequestRead()
		n.beat(3)
		beats := []uint64{}
		n.dcs.Set(func(r *dcstest.Register) { r.Stalled = false })
		n.dcs.Put(cluster.KeyMember("c"), cluster.Member{})
		await(t, "the late watch", time.Second, func() bool {
			beats = append(beats, n.view().Member("b").Value.Beat)
			return n.view().Member("c").Exists()
		})
		for _, b := range beats {
			if b != 3 {
				t.Errorf("beats %v", beats)
			}
		}
	})
}

// Ensure the periodic read finds changes that a stuck watch does not deliver.
func TestStalledWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		n.dcs.Set(func(r *dcstest.Register) { r.Stalled = true })
		n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
		if took := n.beat(2); took > n.readInterval()+20*time.Millisecond {
			t.Errorf("took %s, reads come every %s", took, n.readInterval())
		}
	})
}

// Ensure a stuck watch does not delay an election.
func TestStalledWatchInElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		n.dcs.Set(func(r *dcstest.Register) { r.Stalled = true })
		n.SetUrgent(true)
		for beat := uint64(2); beat < 5; beat++ {
			n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: beat})
			if took := n.beat(beat); took > 130*time.Millisecond {
				t.Errorf("took %s", took)
			}
		}
		n.SetUrgent(false)
		pass(time.Second)
		reads := n.reads()
		pass(10 * n.readInterval())
		if got := n.reads() - reads; got > 11 {
			t.Errorf("%d reads afterwards", got)
		}
	})
}

// Ensure the DCS is read only rarely while the watch delivers changes.
func TestChangesPutReadsOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		reads := n.reads()
		began := time.Now()
		beat := uint64(1)
		for time.Since(began) < n.maxReadInterval()-n.readInterval() {
			beat++
			n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: beat})
			pass(n.readInterval() / 2)
		}
		if got := n.reads() - reads; got != 0 {
			t.Errorf("%d reads while changes came", got)
		}
		for time.Since(began) < n.maxReadInterval()+n.readInterval() {
			beat++
			n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: beat})
			pass(n.readInterval() / 2)
		}
		if got := n.reads() - reads; got != 1 {
			t.Errorf("%d reads in %s, want 1", got, time.Since(began))
		}
	})
}

// Ensure the reader reads the DCS and starts a new watch when a watch ends, with or without an
// error.
func TestWatchResumed(t *testing.T) {
	for name, why := range map[string]error{"error": errors.New("stream broke"), "end": nil} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := reading(t)
				n.dcs.EndWatches(why)
				n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
				if took := n.beat(2); took > 2*retryPause {
					t.Errorf("took %s", took)
				}
				pass(10 * time.Millisecond)
				reads, watches := n.dcs.Counts()
				n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 3})
				if took := n.beat(3); took > 10*time.Millisecond || n.watches() != watches ||
					n.reads() != reads {
					t.Errorf(
						"the new watch does not feed: took %s, %d watches, %d reads",
						took,
						n.watches()-watches,
						n.reads()-reads,
					)
				}
			})
		})
	}
}

// Ensure the reader starts a new watch from a newer revision when the DCS no longer has the old
// one.
func TestCompactedHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		n.dcs.Set(func(r *dcstest.Register) { r.Compacted = r.Rev + 1 })
		n.dcs.EndWatches(errors.New("stream broke"))
		pass(10 * time.Second)
		if n.reads() > 10*12+5 {
			t.Errorf("%d reads in 10 s of refused watches", n.reads())
		}
		n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
		n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 3})
		n.beat(3)
		pass(time.Second)
		n.dcs.Put(cluster.KeyMember("b"), cluster.Member{Beat: 4})
		if took := n.beat(4); took > 10*time.Millisecond {
			t.Errorf("took %s", took)
		}
	})
}

// Ensure an outage is logged once, a read that hangs ends after its time limit, and the age of the
// view grows during the outage.
func TestReadsFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Hangs })
		pass(10 * time.Second)
		if age := n.Clock().Sub(n.view().SeenAt); age < 9*cluster.Second {
			t.Errorf("the picture claims to be %s old", age)
		}
		if n.journal.count("dcs does not answer") != 1 {
			t.Errorf("%d warnings", n.journal.count("dcs does not answer"))
		}
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Works })
		pass(n.timeout() + retryPause + 10*time.Millisecond)
		if age := n.Clock().Sub(n.view().SeenAt); age > cluster.Second || n.journal.count("dcs answers again") != 1 {
			t.Errorf("%s after the end of the outage the picture is %s old", n.timeout(), age)
		}
	})
}

// Ensure an unreadable record that does not decide who leads stays in the view with its revision.
func TestUnreadableRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		n.dcs.Set(func(r *dcstest.Register) {
			r.Apply(
				dcsdata.KeyValue{Key: prefix + cluster.KeyOperation, Value: []byte("{torn")},
				dcsdata.KeyValue{Key: prefix + "strange/key", Value: []byte("x")},
			)
		})
		await(t, "the record", time.Second, func() bool { return n.view().Operation.Exists() })
		if op := n.view().Operation; op.Rev != n.dcs.Picture(prefix).Revision || op.Value.ID != "" {
			t.Errorf("operation %+v", op)
		}
		if n.journal.count("record in the dcs ignored") == 0 {
			t.Error("not logged")
		}
	})
}
