// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// reading runs only the reader of a node. The DCS belongs to another installation, so this node
// writes nothing to it.
func reading(t *testing.T) *node {
	t.Helper()
	n := newNode(t, "a", newRegister())
	n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 1})
	ctx, cancel := context.WithCancel(t.Context())
	n.lanes.start(func() { n.reader.run(ctx) })
	t.Cleanup(func() { cancel(); n.lanes.wait() })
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

func (n *node) view() *cluster.View { return n.observation().View }

// Ensure the watch brings changes into the view at once, including removed keys, without another
// read.
func TestWatchFeedsPicture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		reads := look(&n.dcs.mu, &n.dcs.reads)
		rev := n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
		if took := n.beat(2); took > 10*time.Millisecond || look(&n.dcs.mu, &n.dcs.reads) != reads {
			t.Errorf("took %s and %d reads", took, look(&n.dcs.mu, &n.dcs.reads)-reads)
		}
		if v := n.view(); v.Revision != rev || v.Member("b").Rev != rev || v.SeenAt > n.clock() {
			t.Errorf("revision %d, want %d; seen at %d", v.Revision, rev, v.SeenAt)
		}
		n.dcs.put(cluster.KeyMember("b"), nil)
		await(t, "removal", 10*time.Millisecond, func() bool { return !n.view().Member("b").Exists() })
		n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 3})
		n.beat(3)
		if len(n.view().Members) != 1 || look(&n.dcs.mu, &n.dcs.reads) != reads {
			t.Errorf("members %v, %d reads", n.view().Members, look(&n.dcs.mu, &n.dcs.reads)-reads)
		}
	})
}

// Ensure a view does not change after it was published.
func TestViewsAreImmutable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		old := n.view()
		n.dcs.put(cluster.KeyMember("a"), cluster.Member{})
		n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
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
		n.dcs.set(func(r *register) { r.gate = gate })
		n.reader.requestRead()
		pass(10 * time.Millisecond) // the read has taken its data, and its answer is delayed
		rev := n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
		n.beat(2)
		seen := n.view().SeenAt
		pass(100 * time.Millisecond)
		n.dcs.set(func(r *register) { r.gate = nil })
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
		n.dcs.set(func(r *register) { r.stalled = true })
		n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
		n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 3})
		n.reader.requestRead()
		n.beat(3)
		beats := []uint64{}
		n.dcs.set(func(r *register) { r.stalled = false })
		n.dcs.put(cluster.KeyMember("c"), cluster.Member{})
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
		n.dcs.set(func(r *register) { r.stalled = true })
		n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
		if took := n.beat(2); took > n.reader.readInterval()+20*time.Millisecond {
			t.Errorf("took %s, reads come every %s", took, n.reader.readInterval())
		}
	})
}

// Ensure a stuck watch does not delay an election.
func TestStalledWatchInElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		n.dcs.set(func(r *register) { r.stalled = true })
		n.reader.setUrgent(true)
		for beat := uint64(2); beat < 5; beat++ {
			n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: beat})
			if took := n.beat(beat); took > 130*time.Millisecond {
				t.Errorf("took %s", took)
			}
		}
		n.reader.setUrgent(false)
		pass(time.Second)
		reads := look(&n.dcs.mu, &n.dcs.reads)
		pass(10 * n.reader.readInterval())
		if got := look(&n.dcs.mu, &n.dcs.reads) - reads; got > 11 {
			t.Errorf("%d reads afterwards", got)
		}
	})
}

// Ensure the DCS is read only rarely while the watch delivers changes.
func TestChangesPutReadsOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		reads := look(&n.dcs.mu, &n.dcs.reads)
		began := time.Now()
		beat := uint64(1)
		for time.Since(began) < n.reader.maxReadInterval()-n.reader.readInterval() {
			beat++
			n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: beat})
			pass(n.reader.readInterval() / 2)
		}
		if got := look(&n.dcs.mu, &n.dcs.reads) - reads; got != 0 {
			t.Errorf("%d reads while changes came", got)
		}
		for time.Since(began) < n.reader.maxReadInterval()+n.reader.readInterval() {
			beat++
			n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: beat})
			pass(n.reader.readInterval() / 2)
		}
		if got := look(&n.dcs.mu, &n.dcs.reads) - reads; got != 1 {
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
				n.dcs.endWatches(why)
				n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
				if took := n.beat(2); took > 2*retryPause {
					t.Errorf("took %s", took)
				}
				pass(10 * time.Millisecond)
				reads, watches := n.dcs.counts()
				n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 3})
				if took := n.beat(3); took > 10*time.Millisecond || look(&n.dcs.mu, &n.dcs.watches) != watches ||
					look(&n.dcs.mu, &n.dcs.reads) != reads {
					t.Errorf(
						"the new watch does not feed: took %s, %d watches, %d reads",
						took,
						look(&n.dcs.mu, &n.dcs.watches)-watches,
						look(&n.dcs.mu, &n.dcs.reads)-reads,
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
		n.dcs.set(func(r *register) { r.compacted = r.rev + 1 })
		n.dcs.endWatches(errors.New("stream broke"))
		pass(10 * time.Second)
		if look(&n.dcs.mu, &n.dcs.reads) > 10*12+5 {
			t.Errorf("%d reads in 10 s of refused watches", look(&n.dcs.mu, &n.dcs.reads))
		}
		n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 2})
		n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 3})
		n.beat(3)
		pass(time.Second)
		n.dcs.put(cluster.KeyMember("b"), cluster.Member{Beat: 4})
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
		n.dcs.set(func(r *register) { r.fault = hangs })
		pass(10 * time.Second)
		if age := n.clock().Sub(n.view().SeenAt); age < 9*cluster.Second {
			t.Errorf("the picture claims to be %s old", age)
		}
		if n.journal.count("dcs does not answer") != 1 {
			t.Errorf("%d warnings", n.journal.count("dcs does not answer"))
		}
		n.dcs.set(func(r *register) { r.fault = works })
		pass(n.dcsTimeout() + retryPause + 10*time.Millisecond)
		if age := n.clock().Sub(n.view().SeenAt); age > cluster.Second || n.journal.count("dcs answers again") != 1 {
			t.Errorf("%s after the end of the outage the picture is %s old", n.dcsTimeout(), age)
		}
	})
}

// Ensure an unreadable record that does not decide who leads stays in the view with its revision.
func TestUnreadableRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := reading(t)
		n.dcs.set(func(r *register) {
			r.apply(
				dcsdata.KeyValue{Key: prefix + cluster.KeyOperation, Value: []byte("{torn")},
				dcsdata.KeyValue{Key: prefix + "strange/key", Value: []byte("x")},
			)
		})
		await(t, "the record", time.Second, func() bool { return n.view().Operation.Exists() })
		if op := n.view().Operation; op.Rev != look(&n.dcs.mu, &n.dcs.rev) || op.Value.ID != "" {
			t.Errorf("operation %+v", op)
		}
		if n.journal.count("record in the dcs ignored") == 0 {
			t.Error("not logged")
		}
	})
}
