// SPDX-License-Identifier: Apache-2.0

package peers

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

const secret = "correct horse battery staple"

var leading = core.Heartbeat{Name: "a", Epoch: 7, Open: true}

// modes runs a test with and without a secret.
func modes(t *testing.T, f func(t *testing.T, secret string)) {
	for name, s := range map[string]string{"secret": secret, "no secret": ""} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { f(t, s) }) })
	}
}

// Ensure a heartbeat arrives within one interval, and repetitions do not wake the loop.
func TestHeartbeatArrives(t *testing.T) {
	modes(t, func(t *testing.T, secret string) {
		n := newNetwork()
		a, b := n.boot(t, "a", secret, time.Hour), n.boot(t, "b", secret, time.Minute)
		a.SetHeartbeat(&leading)
		synctest.Wait()
		got := b.of("a")
		want := core.Heard{Name: "a", At: cluster.Instant(cluster.Second * 60), Heartbeat: leading}
		want.Heartbeat.SentAt = got.Heartbeat.SentAt
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatal(diff)
		}
		if !b.nudged() {
			t.Error("the first beat is no news")
		}
		for range 20 {
			a.ticks(500*time.Millisecond, leading)
			if b.age("a") > 200*cluster.Millisecond {
				t.Errorf("last beat %s ago", b.age("a"))
			}
		}
		if b.nudged() {
			t.Error("woken by what was no news")
		}
		if sent := len(n.sent(addrA, addrB)); sent < 45 || sent > 55 {
			t.Errorf("%d datagrams in 10s", sent)
		}
		if heard := a.of("b"); heard.At != 0 || heard.Answered == 0 ||
			a.Clock().Sub(heard.Answered) > 300*cluster.Millisecond {
			t.Errorf("who leads hears %+v", heard)
		}
		if a.nudged() {
			t.Error("who leads was woken by answers")
		}
	})
}

// Ensure a changed heartbeat is sent immediately and wakes the receiver's loop. Ensure a heartbeat
// that asks for a promise always wakes it.
func TestChangedHeartbeatIsSentAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		a, b := n.boot(t, "a", secret, time.Hour), n.boot(t, "b", secret, time.Hour)
		a.SetHeartbeat(&leading)
		synctest.Wait()
		for what, change := range map[string]func(*core.Heartbeat){
			"gone":   func(b *core.Heartbeat) { b.Open, b.Gone = false, true },
			"epoch":  func(b *core.Heartbeat) { b.Epoch++ },
			"closed": func(b *core.Heartbeat) { b.Open = false },
		} {
			a.ticks(450*time.Millisecond, leading)
			b.nudged()
			beat := leading
			change(&beat)
			a.SetHeartbeat(&beat)
			synctest.Wait()
			if got := b.of("a").Heartbeat; !b.nudged() || !sameContent(got, beat) {
				t.Errorf("%s: heard %+v", what, got)
			}
		}
		asking := leading
		asking.Ask = cluster.Second
		a.SetHeartbeat(&asking)
		for range 5 {
			synctest.Wait()
			if !b.nudged() {
				t.Error("a question woke nobody")
			}
			pass(200 * time.Millisecond)
		}
	})
}

// Ensure the heartbeats stop when the loop hangs, and continue when the loop continues.
func TestHangingLoopFallsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		a, b := n.boot(t, "a", secret, time.Hour), n.boot(t, "b", secret, time.Hour)
		a.SetHeartbeat(&leading)
		pass(5 * time.Second)
		if age := b.age("a"); age < 3400*cluster.Millisecond || age > 3700*cluster.Millisecond {
			t.Errorf("last heard %s ago", age)
		}
		n.sent(addrA, addrB)
		pass(time.Minute)
		if sent := n.sent(addrA, addrB); len(sent) != 0 {
			t.Errorf("%d datagrams of a loop that hangs", len(sent))
		}
		b.nudged()
		a.SetHeartbeat(&leading)
		synctest.Wait()
		if b.age("a") != 0 || !b.nudged() {
			t.Errorf("after the silence: last heard %s ago", b.age("a"))
		}
		a.SetHeartbeat(nil)
		pass(time.Second)
		if sent := n.sent(addrA, addrB); len(sent) != 1 {
			t.Errorf("%d datagrams with nothing to say", len(sent))
		}
	})
}

