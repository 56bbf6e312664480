// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// recipePart is one block of commands in a recipe of docs/members.md. The field where is how the
// page names the hosts. Then, if it is not nil, is what the reader does after the commands.
type recipePart struct {
	where string
	nodes []*lab.Node
	then  func()
}

// TestMembers follows all recipes of docs/members.md on one cluster, while clients write. A fourth
// host is added, a broken host is replaced, a host gets another address, and a host is removed. At
// the end, the cluster is dismantled. The clients must not notice any of this.
func TestMembers(t *testing.T) {
	t.Parallel()
	s := threeOfFour(t)
	added := s.Nodes[3]
	s.recipe("Adding a host", []string{"NEW_ADDRESS", added.Address},
		recipePart{where: "the present hosts", nodes: s.Nodes[:3]}, recipePart{where: "the new host", nodes: s.Nodes[3:]})
	s.healthy()
	s.do(s.CreateLabRole(s.Context()))
	s.primary = s.leader()
	s.standbys = s.OtherNodes(s.primary)
	speed := usual
	speed.answer = patience // a busy machine may stand still, and nothing else may interrupt a client
	s.startWriter(speed)
	s.moreAcks(50)

	s.replaceBroken(s.standbys[0])
	s.moveHost(s.standbys[1], "10.99.0.44")
	gone := s.standbys[2]
	s.recipe("Removing a host", []string{"NAME", gone.Name},
		recipePart{where: "the host that leaves", nodes: []*lab.Node{gone}},
		recipePart{where: "another host", nodes: s.standbys[:1]})
	s.eventually("the slot of "+gone.Name+" is dropped", func() bool {
		return s.value("select count(*) from pg_replication_slots where slot_name = '"+gone.Name+"'") == "0"
	})
	s.healthy(gone)
	s.moreAcks(50)
	s.dismantle(s.standbys[:2])
}

