// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/bare"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/container"
)

// way is a state that only a person can end, and the solution in the documentation. Clients write
// until the cluster has recovered, but play may return earlier.
type way struct {
	name string
	play func(*story)
	// loses says that the solution loses data, as the page states. The lost data are all writes
	// after the clients were stopped.
	loses bool
}

// TestTroubleshoot brings clusters into states that need a person. It then follows
// docs/troubleshoot.md, docs/etcd.md and docs/recovery.md.
func TestTroubleshoot(t *testing.T) {
	t.Parallel()
	for durability, ways := range map[string][]way{
		"quorum": {
			{name: "etcd is restored from a backup", play: restoreEtcd},
			{name: "all hosts were restarted while paused", play: restartPaused},
			{name: "one host is left, with an older disk", play: olderDisk, loses: true},
			{name: "one host is left, and etcd is lost", play: loseMost, loses: true},
			{name: "back to a point in time", play: pointInTime, loses: true},
			{name: "only a backup is left", play: onlyBackup, loses: true},
		},
		"async": {
			{name: "all hosts were restarted while paused", play: restartPaused},
			{name: "standbys that cannot follow", play: cannotFollow},
			{name: "back to a point in time", play: pointInTime, loses: true},
			{name: "only a backup is left", play: onlyBackup, loses: true},
		},
	} {
		t.Run(durability, func(t *testing.T) {
			t.Parallel()
			parameters := map[string]string{"archive_mode": "on"} // for pointInTime
			c := start(t, lab.Options{PGBin: newest(t), Durability: durability, Parameters: parameters})
			for _, w := range ways {
				if !t.Run(w.name, func(t *testing.T) { w.walk(t, c) }) {
					t.Fatal("the cluster is not fit for the next way")
				}
			}
		})
	}
}

func (w way) walk(t *testing.T, c *lab.Cluster) {
	s := begin(t, c)
	w.play(s)
	if !w.loses {
		s.end()
		return
	}
	s.healthy()
	command(s, s.leader(), "checkpoint") // copied standbys regain their votes with the next WAL, which may take 15 s
	s.inStep()
	if report := s.verify(nil); report.LostWrites() > 0 || len(report.Phantom) > 0 {
		s.Errorf("not as it was before: %s", report)
	}
	if s.has("lab.later") {
		s.Error("nothing was lost, so that the state was another one")
	}
	s.watch.Stop()
	for _, sentence := range s.watch.Violations() {
		s.Error(sentence)
	}
}

// restoreEtcd restores a snapshot of etcd from before a switchover. It does so in three cases:
// while the primary runs, while no member runs, and with the cluster's keys deleted and one host
// missing.
func restoreEtcd(s *story) {
	programs, snapshot := s.etcdPrograms(), filepath.Join(s.primary.Dir(), "etcd.snapshot")
	s.do(s.primary.Run(s.Context(),
		programs+"/etcdctl --endpoints="+s.primary.EtcdClientURL()+" snapshot save "+snapshot))
	restore := func(n *lab.Node) { s.restoreSnapshot(n, programs, snapshot) }
	s.do(s.primary.RequestSwitchover(s.Context(), nil))
	s.primary = s.moved()
	s.healthy()
	s.moreAcks(50)

	before := s.epoch()
	s.withoutEtcd(restore)
	s.eventually("the primary writes the records anew", func() bool {
		epoch, err := s.ReadEpoch(s.Context())
		return err == nil && epoch > before
	})
	s.moreAcks(50)
	if now := s.leader(); now != s.primary {
		s.Errorf("%s leads instead of %s", now.Name, s.primary.Name)
	}

	s.loseHosts(s.Nodes...)
	for _, n := range s.Nodes {
		restore(n)
		s.do(n.StartHost())
	}
	s.moreAcks(50)

	missing := s.leader()
	s.loseHosts(s.Nodes...)
	for _, n := range s.Nodes {
		restore(n)
		s.do(n.HealNetwork())
		s.do(n.StartEtcd())
	}
	s.eventually("the keys are deleted", func() bool { return s.DeleteRecords(s.Context()) == nil })
	left := s.OtherNodes(missing)
	for _, n := range left {
		s.do(n.StartSupervisor())
	}
	for _, n := range left {
		s.stuck(n, "M-100")
	}
	s.remedy("M-100", "failover", s.furthest(left))
	s.do(missing.StartHost())
}