// Ensure the loop is woken once, when the watched member has been silent for the given span, and
// not for other members.
func TestSilenceWakesLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		a, b := n.boot(t, "a", secret, time.Hour), n.boot(t, "b", secret, time.Hour)
		b.WatchForSilence("a", 266*cluster.Millisecond)
		a.ticks(5050*time.Millisecond, leading) // the last heartbeat was sent 50 ms before
		b.nudged()
		n.lose(func(_, _ netip.AddrPort) bool { return true })
		pass(200 * time.Millisecond)
		b.WatchForSilence("a", 266*cluster.Millisecond) // repeated, as the loop does at every tick
		if b.nudged() {
			t.Error("told too early")
		}
		a.ticks(310*time.Millisecond, leading)
		if !b.nudged() {
			t.Error("not told")
		}
		a.ticks(5*time.Second, leading)
		if b.nudged() {
			t.Error("told again")
		}
		n.lose(nil)
		a.ticks(210*time.Millisecond, leading)
		if !b.nudged() {
			t.Error("the first beat after the silence is no news")
		}
		b.WatchForSilence("", 0)
		pass(time.Minute)
		if b.nudged() {
			t.Error("told though nobody is watched")
		}
	})
}

// Ensure a leader learns when a member or everybody stops to answer its heartbeats, and when somebody
// answers again.
func TestUnansweredHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		a, b, c := n.boot(
			t,
			"a",
			secret,
			time.Hour,
		), n.boot(
			t,
			"b",
			secret,
			time.Hour,
		), n.boot(
			t,
			"c",
			secret,
			time.Hour,
		)
		a.WatchForSilence("a", 533*cluster.Millisecond)
		a.ticks(5050*time.Millisecond, leading)
		a.nudged()
		n.lose(func(from, _ netip.AddrPort) bool { return from == addrB })
		a.ticks(time.Second, leading)
		if !a.nudged() {
			t.Error("not told that b misses a heartbeat")
		}
		a.ticks(time.Second, leading)
		if a.nudged() {
			t.Error("told again though c answers")
		}
		n.lose(func(from, _ netip.AddrPort) bool { return from != addrA })
		a.ticks(800*time.Millisecond, leading)
		if !a.nudged() || b.age("a") > 200*cluster.Millisecond || c.age("a") > 200*cluster.Millisecond {
			t.Error("not told that nobody answers")
		}
		n.lose(nil)
		a.ticks(210*time.Millisecond, leading)
		if !a.nudged() {
			t.Error("the first answer after the silence is no news")
		}
	})
}

// Ensure the first heartbeat after a reported silence wakes the loop, however short the silence
// was.
func TestShortSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		a, b := n.boot(t, "a", secret, time.Hour), n.boot(t, "b", secret, time.Hour)
		b.WatchForSilence("a", 266*cluster.Millisecond)
		a.ticks(time.Second, leading)
		n.lose(func(_, _ netip.AddrPort) bool { return true })
		a.ticks(300*time.Millisecond, leading)
		n.lose(nil)
		b.nudged()
		a.ticks(250*time.Millisecond, leading)
		if !b.nudged() {
			t.Error("no news")
		}
	})
}

// Ensure a promise reaches the leader that it is made to. Ensure the leader keeps the best promise.
func TestPromiseReachesLeader(t *testing.T) {
	modes(t, func(t *testing.T, secret string) {
		n := newNetwork()
		a, b := n.boot(t, "a", secret, time.Hour), n.boot(t, "b", secret, time.Minute)
		promise := core.Promise{From: "b", To: "a", Epoch: 7, For: 2 * cluster.Second}
		b.SendPromise(promise)
		synctest.Wait()
		if len(n.sent(addrB, addrA)) != 0 {
			t.Error("a promise to somebody who was never heard")
		}
		a.ticks(time.Second, leading)
		promise.SentAt = b.of("a").Heartbeat.SentAt
		b.SendPromise(promise)
		synctest.Wait()
		if got := a.of("b"); got.Promise != promise || got.At != 0 || !a.nudged() {
			t.Fatalf("heard %+v", got)
		}
		shorter, older, future := promise, promise, promise
		shorter.For--
		older.Epoch, older.For = 6, cluster.Span(1e12)
		future.SentAt += cluster.Instant(cluster.Second)
		for _, worse := range []core.Promise{shorter, older, future, promise} {
			b.SendPromise(worse)
			synctest.Wait()
			if got := a.of("b").Promise; got != promise || a.nudged() {
				t.Errorf("after %+v: %+v", worse, got)
			}
		}
		longer := promise
		longer.For++
		b.SendPromise(longer)
		synctest.Wait()
		if got := a.of("b").Promise; got != longer || !a.nudged() {
			t.Errorf("heard %+v", got)
		}
	})
}

