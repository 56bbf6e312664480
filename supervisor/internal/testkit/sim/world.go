// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"container/heap"
	"fmt"
	"math/rand"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// memberNames are the names of the hosts.
var memberNames = []string{"a", "b", "c"}

// world is a cluster in which every part may fail. The real core runs on every host. The DCS,
// PostgreSQL, the deadman and the rest of the supervisor are models. Messages take time, answers
// get lost, and clocks disagree. Everything follows from the seed.
//
// There are two kinds of time. now is the true time, which nobody in the model can see. Each host
// has its own clock, which is faster or slower.
type world struct {
	now             cluster.Instant
	rng             *rand.Rand
	queue           events
	seq             uint64
	store           store
	hosts           []*host
	mutant          mutant
	judge           judge
	story           *strings.Builder // nil if nobody reads the story
	faultsOver      bool             // the faults are over
	triggeredFaults []triggeredFault
	ticks           int
	// longestTTL is the longest TTL that any host has had.
	longestTTL cluster.Span
	// quorum says that the world has quorum durability. hasArchive says that there is an archive.
	// archive contains its WAL, one history for each branch. With asynchronous durability there is
	// none: the archive of this model has the WAL up to the last byte, and a standby would restore
	// WAL from it that the next leader lacks.
	quorum, hasArchive bool
	// rolledBack says that the disk of some host was replaced by an older copy.
	rolledBack bool
	// damaged says that a disk has damaged WAL.
	damaged bool
	// recordsLost says that the DCS has lost the cluster's records at least once.
	recordsLost bool
	archive     []pgmodel.WAL
	// hasPoolers says that every host has a pooler, for which handovers wait.
	hasPoolers bool
}

// event is something that happens at a true time. seq orders events of the same time.
type event struct {
	at  cluster.Instant
	seq uint64
	do  func()
}

type events []event

func (e events) Len() int { return len(e) }
func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].seq < e[j].seq
}
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)   { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	old := *e
	x := old[len(old)-1]
	old[len(old)-1] = event{}
	*e = old[:len(old)-1]
	return x
}

// ttl is the TTL that every host has at the beginning and after the faults.
const ttl = 3 * cluster.Second

func newWorld(seed int64, m mutant, durability string, story *strings.Builder) *world {
	w := &world{
		rng:        rand.New(rand.NewSource(seed)),
		hasPoolers: seed%8 == 7,
		mutant:     m,
		now:        cluster.Instant(cluster.Second),
		story:      story,
		longestTTL: ttl,
	}
	w.store.view = &cluster.View{}
	w.judge.allocateMaps()
	members, adapt := memberNames, func(*core.Policy) {}
	switch durability {
	case Async:
	case Failsafe:
		adapt = func(p *core.Policy) { p.Failsafe = true }
	default:
		members, adapt = w.makeQuorum()
	}
	for i, name := range members {
		h := &host{name: name, faults: map[activeFault]int{}, ppm: w.rng.Int63n(10_001) - 5_000, policy: core.Policy{
			Self: core.Self{Name: name, Instance: "i-" + name, API: name, Host: name, Port: 5432, Priority: 1},
			TTL:  ttl, DriftPPM: 10_000, MaximumLag: 1 << 20, StopPatience: 2 * cluster.Second,
			StartTimeout: 60 * cluster.Second, Reclone: true,
		}}
		adapt(&h.policy)
		if m.wildClocks {
			h.ppm *= 20
		}
		h.pg.PID = 1000 * (i + 1)
		w.hosts = append(w.hosts, h)
		w.at(w.now.Add(w.randomSpan(0, 200*cluster.Millisecond)), func() { w.bootHost(h) })
	}
	w.advancePostgres()
	return w
}

// randomSpan returns a random span.
func (w *world) randomSpan(from, to cluster.Span) cluster.Span {
	return from + cluster.Span(w.rng.Int63n(int64(to-from)+1))
}

func (w *world) chance(p float64) bool { return w.rng.Float64() < p }

func (w *world) at(t cluster.Instant, do func()) {
	w.seq++
	heap.Push(&w.queue, event{max(t, w.now), w.seq, do})
}

func (w *world) after(d cluster.Span, do func()) { w.at(w.now.Add(d), do) }

// run plays events until the given time. It ends earlier if an invariant is violated, or if until
// reports true.
func (w *world) run(end cluster.Instant, until func() bool) {
	for len(w.queue) > 0 && w.queue[0].at <= end && len(w.judge.violations) == 0 {
		e := heap.Pop(&w.queue).(event)
		w.now = e.at
		e.do()
		if until != nil && until() {
			return
		}
	}
	if len(w.judge.violations) == 0 {
		w.now = max(w.now, end)
	}
}

func (w *world) say(format string, args ...any) {
	if w.story != nil {
		fmt.Fprintf(w.story, "%9s  %s\n", w.now.Sub(0), fmt.Sprintf(format, args...))
	}
}

func (w *world) trueTime(h *host, i cluster.Instant) cluster.Instant {
	return h.bootAt + cluster.Instant(int64(i-cluster.Instant(cluster.Second))/1000*1_000_000/(1_000_000+h.ppm)*1000) + 2000
}

func (w *world) areConnected(a, b *host) bool {
	return a.up && b.up && !a.has(faultCut) && !b.has(faultCut) && !a.hasTowards(faultCutPeer, b) &&
		!b.hasTowards(faultCutPeer, a)
}
