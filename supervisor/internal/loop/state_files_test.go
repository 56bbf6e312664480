// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// dirs are the two directories of a store.
type dirs struct{ run, state string }

func newDirs(t *testing.T) dirs { return dirs{t.TempDir(), t.TempDir()} }

func (d dirs) open(t *testing.T, boot string) *Store {
	t.Helper()
	s, err := OpenStore(d.run, d.state, boot)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

var durable = core.Durable{
	OfBoot: core.OfBoot{
		Hold: core.Hold{
			Epoch:     4,
			EpochRev:  5,
			LeaderRev: 6,
			RenewedAt: 7,
			Deadline:  8,
			Record:    cluster.Leader{Holder: "a", Epoch: 4, TTL: cluster.Second},
		},
		Promoted: 4, PromotedPID: 41, GivenUp: 3, Awake: 2, Promised: core.Promised{Epoch: 4, Until: 9},
		Cohort: cluster.Cohort{
			Epoch:   4,
			Members: []string{"a"},
		}, CohortSent: cluster.Cohort{Epoch: 4, Members: []string{"a", "b"}, K: 1},
		SyncRequested: core.SyncSet{Names: []string{"b"}, K: 1}, SyncProven: core.SyncSet{Names: []string{"c"}, K: 1},
	},
	OfDisk: core.OfDisk{
		WalEpoch: 4, SystemID: 18446744073709551615, Voted: 3, VotedRev: 8, PromisedIn: 4, MayLackWAL: true,
		MustReach: cluster.Position{Timeline: 2, LSN: 1 << 40},
	},
}

// Ensure a new process on the same boot gets the complete state.
func TestStoreReturns(t *testing.T) {
	d := newDirs(t)
	s := d.open(t, "boot-1")
	if cmp.Diff(core.Durable{}, s.Durable) != "" || s.Instance == "" || s.Token == "" {
		t.Errorf("a new store has %+v, instance %q, token %q", s.Durable, s.Instance, s.Token)
	}
	if err := s.Save(durable); err != nil {
		t.Fatal(err)
	}
	s.Close()
	again := d.open(t, "boot-1")
	if diff := cmp.Diff(durable, again.Durable); diff != "" {
		t.Error(diff)
	}
	if again.Instance != s.Instance || again.Token != s.Token {
		t.Error("another instance or token")
	}
}

// Ensure the leadership is lost after a reboot, and the knowledge about the WAL is kept.
func TestOtherBoot(t *testing.T) {
	d := newDirs(t)
	s := d.open(t, "boot-1")
	if err := s.Save(durable); err != nil {
		t.Fatal(err)
	}
	s.Close()
	again := d.open(t, "boot-2")
	if diff := cmp.Diff(core.Durable{OfDisk: durable.OfDisk}, again.Durable); diff != "" {
		t.Error(diff)
	}
	if again.Instance != s.Instance || again.Token == s.Token {
		t.Errorf("instance %q was %q, token %q was %q", again.Instance, s.Instance, again.Token, s.Token)
	}
}

// Ensure only one supervisor can use a state directory.
func TestStoreLock(t *testing.T) {
	d := newDirs(t)
	s := d.open(t, "boot-1")
	if _, err := OpenStore(t.TempDir(), d.state, "boot-1"); !errors.Is(err, ErrLocked) {
		t.Errorf("error %v", err)
	}
	s.Close()
	d.open(t, "boot-1")
}

// Ensure a damaged leadership file counts as no leadership. Ensure a damaged file about the WAL
// causes an error that says what to do.
func TestTornFiles(t *testing.T) {
	for _, content := range []string{"", "{", `{"boot_id":"boot-1","token":"x","hold":{"epoch":"four"}}`} {
		d := newDirs(t)
		s := d.open(t, "boot-1")
		if err := s.Save(durable); err != nil {
			t.Fatal(err)
		}
		s.Close()
		write(t, filepath.Join(d.run, "holder.json"), content)
		again := d.open(t, "boot-1")
		if again.Durable.Hold.Epoch != 0 || again.Token == s.Token || again.Token == "x" ||
			again.Durable.WalEpoch != 4 {
			t.Errorf("after %q: %+v, token %q", content, again.Durable, again.Token)
		}
	}
	d := newDirs(t)
	d.open(t, "boot-1").Close()
	path := filepath.Join(d.state, "member.json")
	write(t, path, `{"instance":`)
	if _, err := OpenStore(d.run, d.state, "boot-1"); err == nil || !strings.Contains(err.Error(), path+" is damaged") {
		t.Errorf("error %v", err)
	}
	os.Remove(path)
	d.open(t, "boot-1") // the failed open released the lock
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// inode returns the inode number of a file, which changes when the file is replaced.
func inode(t *testing.T, path string) uint64 {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if info.Mode().Perm() != 0o600 {
		t.Errorf("%s has mode %v", path, info.Mode())
	}
	return info.Sys().(*syscall.Stat_t).Ino
}

// Ensure only changed files are written. A renewal must not flush anything to the disk.
func TestSaveOnlyChanges(t *testing.T) {
	d := newDirs(t)
	s := d.open(t, "boot-1")
	run, state := filepath.Join(d.run, "holder.json"), filepath.Join(d.state, "member.json")
	before := [2]uint64{inode(t, run), inode(t, state)}
	save := func(x core.Durable) (runWritten, stateWritten bool) {
		t.Helper()
		if err := s.Save(x); err != nil {
			t.Fatal(err)
		}
		now := [2]uint64{inode(t, run), inode(t, state)}
		defer func() { before = now }()
		return now[0] != before[0], now[1] != before[1]
	}
	if r, st := save(durable); !r || !st {
		t.Errorf("first leadership: run %t, state %t", r, st)
	}
	if r, st := save(durable); r || st {
		t.Errorf("nothing new: run %t, state %t", r, st)
	}
	renewed := durable
	renewed.Hold.Deadline++
	if r, st := save(renewed); !r || st {
		t.Errorf("renewal: run %t, state %t", r, st)
	}
}

// blockFile puts a directory in the place of a file, so that the file cannot be written until
// unblock is called.
func blockFile(t *testing.T, path string) (unblock func()) {
	t.Helper()
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
}

// Ensure a file whose write failed is written again later, even if its content has not changed
// since.
func TestSaveAgainAfterFailure(t *testing.T) {
	d := newDirs(t)
	s := d.open(t, "boot-1")
	unblock := blockFile(t, filepath.Join(d.state, "member.json"))
	if err := s.Save(durable); err == nil {
		t.Fatal("no error")
	}
	unblock()
	if err := s.Save(durable); err != nil {
		t.Fatal(err)
	}
	s.Close()
	if got := d.open(t, "boot-1").Durable.WalEpoch; got != 4 {
		t.Errorf("epoch of the WAL %d", got)
	}
}

// Ensure PostgreSQL is not promoted before the state is stored, and is promoted as soon as it is
// stored.
func TestNoPromotionUnstored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		unblock := blockFile(t, filepath.Join(n.run, "holder.json"))
		n.start()
		pass(10 * time.Second)
		if got := core.Plan(look(&n.pg.mu, &n.pg.done)).Kinds(); cmp.Diff(got, []core.ActionKind{core.ActBootstrap, core.ActStart}) != "" {
			t.Errorf("done %v", got)
		}
		if n.journal.count("state not stored") == 0 {
			t.Error("not logged")
		}
		unblock()
		n.primary()
	})
}