// restartPaused switches all hosts off and on while the cluster is paused. Then no member may lead
// without a person. If the hosts are back before the leadership has expired, the leader keeps it
// (P-205).
func restartPaused(s *story) {
	_, err := s.primary.RunPgvigil("pause")
	s.do(err)
	powerCycle(s)
	if s.quorum {
		s.stuck(s.primary, "R-090", "P-205")
		s.remedy("R-090", "failover", s.primary)
	} else {
		s.stuck(s.primary, "V-070", "P-205")
	}
	s.remedy("V-070", "resume", s.primary)
}

// olderDisk loses all hosts but one, and replaces the disk of that host by an older copy. etcd
// keeps its data.
func olderDisk(s *story) {
	left, lost := s.standbys[0], append(s.standbys[1:], s.primary)
	image := filepath.Join(s.Dir, "image")
	s.settle()
	s.do(left.KillHost())
	for _, dir := range []string{"disk", "state"} {
		s.copy(filepath.Join(left.Dir(), dir), filepath.Join(image, dir))
	}
	s.do(left.StartHost())
	s.healthy()
	s.inStep()
	s.later()

	s.loseHosts(s.Nodes...)
	for _, dir := range []string{"disk", "state"} {
		s.copy(filepath.Join(image, dir), filepath.Join(left.Dir(), dir))
	}
	s.do(clear(etcdDir(left))) // as the page describes
	for _, n := range lost {
		s.do(n.HealNetwork())
		s.do(n.StartEtcd())
	}
	s.do(left.StartHost())
	s.stuck(left, "S-230", "R-120") // the rule depends on whether PostgreSQL was started before the DCS answered
	s.remedy("R-230", "failover", left)
	s.replace(lost)
}

// loseMost loses all hosts but one, and so the majority of etcd. The remaining host lacks the last
// writes.
func loseMost(s *story) {
	left, lost := s.standbys[0], append(s.standbys[1:], s.primary)
	s.settle()
	s.do(left.KillHost())
	s.cohort(1, lost...)
	s.later()
	s.loseHosts(lost...)
	s.do(left.StartHost())
	s.obeys(left, "N-030", "N-040")

	members := regexp.MustCompile(`(?s)members = \{.*?\}`)
	alone := fmt.Sprintf("members = { %s = %q }", left.Name, left.EtcdPeerURL())
	s.do(left.WriteConfig(members.ReplaceAllString(left.DefaultConfig(), alone)))
	s.perform(blockWithID(s.T, "etcd.md", "etcd-alone"), left)
	s.do(left.WriteConfig(left.DefaultConfig()))
	s.do(left.ReloadSupervisor())
	s.replace(lost, "etcd")
}

// pointInTime makes a backup with pgBackRest and restores the cluster to an earlier point in time.
// The first attempt goes back too far.
func pointInTime(s *story) {
	chosen := s.primary
	s.archive()
	s.perform(blockWithID(s.T, "backups.md", "first-backup"), chosen)
	early := s.value("select (clock_timestamp() + interval '1 s')::text") // pgBackRest counts whole seconds
	s.moreAcks(50)
	s.do(chosen.RequestSwitchover(s.Context(), s.standbys[0]))
	s.moved()
	s.healthy()
	s.moreAcks(50)
	s.settle()
	moment, timeline := s.value("select clock_timestamp()::text"), s.value("select timeline_id from pg_control_checkpoint()")
	s.later()
	s.backrest(s.leader(), "--stanza=demo check") // returns when the WAL is in the archive

	follow := func(id, to string, nodes ...*lab.Node) {
		for _, n := range nodes {
			s.perform(blockWithID(s.T, "recovery.md", id), n, "2026-03-01 11:50:00+01", to, "TIMELINE", timeline)
		}
	}
	follow("pitr-stop", "", s.Nodes...)
	follow("pitr-restore", early, chosen)
	s.do(chosen.TerminateSupervisor(patience))
	s.do(os.RemoveAll(chosen.DataDir()))
	follow("pitr-restore", moment, chosen)
	follow("pitr-standbys", "", s.OtherNodes(chosen)...)
}