// Ensure a restarted supervisor does not count a promise that was made to its previous process.
func TestPromiseToFormerProcess(t *testing.T) {
	modes(t, func(t *testing.T, secret string) {
		n := newNetwork()
		a, b := n.boot(t, "a", secret, time.Hour), n.boot(t, "b", secret, time.Minute)
		a.SetHeartbeat(&leading)
		synctest.Wait()
		b.SendPromise(core.Promise{From: "b", To: "a", Epoch: 7, For: cluster.Second, SentAt: b.of("a").Heartbeat.SentAt})
		synctest.Wait()
		recorded := n.sent(addrB, addrA)
		a.stop()
		again := n.boot(t, "a", secret, 2*time.Hour)
		again.SetHeartbeat(&leading)
		synctest.Wait()
		for _, p := range recorded {
			n.inject(p.data, p.from, p.to)
		}
		synctest.Wait()
		if got := again.of("b"); got.Promise.For != 0 || again.Counts().Dropped[Unproven] == 0 {
			t.Errorf("heard %+v", got)
		}
	})
}

// Ensure recorded heartbeats of a process that has ended do not make it look alive, not even to a
// new process.
func TestRecordedBeats(t *testing.T) {
	modes(t, func(t *testing.T, secret string) {
		n := newNetwork()
		a, b := n.boot(t, "a", secret, time.Hour), n.boot(t, "b", secret, time.Minute)
		a.ticks(10*time.Second, leading)
		recorded := n.sent(addrA, addrB)
		a.stop()
		pass(2 * time.Second)
		at := b.of("a").At
		replay := func() {
			for _, p := range recorded {
				n.inject(p.data, p.from, p.to)
				pass(200 * time.Millisecond)
			}
		}
		replay()
		if b.of("a").At != at {
			t.Error("repeated beats count")
		}
		b.stop()
		b = n.boot(t, "b", secret, time.Minute)
		replay()
		if got := b.of("a"); got.At != 0 {
			t.Errorf("a new process heard %+v", got)
		}
		again := n.boot(t, "a", secret, 0) // after a reboot, the clock begins at zero
		again.ticks(time.Second, leading)
		if b.age("a") > 200*cluster.Millisecond {
			t.Errorf("after the reboot: last heard %s ago", b.age("a"))
		}
		replay()
		if b.age("a") < 8*cluster.Second {
			t.Errorf("beats of a former process count after the reboot: last heard %s ago", b.age("a"))
		}
	})
}

// Ensure delayed heartbeats make a dead leader look alive for two seconds at most, in whatever
// order they are delivered.
func TestHeldBackBeats(t *testing.T) {
	modes(t, func(t *testing.T, secret string) {
		n := newNetwork()
		a, b := n.boot(t, "a", secret, time.Hour), n.boot(t, "b", secret, time.Minute)
		a.ticks(3*time.Second, leading)
		n.lose(func(from, to netip.AddrPort) bool { return from == addrA && to == addrB })
		n.sent(addrA, addrB)
		a.ticks(10*time.Second, leading)
		held := n.sent(addrA, addrB)
		a.stop()
		dead := b.Clock()
		for _, p := range held {
			n.inject(p.data, p.from, p.to)
			pass(200 * time.Millisecond)
		}
		if at := b.of("a").At; at.Sub(dead) > 2*cluster.Second {
			t.Errorf("looked alive for %s", at.Sub(dead))
		}
	})
}

// Ensure heartbeats of a host whose clock stood still, such as a paused virtual machine, are
// accepted again at once.
func TestClockThatStoodStill(t *testing.T) {
	modes(t, func(t *testing.T, secret string) {
		n := newNetwork()
		a, b := n.boot(t, "a", secret, time.Hour), n.boot(t, "b", secret, time.Minute)
		a.ticks(3*time.Second, leading)
		b.mu.Lock()
		*b.offset += 30 * time.Second
		b.mu.Unlock()
		a.ticks(time.Second, leading)
		if b.age("a") > 200*cluster.Millisecond {
			t.Errorf("last heard %s ago", b.age("a"))
		}
	})
}

