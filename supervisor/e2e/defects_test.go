// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

const (
	// handoverLimit is how long a primary with a defect may keep the leadership.
	handoverLimit = 10 * time.Second
	// noHandoverFor is long enough for every wait of a leader that has reported a defect.
	noHandoverFor = 8 * time.Second
)

// TestLoginsFail removes the shared memory files of the primary, as RemoveIPC of systemd-logind
// does. Open sessions work, and every new login fails. Another member must take over.
func TestLoginsFail(t *testing.T) {
	t.Parallel()
	s := beginWithDefaultTTL(t, lab.Options{Durability: "quorum"})
	s.removeSharedMemory(s.primary)
	s.handsOver()
	s.end()
}

// TestDefects plays the other reasons why a primary cannot serve new clients, and reasons that must
// not move the leadership.
func TestDefects(t *testing.T) {
	for name, play := range map[string]func(*testing.T){
		"logins fail, async":    loginsFailInPause,
		"logins fail on all":    loginsFailOnAll,
		"slots are in use":      slotsAreInUse,
		"firewalls":             firewallsBlockPostgres,
		"tablespace, suspended": tablespaceAndPostmasterFail,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			play(t)
		})
	}
}

func loginsFailInPause(t *testing.T) {
	s := beginWithDefaultTTL(t, lab.Options{Durability: "async"})
	s.command("pause")
	s.removeSharedMemory(s.primary)
	s.warnsOf(s.primary.Name + ": cannot serve: a new login fails")
	s.keepsLeader()
	s.command("resume")
	s.handsOver()
	s.losesNothing()
}

// No member is better than the primary, so the primary is restarted, which cures it.
func loginsFailOnAll(t *testing.T) {
	s := beginWithDefaultTTL(t, lab.Options{Durability: "quorum"})
	before, err := s.ReadEpoch(t.Context())
	s.do(err)
	for _, n := range s.Nodes {
		s.removeSharedMemory(n)
	}
	s.eventually("the primary accepts logins again", func() bool { return s.canLogIn(s.primary) })
	s.moreAcks(50)
	s.keepsLeader()
	if now, err := s.ReadEpoch(t.Context()); err != nil || now != before+1 {
		t.Errorf("epoch %d after epoch %d, want one restart: %v", now, before, err)
	}
	s.refused("cannot serve: a new login fails", "switchover", "--candidate", s.standbys[0].Name, "--yes")
	s.command("restart", s.standbys[0].Name, s.standbys[1].Name, "--yes")
	s.end()
}

func slotsAreInUse(t *testing.T) {
	s := beginWithDefaultTTL(t, lab.Options{Durability: "quorum"})
	var closers []func(context.Context) error
	for {
		conn, err := s.primary.ConnectSuperuser(t.Context())
		if err != nil {
			if !strings.Contains(err.Error(), "53300") {
				t.Fatal(err)
			}
			break
		}
		closers = append(closers, conn.Close)
	}
	const warning = "all connection slots are in use"
	s.warnsOf(warning)
	s.keepsLeader()
	for _, end := range closers {
		s.do(end(t.Context()))
	}
	s.eventually("the warning ends", func() bool { return !s.lists(warning) })
	s.end()
}

// The firewalls keep the open connections, so the standbys go on streaming.
func firewallsBlockPostgres(t *testing.T) {
	s := beginWithDefaultTTL(t, lab.Options{Durability: "quorum"})
	blocked, free := s.standbys[0], s.standbys[1]
	s.dropNewConnections(blocked, "ip saddr "+free.Address)
	s.warnsOf(free.Name + ": cannot connect to PostgreSQL of " + blocked.Name)
	s.refused(free.Name+" cannot connect to PostgreSQL of "+blocked.Name, "switchover", "--candidate", blocked.Name, "--yes")
	s.dropNewConnections(s.primary, `iifname != "lo"`)
	if next := s.handsOver(); next != free {
		t.Errorf("%s leads, to which %s cannot connect", next.Name, free.Name)
	}
	s.do(s.primary.HealNetwork())
	s.do(blocked.HealNetwork())
	s.command("switchover", "--candidate", blocked.Name, "--yes") // at once after the repair
	s.end()
}