// threeOfFour returns a cluster in which the supervisor of the last node does not run yet. The
// others do not let this node in.
func threeOfFour(t *testing.T) *story {
	t.Helper()
	c, err := lab.New(lab.Options{
		PGBin: newest(t), Durability: "quorum", Nodes: 4, Bin: binaries(), Netns: true, TTL: 3 * time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { finish(t, c) })
	s := &story{T: t, Cluster: c, book: ledger.New(2, nil), quorum: true}
	for i, n := range c.Nodes {
		var from []string
		for _, m := range c.Nodes[:max(3, i+1)] {
			from = append(from, fmt.Sprintf("%q", m.Address))
		}
		members := "postgres {\n  members_from = [" + strings.Join(from, ", ") + "]\n"
		s.do(n.WriteConfig(strings.Replace(n.DefaultConfig(), "postgres {\n", members, 1)))
		s.do(n.StartEtcd())
	}
	for _, n := range c.Nodes[:3] {
		s.do(n.StartSupervisor())
	}
	s.healthy(c.Nodes[3])
	return s
}

// recipe carries out a section of docs/members.md, which must consist of these parts. The words are
// pairs: a word of the page, and what stands for it.
func (s *story) recipe(section string, words []string, parts ...recipePart) {
	s.Helper()
	for _, b := range commands(s.T, "members.md") {
		if b.section != section {
			continue
		}
		if len(parts) == 0 || parts[0].where != b.where {
			s.Fatalf("%s: the page has unexpected commands for %s", section, b.where)
		}
		for _, n := range parts[0].nodes {
			s.carryOut(b, n, words)
		}
		if parts[0].then != nil {
			parts[0].then()
		}
		parts = parts[1:]
	}
	if len(parts) > 0 {
		s.Fatalf("%s: the page has no commands for %s", section, parts[0].where)
	}
}

// carryOut runs a block of commands on a node. The method perform knows the commands of systemd.
func (s *story) carryOut(b block, n *lab.Node, words []string) {
	s.Helper()
	words = append([]string{"/etc/pgvigil/pgvigil.hcl", n.ConfigFile(), "SOCKET_DIR", n.SocketDir()}, words...)
	for _, line := range b.lines {
		line = strings.NewReplacer(words...).Replace(line)
		args, ok := strings.CutPrefix(line, "pgvigil ")
		switch {
		case ok:
			s.pgvigil(n, strings.Fields(args)...)
		case line == "systemctl disable --now pgvigil" && n.SupervisorPID() == 0: // it has ended by itself
		case line == "systemctl disable --now pgvigil-dcs":
			s.do(n.KillEtcd())
		default:
			s.perform(block{lines: []string{line}}, n)
		}
	}
}

// replaceBroken loses a host with all its disks, and sets up another host with its name.
func (s *story) replaceBroken(n *lab.Node) {
	s.Helper()
	s.do(n.KillHost())
	for _, dir := range []string{"disk", "state", "run", "etcd"} {
		s.do(clear(filepath.Join(n.Dir(), dir)))
	}
	s.do(n.HealNetwork())
	s.recipe("Replacing a broken host", nil, recipePart{where: "the host that takes its place", nodes: []*lab.Node{n}})
	s.healthy()
}

// moveHost gives a standby another address.
func (s *story) moveHost(n *lab.Node, to string) {
	s.Helper()
	moved := []*lab.Node{n}
	s.recipe("Changing the address of a host", []string{"OLD_ADDRESS", n.Address, "NEW_ADDRESS", to},
		recipePart{where: "the host that moves", nodes: moved, then: func() { s.do(n.ChangeAddress(to)) }},
		recipePart{where: "every host", nodes: s.Nodes}, recipePart{where: "the other hosts", nodes: s.OtherNodes(n)},
		recipePart{where: "the host that has moved", nodes: moved})
	s.healthy()
}

// dismantle dismantles the cluster. The first command is interrupted, and a supervisor is killed.
// Then PostgreSQL of the last primary becomes an ordinary server.
func (s *story) dismantle(standbys []*lab.Node) {
	s.Helper()
	server := s.postmaster(s.primary)
	if _, err := s.primary.RunPgvigil("dismantle", "--yes", "--timeout", "1ms"); err == nil {
		s.Error("the command did not wait")
	}
	s.do(standbys[0].KillSupervisor())
	s.do(standbys[0].StartSupervisor())
	last := []*lab.Node{s.primary}
	s.recipe("Dismantling a cluster",
		[]string{"pgvigil dismantle", "pgvigil dismantle --yes"},
		recipePart{where: "the leader's host", nodes: last, then: func() { s.checkDismantled(server, standbys) }},
		recipePart{where: "every host", nodes: s.Nodes}, recipePart{where: "the host of the last primary", nodes: last},
		recipePart{where: "the host of the last primary, with Debian"}) // TestSystemd runs these commands

	for _, n := range []*lab.Node{s.primary, standbys[0]} {
		s.do(n.PgCtl(s.Context(), "start", "-w", "-l", n.PostgresLog()))
	}
	if got := s.valueOn(standbys[0], "select pg_is_in_recovery()"); got != "t" {
		s.Error("PostgreSQL of a former standby accepts writes")
	}
	const settings = "select concat_ws(' ', pg_is_in_recovery(), current_setting('restart_after_crash'), " +
		"current_setting('max_connections'), (select count(*) from pg_replication_slots))"
	if got := s.valueOn(s.primary, settings); got != "f on 50 0" {
		s.Errorf("the ordinary server: %s", got)
	}
	s.checkLedger()
}

// checkDismantled checks the state after pgvigil dismantle: PostgreSQL of the primary goes on, and
// clients have noticed nothing. No supervisor runs, also if somebody starts it again.
func (s *story) checkDismantled(server int, standbys []*lab.Node) {
	s.Helper()
	s.moreAcks(50)
	s.stopWriting()
	if all := s.book.Totals(); all.Failed+all.Unknown > 0 {
		s.Errorf("clients noticed: %+v, longest gap %s", all, s.book.LongestGap(boottime.Instant(0)))
	}
	if epoch, err := s.ReadEpoch(s.Context()); err == nil {
		s.Errorf("epoch %d is still in the DCS", epoch)
	}
	for _, n := range append([]*lab.Node{s.primary}, standbys...) {
		s.eventually("the supervisor of "+n.Name+" has ended", func() bool { return n.SupervisorPID() == 0 })
		s.do(n.StartSupervisor())
		s.eventually("the supervisor of "+n.Name+" does not come back", func() bool { return n.SupervisorPID() == 0 })
	}
	if s.postmaster(s.primary) != server {
		s.Error("PostgreSQL was restarted")
	}
	for _, n := range standbys {
		if pid, err := n.PostmasterPID(); err == nil {
			s.Errorf("PostgreSQL of %s runs (%d)", n.Name, pid)
		}
	}
}

// checkLedger checks that the last primary has all acknowledged writes.
func (s *story) checkLedger() {
	s.Helper()
	conn, err := s.primary.ConnectSuperuser(s.Context())
	s.do(err)
	defer conn.Close(s.Context())
	report, err := s.book.Verify(s.Context(), conn)
	s.do(err)
	if report.LostWrites() > 0 || len(report.Phantom) > 0 {
		s.Errorf("the data of the last primary: %s", report)
	}
}