// Ensure invalid datagrams are dropped and counted, and logged at most once a minute.
func TestInvalidDatagramsAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		b := n.boot(t, "b", secret, time.Minute)
		beat := message{
			cluster: "/service/demo",
			from:    "a",
			session: 9,
			kind:    kindBeat,
			beat:    core.Heartbeat{Epoch: 1, SentAt: 1},
		}
		foreign, stranger, own := beat, beat, beat
		foreign.cluster = "/service/other"
		stranger.from = "x"
		own.from = "b"
		data := func(m message, secret string) []byte {
			d, err := encodeMessage(m, []byte(secret))
			if err != nil {
				t.Fatal(err)
			}
			return d
		}
		for _, c := range []struct {
			data []byte
			want Fault
		}{
			{nil, Malformed},
			{[]byte("hello"), Malformed},
			{[]byte(strings.Repeat("x", 5000)), Oversized},
			{data(beat, "another secret altogether"), Forged},
			{data(foreign, secret), Foreign},
			{data(stranger, secret), Stranger},
			{data(own, secret), Stranger},
			{data(beat, secret), Unproven},
		} {
			before := b.Counts().Dropped[c.want]
			n.inject(c.data, addrA, addrB)
			synctest.Wait()
			if got := b.Counts().Dropped; got[c.want] != before+1 {
				t.Errorf("%.60q: dropped %v, want %s", c.data, got, c.want)
			}
		}
		if len(b.LastHeard()) != 0 || b.nudged() {
			t.Errorf("heard %+v", b.LastHeard())
		}
		lines := func() int { return strings.Count(b.log.String(), "heartbeat dropped") }
		if lines() != 1 {
			t.Errorf("%d lines:\n%s", lines(), b.log)
		}
		pass(time.Minute)
		n.inject(nil, addrA, addrB)
		synctest.Wait()
		if lines() != 2 {
			t.Errorf("%d lines after a minute", lines())
		}
	})
}

// Ensure that without a secret, messages of a member are accepted only from its own host, and no
// messages are accepted before the members are known.
func TestSourceWithoutSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		a, b := n.boot(t, "a", "", time.Hour), n.boot(t, "b", "", time.Minute)
		b.SetMembers(nil)
		a.ticks(time.Second, leading)
		if len(b.LastHeard()) != 0 {
			t.Errorf("heard %+v", b.LastHeard())
		}
		b.SetMembers(members("a", "b"))
		a.ticks(time.Second, leading)
		if b.age("a") > 200*cluster.Millisecond {
			t.Error("not heard")
		}
		a.SetHeartbeat(nil)
		pass(time.Second)
		beat := core.Heartbeat{Name: "a", Epoch: 8, SentAt: a.Clock()}
		forged, err := encodeMessage(
			message{cluster: "/service/demo", from: "a", session: a.session, kind: kindBeat, beat: beat},
			nil,
		)
		if err != nil {
			t.Fatal(err)
		}
		n.inject(forged, addrC, addrB)
		synctest.Wait()
		if got := b.of("a").Heartbeat.Epoch; got != 7 {
			t.Errorf("epoch %d", got)
		}
		n.inject(forged, addrA, addrB)
		synctest.Wait()
		if got := b.of("a").Heartbeat.Epoch; got != 8 {
			t.Errorf("epoch %d: the test proves nothing", got)
		}
	})
}

// Ensure that with a secret, a message is accepted before the members are known. Ensure the message
// no longer counts if its sender turns out not to be a member.
func TestBeforeMembersAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		a := n.boot(t, "a", secret, time.Hour)
		b := New(
			Config{
				Cluster:   "demo",
				Namespace: "/service",
				Name:      "b",
				Secrets:   [][]byte{[]byte(secret)},
				Interval:  a.Interval,
				Clock:     a.Clock,
				Log:       a.Log,
			},
		)
		b.startGoroutines(n.plug(addrB), bubbleAlarm{time.AfterFunc(time.Hour, b.handleSilence)})
		defer b.Close()
		a.ticks(time.Second, leading)
		if len(b.LastHeard()) != 1 {
			t.Errorf("heard %+v", b.LastHeard())
		}
		b.SetMembers(members("b", "c"))
		a.ticks(time.Second, leading)
		if len(b.LastHeard()) != 0 {
			t.Errorf("heard %+v", b.LastHeard())
		}
	})
}
