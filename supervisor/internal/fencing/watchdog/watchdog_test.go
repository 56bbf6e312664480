// SPDX-License-Identifier: Apache-2.0

package watchdog

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// started returns a watchdog with a fake kernel. The clock of its synctest bubble begins at one
// hour.
func started(m Mode, k *fakeKernel) (w *Watchdog, now func() cluster.Instant) {
	start := time.Now()
	now = func() cluster.Instant { return cluster.Instant(time.Hour + time.Since(start)) }
	w = New(Config{
		Mode: m, Device: "/dev/watchdog", Timeout: 25 * time.Second, RenewEvery: 7500 * time.Millisecond,
		Now: now, Log: slog.New(slog.DiscardHandler), Kernel: k,
	})
	w.Start()
	return w, now
}

func check(t *testing.T, what string, w *Watchdog, ready, pending, armed bool) {
	t.Helper()
	synctest.Wait()
	if s := w.Status(); w.Ready() != ready || w.Pending() != pending || s.Armed != armed || s.Failed == ready {
		t.Errorf(
			"%s: ready %v, pending %v, %+v; want %v, %v, armed %v",
			what,
			w.Ready(),
			w.Pending(),
			s,
			ready,
			pending,
			armed,
		)
	}
}

// Ensure the loop sees the right state from start to end, and every change wakes it.
func TestWatchdog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newFakeKernel()
		w, now := started(Required, k)
		check(t, "started", w, true, true, false)
		<-w.Changed()
		if w.ReservedTimeout() != 25*cluster.Second {
			t.Errorf("reserve %s", w.ReservedTimeout())
		}
		w.SetDeadline(now().Add(30 * cluster.Second))
		<-w.Changed()
		check(t, "elected", w, true, false, true)
		<-time.After(time.Second)
		fed := now()
		w.SetDeadline(fed.Add(30 * cluster.Second))
		synctest.Wait()
		if s := w.Status(); s.Timeout != 25*time.Second || s.Fires != fed.Add(25*cluster.Second) || len(w.Changed()) != 0 {
			t.Errorf("fed at %d: %+v, changed %d", fed, s, len(w.Changed()))
		}
		w.SetDeadline(core.StopWatchdog)
		<-w.Changed()
		check(t, "down", w, true, true, false)
		if s := w.Status(); s.Timeout != 0 || s.Fires != 0 {
			t.Errorf("stopped: %+v", s)
		}
		w.SetDeadline(now().Add(30 * cluster.Second))
		w.Close()
		check(t, "closed before the last word was carried out", w, true, false, true)
		if !k.running {
			t.Error("an armed device was stopped at the end")
		}
	})
}

// Ensure a member with a required watchdog may lead as soon as the device appears.
func TestAppearsLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newFakeKernel()
		k.missing = true
		w, now := started(Required, k)
		defer w.Close()
		check(t, "missing", w, false, false, false)
		w.SetDeadline(now().Add(30 * cluster.Second))
		check(t, "missing, leading", w, false, false, false)
		<-w.Changed()
		k.mu.Lock()
		k.missing = false
		k.mu.Unlock()
		<-w.Changed()
		check(t, "there", w, true, true, false)
	})
}

// Ensure a driver that hangs never blocks the loop, and delays the promotion only for a limited
// time.
func TestHangingDriver(t *testing.T) {
	for _, m := range []Mode{Automatic, Required} {
		synctest.Test(t, func(t *testing.T) {
			k := newFakeKernel()
			k.block = make(chan struct{})
			w, now := started(m, k)
			for range 4 {
				w.SetDeadline(now().Add(30 * cluster.Second))
				check(t, "hanging", w, true, true, false)
				<-time.After(time.Second)
			}
			<-time.After(time.Second)
			check(t, "hanging for long", w, m == Automatic, false, false)
			if w.Status().Message == "" {
				t.Error("no message")
			}
			w.Close()
			close(k.block)
			check(t, "came back", w, true, false, true)
		})
	}
}

// Ensure mode off makes no calls and allows the member to lead.
func TestModeOff(t *testing.T) {
	k := newFakeKernel()
	k.running = true
	w, now := started(Off, k)
	w.SetDeadline(now().Add(30 * cluster.Second))
	w.SetDeadline(core.StopWatchdog)
	w.Close()
	if s := w.Status(); !w.Ready() || w.Pending() || w.ReservedTimeout() != 0 || s.Armed || s.Failed ||
		s.Message != "" ||
		k.take() != "" {
		t.Errorf("off: %+v, reserve %s", s, w.ReservedTimeout())
	}
}

// Ensure the policy allows for an automatic watchdog only if there is a usable device.
func TestAutomaticReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newFakeKernel()
		w, _ := started(Automatic, k)
		defer w.Close()
		k = newFakeKernel()
		k.missing = true
		without, _ := started(Automatic, k)
		defer without.Close()
		if w.ReservedTimeout() != 25*cluster.Second || without.ReservedTimeout() != 0 {
			t.Errorf("with %s, without %s", w.ReservedTimeout(), without.ReservedTimeout())
		}
		check(t, "without", without, true, false, false)
	})
}