// PostgreSQL itself notices neither of these faults.
func tablespaceAndPostmasterFail(t *testing.T) {
	s := beginWithDefaultTTL(t, lab.Options{Durability: "async"})
	dir := t.TempDir()
	s.do(syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_RDONLY, "size=8m,mode=0777"))
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	s.do(os.Chmod(filepath.Dir(dir), 0o755))
	link := filepath.Join(s.standbys[0].DataDir(), "pg_tblspc", "99999")
	s.do(os.Symlink(dir, link))
	s.warnsOf(s.standbys[0].Name + ": cannot serve: a write to " + dir + " fails: read-only file system")

	s.do(s.primary.SignalPostmaster(syscall.SIGSTOP))
	// A suspended postmaster can only be killed. If its last commits reach only the other standby, that
	// one leads, so that nothing is lost.
	s.handsOver()
	var handover struct{ To string }
	s.do(s.ReadRecord(t.Context(), "operation", &handover))
	if handover.To != s.standbys[1].Name {
		t.Errorf("the primary chose %q as its successor", handover.To)
	}
	s.do(os.Remove(link))
	s.losesNothing()
}

// beginWithDefaultTTL starts a cluster in which no lease expires while a test waits.
func beginWithDefaultTTL(t *testing.T, options lab.Options) *story {
	t.Helper()
	options.PGBin, options.TTL = newest(t), 30*time.Second
	return begin(t, start(t, options))
}

// removeSharedMemory removes the dynamic shared memory of a server, which the lab keeps in files.
func (s *story) removeSharedMemory(n *lab.Node) {
	s.Helper()
	files, err := filepath.Glob(filepath.Join(n.DataDir(), "pg_dynshmem", "*"))
	s.do(err)
	for _, path := range files {
		s.do(os.Remove(path))
	}
	if s.canLogIn(n) {
		s.Fatalf("%s accepts a login without %v", n.Name, files)
	}
}

// dropNewConnections drops new connections to PostgreSQL that match an expression of nftables.
// HealNetwork undoes this.
func (s *story) dropNewConnections(n *lab.Node, from string) {
	s.Helper()
	rules := fmt.Sprintf("add table inet lab; add chain inet lab input { type filter hook input priority 0; }; "+
		"add rule inet lab input %s tcp dport 5432 tcp flags == syn drop", from)
	_, _, err := n.StartProgramAsRoot("nft.log", "nft", rules)
	s.do(err)
}

func (s *story) canLogIn(n *lab.Node) bool {
	ctx, cancel := context.WithTimeout(s.Context(), 10*time.Second)
	defer cancel()
	conn, err := n.Connect(ctx)
	return err == nil && conn.Close(ctx) == nil
}

// handsOver waits until another member leads and accepts a login, and returns that member.
func (s *story) handsOver() *lab.Node {
	s.Helper()
	began := boottime.Now()
	next := s.moved()
	s.eventually("the new primary accepts a login", func() bool { return s.canLogIn(next) })
	took, allowed := boottime.Now().Sub(began), machine.StretchLimit(handoverLimit, began)
	s.Logf("%s serves after %s", next.Name, took)
	if took > allowed {
		s.Errorf("the handover took more than %s", allowed)
	}
	return next
}

// losesNothing ends the story. Not even asynchronous durability may have lost a commit.
func (s *story) losesNothing() {
	s.Helper()
	if report := s.end(); report.LostWrites() > 0 {
		s.Errorf("commits are lost: %s", report)
	}
}

func (s *story) keepsLeader() {
	s.Helper()
	s.always("the primary leads", noHandoverFor, func() bool { return s.leader() == s.primary })
}

func (s *story) lists(text string) bool {
	told, err := s.standbys[1].RunPgvigil("list")
	return err == nil && strings.Contains(told, text)
}

// warnsOf waits until pgvigil list shows a text. Monitoring must notice it, too.
func (s *story) warnsOf(text string) {
	s.Helper()
	s.eventually("pgvigil list says "+text, func() bool { s.pass(200 * time.Millisecond); return s.lists(text) })
	if _, err := s.standbys[1].RunPgvigil("list", "--check"); err == nil {
		s.Error("pgvigil list --check finds nothing wrong")
	}
}