// archive configures all nodes as docs/backups.md describes for pgBackRest.
func (s *story) archive() {
	s.Helper()
	lines := regexp.MustCompile(`(?m)^    (archive|restore)_command = .*\n`).FindAllString(page(s, "backups.md"), -1)
	if len(lines) != 2 {
		s.Fatalf("the page has these lines for an archive: %q", lines)
	}
	for _, n := range s.Nodes {
		s.do(n.WriteFile(n.Dir()+"/pgbackrest.conf", fmt.Sprintf(`[global]
repo1-path=%s/repository
repo1-bundle=y
compress-type=none
lock-path=%[2]s/lock
log-path=%[2]s/log
spool-path=%[2]s/spool
start-fast=y
[demo]
pg1-path=%s
pg1-socket-path=%s
`, s.Nodes[0].Dir(), n.Dir(), n.DataDir(), n.SocketDir())))
		archived := "postgres {\n" + strings.ReplaceAll(strings.Join(lines, ""), "pgbackrest", s.backrestProgram(n))
		s.do(n.WriteConfig(strings.Replace(n.DefaultConfig(), "postgres {\n", archived, 1)))
		s.do(n.ReloadSupervisor())
	}
	s.eventually("the primary archives its WAL", func() bool {
		return strings.Contains(s.value("show archive_command"), "pgbackrest")
	})
}

// backrestProgram returns the command that runs pgBackRest on a node, without arguments. pgBackRest
// comes from the same distribution as PostgreSQL.
func (s *story) backrestProgram(n *lab.Node) string {
	return filepath.Join(s.PGBin(), "../../../../bin/pgbackrest") + " --config=" + n.Dir() + "/pgbackrest.conf"
}

// backrest runs pgBackRest on a node.
func (s *story) backrest(n *lab.Node, arguments string) {
	s.Helper()
	s.do(n.Run(s.Context(), s.backrestProgram(n)+" "+arguments))
}

// cannotFollow gives a standby three kinds of data that cannot follow the leader, while pgvigil may
// not replace them: data of another cluster, unusable data, and data that has diverged from the
// leader's.
func cannotFollow(s *story) {
	n := s.standbys[0]
	s.do(n.KillHost())
	s.do(os.Rename(n.DataDir(), n.DataDir()+".own"))
	foreign, err := bare.New(s.PGBin(), filepath.Join(n.Dir(), "foreign"))
	s.do(err)
	s.do(os.Rename(filepath.Join(foreign.Dir, "data"), n.DataDir()))
	s.do(
		n.WriteConfig(
			strings.Replace(
				n.DefaultConfig(),
				"postgres {\n",
				"postgres {\n  use_rewind = false\n  remove_data_on_rewind_failure = false\n",
				1,
			),
		),
	)
	s.do(n.StartHost())
	s.copied(n, "S-070")

	s.do(n.KillHost())
	s.do(n.WriteFile(filepath.Join(n.DataDir(), "PG_VERSION"), "9\n"))
	s.do(n.StartHost())
	s.copied(n, "S-080")

	s.do(s.primary.RequestSwitchover(s.Context(), n))
	s.primary = s.moved()
	s.healthy()
	conn, err := n.Connect(s.Context())
	s.do(err)
	s.do(n.DropTraffic(lab.Traffic{})) // from now on, there is only the rest of the lease
	_, err = conn.Exec(s.Context(), "create table lab.unsent ()")
	s.do(errors.Join(err, conn.Close(s.Context())))
	s.moved()
	s.do(n.HealNetwork())
	s.copied(n, "S-120")
	s.do(n.WriteConfig(n.DefaultConfig()))
	s.do(n.ReloadSupervisor())
}

// copied waits until the given rule applies on a member, and then clones the member as the page
// describes.
func (s *story) copied(n *lab.Node, rule string) {
	s.Helper()
	s.obeys(n, rule)
	s.eventually("pgvigil list tells why "+n.Name+" does not follow", func() bool {
		out, err := s.leader().RunPgvigil("list")
		return err == nil && strings.Contains(out, "\n"+n.Name+": ")
	})
	s.remedy(rule, "reinit", n)
	s.healthy()
}

// stuck waits until one of the given rules applies on a node, and pgvigil list there reports that
// the cluster accepts no writes.
func (s *story) stuck(n *lab.Node, rules ...string) {
	s.Helper()
	s.obeys(n, rules...)
	s.eventually("pgvigil list on "+n.Name+" says that there is no primary", func() bool { return acceptsNoWrites(n) })
}

// acceptsNoWrites reports whether pgvigil list --check on a node says that there is no leader, or
// that PostgreSQL of the leader is down.
func acceptsNoWrites(n *lab.Node) bool {
	_, err := n.RunPgvigil("list", "--check")
	var exit *exec.ExitError
	return errors.As(err, &exit) && exit.ExitCode() == noLeader
}

func (s *story) obeys(n *lab.Node, rules ...string) {
	s.Helper()
	s.eventually(fmt.Sprintf("%s is at %s", n.Name, rules), func() bool {
		status, err := n.Status(s.Context())
		return err == nil && slices.Contains(rules, status.Rule)
	})
}

// remedy runs the command that docs/troubleshoot.md gives for a rule.
func (s *story) remedy(rule, command string, n *lab.Node) {
	s.Helper()
	row := regexp.MustCompile("(?m)^\\| [^|]*" + rule + "[^|]* \\|.*`(pgvigil " + command + "[^`]*)`").
		FindStringSubmatch(page(s, "troubleshoot.md"))
	if row == nil {
		s.Fatalf("the page does not say pgvigil %s for %s", command, rule)
	}
	s.ask(n, row[1])
}

// ask runs a pgvigil command of a page on a node.
func (s *story) ask(n *lab.Node, line string) {
	s.Helper()
	args := strings.Fields(strings.ReplaceAll(line, "NAME", n.Name))[1:]
	if args[0] == "failover" || args[0] == "reinit" {
		args = append(args, "--yes")
	}
	var out string
	var err error
	var exit *exec.ExitError
	// If etcd has just begun again, pgvigil list may still show the records from before. A new
	// supervisor may not know its data yet.
	early := regexp.MustCompile("has no (member|data that PostgreSQL can be started with)")
	s.eventually("etcd has the record of "+n.Name, func() bool {
		out, err = n.RunPgvigil(args...)
		return !errors.As(err, &exit) || !early.Match(exit.Stderr)
	})
	switch {
	case !errors.As(err, &exit):
		s.do(err)
	// After a restore with asynchronous durability, the node may lead already.
	case !strings.Contains(string(exit.Stderr), n.Name+" leads already"):
		s.Fatalf("%s: %v: %s%s", line, err, out, exit.Stderr)
	}
}

// perform runs a code block of a page on a node. For commands of systemd, it uses functions of the
// lab. More words of the page and what stands for them may be given.
func (s *story) perform(b block, n *lab.Node, words ...string) {
	s.Helper()
	words = append(words, "runuser -u postgres -- ", "", "ETCD_DATA_DIR", etcdDir(n), "DATA_DIR",
		n.DataDir(), "BIN_DIR", s.PGBin())
	for _, line := range b.lines {
		line = strings.NewReplacer(words...).Replace(line)
		switch {
		case line == "systemctl stop pgvigil", line == "systemctl disable --now pgvigil":
			s.do(n.TerminateSupervisor(patience))
		case line == "systemctl start pgvigil", line == "systemctl enable --now pgvigil":
			s.do(n.StartSupervisor())
		case line == "systemctl reload pgvigil":
			s.do(n.ReloadSupervisor())
		case line == "systemctl stop pgvigil-dcs":
			s.do(n.KillEtcd())
		case line == "systemctl start pgvigil-dcs", line == "systemctl enable --now pgvigil-dcs":
			s.do(n.StartEtcd())
		case strings.HasPrefix(line, "pgbackrest "):
			s.backrest(n, strings.TrimPrefix(line, "pgbackrest "))
		case strings.HasPrefix(line, "pgvigil "):
			s.eventually("pgvigil list shows "+n.Name, func() bool {
				out, err := n.RunPgvigil("list")
				return err == nil && strings.Contains(out, "\n"+n.Name+" ") && (acceptsNoWrites(n) || s.primaryIs(n))
			})
			s.ask(n, line)
		default:
			s.do(n.Run(s.Context(), line))
		}
	}
}

func page(s *story, name string) string {
	s.Helper()
	text, err := os.ReadFile("../../docs/" + name)
	s.do(err)
	return string(text)
}

// settle stops the clients and checks that all nodes have what they wrote.
func (s *story) settle() {
	s.Helper()
	s.stopWriting()
	s.verify(nil)
}

// later writes something that the solution will lose.
func (s *story) later() {
	s.Helper()
	command(s, s.leader(), "create table lab.later ()")
}

func (s *story) has(table string) bool {
	return s.value("select to_regclass('"+table+"') is not null") == "t"
}

// value returns the result of a query on the primary as text.
func (s *story) value(sql string) string {
	s.Helper()
	return s.valueOn(s.leader(), sql)
}

// valueOn returns the result of a query on a node as text.
func (s *story) valueOn(n *lab.Node, sql string) string {
	s.Helper()
	conn, err := n.ConnectSuperuser(s.Context())
	s.do(err)
	defer conn.Close(s.Context())
	results, err := conn.PgConn().Exec(s.Context(), sql).ReadAll()
	s.do(err)
	return string(results[0].Rows[0][0])
}

// furthest returns the node with the most WAL, according to pgvigil list.
func (s *story) furthest(nodes []*lab.Node) *lab.Node {
	s.Helper()
	out, err := nodes[0].RunPgvigil("list", "-o", "json")
	s.do(err)
	var list struct {
		Members []struct {
			Name, LSN string
			Timeline  uint32
		}
	}
	s.do(json.Unmarshal([]byte(out), &list))
	place := func(n *lab.Node) (at string) {
		for _, m := range list.Members {
			if high, low, ok := strings.Cut(m.LSN, "/"); ok && m.Name == n.Name {
				at = fmt.Sprintf("%08X %8s%8s", m.Timeline, high, low)
			}
		}
		return at
	}
	return slices.MaxFunc(nodes, func(a, b *lab.Node) int { return strings.Compare(place(a), place(b)) })
}

// loseHosts switches hosts off.
func (s *story) loseHosts(nodes ...*lab.Node) {
	s.Helper()
	for _, n := range nodes {
		s.do(n.KillHost())
	}
}

// replace starts new hosts with the names of lost ones. Their directories are empty, except that of
// etcd. If more contains "etcd", that directory is empty, too.
func (s *story) replace(nodes []*lab.Node, more ...string) {
	s.Helper()
	for _, n := range nodes {
		for _, dir := range append(more, "disk", "state", "run") {
			s.do(clear(filepath.Join(n.Dir(), dir)))
		}
		s.do(n.StartHost())
	}
}

func etcdDir(n *lab.Node) string { return filepath.Join(n.Dir(), "etcd") }

// withoutEtcd calls do for each node while all members of etcd are stopped.
func (s *story) withoutEtcd(do func(*lab.Node)) {
	s.Helper()
	for _, n := range s.Nodes {
		s.do(n.KillEtcd())
	}
	for _, n := range s.Nodes {
		do(n)
	}
	for _, n := range s.Nodes {
		s.do(n.StartEtcd())
	}
}

// etcdPrograms returns a directory with etcdctl and etcdutl. Some distributions have no etcdutl, so
// the programs come from the Debian of TestQuickstart.
func (s *story) etcdPrograms() (dir string) {
	s.Helper()
	root, err := container.SystemRootWithApt()
	s.do(err)
	packages, err := filepath.Glob(root + "/var/cache/apt/archives/etcd-*.deb")
	s.do(err)
	for _, deb := range packages {
		if out, err := exec.Command("dpkg-deb", "-x", deb, filepath.Join(s.Dir, "debian")).CombinedOutput(); err != nil {
			s.Fatalf("%s: %v: %s", deb, err, out)
		}
	}
	return filepath.Join(s.Dir, "debian/usr/bin")
}

// restoreSnapshot replaces the data of a node's etcd by a snapshot, as the page describes. The etcd
// must not run.
func (s *story) restoreSnapshot(n *lab.Node, programs, snapshot string) {
	s.Helper()
	var members []string
	for _, peer := range s.Nodes {
		members = append(members, peer.Name+"="+peer.EtcdPeerURL())
	}
	s.perform(blockWithID(s.T, "etcd.md", "etcd-snapshot"), n, "etcdutl", programs+"/etcdutl", "FILE", snapshot, "NAME", n.Name,
		"MEMBERS", strings.Join(members, ","), "URL", n.EtcdPeerURL())
}

// copy replaces a directory by a copy of another one. The copy has the same owners and modes.
func (s *story) copy(from, to string) {
	s.Helper()
	s.do(os.RemoveAll(to))
	s.do(os.MkdirAll(filepath.Dir(to), 0o755))
	if out, err := exec.Command("cp", "-a", from, to).CombinedOutput(); err != nil {
		s.Fatalf("copy of %s: %v: %s", from, err, out)
	}
}
