// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// releaseSecret is also the secret of the stored samples: see package storedtest.
const releaseSecret = "the secret of the samples"

// TestUpgradeFromRelease upgrades a running cluster from the real programs of each earlier release,
// member by member, and takes it back as docs/upgrade.md says. PGVIGIL_TEST_RELEASES lists the
// directories of these programs. If PGVIGIL_SAMPLES names a directory, the test also saves there
// what each release has stored.
func TestUpgradeFromRelease(t *testing.T) {
	dirs := filepath.SplitList(os.Getenv("PGVIGIL_TEST_RELEASES"))
	if len(dirs) == 0 {
		t.Fatal("PGVIGIL_TEST_RELEASES is not set (make test-long ARGS=upgrade)")
	}
	for _, old := range dirs {
		t.Run(filepath.Base(old), func(t *testing.T) {
			u := beginUpgrade(t, old)
			a, b, c := u.Nodes[0], u.Nodes[1], u.Nodes[2]
			u.makePast()
			if dir := os.Getenv("PGVIGIL_SAMPLES"); dir != "" {
				u.saveSamples(filepath.Join(dir, filepath.Base(old)))
			}

			t.Log("a standby is upgraded, leads, and is lost: an old member takes over")
			u.switchTo(b)
			u.replace(a, binaries())
			u.restartAll(a)
			u.switchTo(a)
			u.loseLeader()

			t.Log("the leader is upgraded; the last old member leads, and is lost: a new member takes over")
			u.switchTo(b)
			u.replace(b, binaries())
			u.restartAll(c)
			u.switchTo(c)
			u.loseLeader()

			t.Log("all members are new, and demand seals")
			history, operation := u.history(c), u.lastOperation(c)
			u.replace(c, binaries())
			u.loseLeader()
			for _, n := range u.Nodes {
				u.eventually(n.Name+" demands seals", func() bool {
					_, err := os.Stat(filepath.Join(n.Dir(), "state", "sealed"))
					return err == nil
				})
			}
			for _, n := range u.Nodes {
				u.replace(n, binaries())
				u.checkKept(n, history, operation)
			}

			t.Log("the way back")
			u.pgvigil(a, "pause")
			leader := u.leader()
			for _, n := range append(u.OtherNodes(leader), leader) {
				u.restartWith(n, old)
			}
			u.pgvigil(leader, "resume")
			u.settle()
			u.switchTo(u.OtherNodes(leader)[0])
			u.end()
		})
	}
}

// upgrade is a story in which each member runs the programs of one release or the other.
type upgrade struct {
	*story
	// bin is the directory from which all nodes start their programs. programs says what belongs
	// there when a node starts.
	bin      string
	programs map[*lab.Node]string
	// restarts says that the old release has restarts, schedules and settings.
	restarts bool
}

func beginUpgrade(t *testing.T, old string) *upgrade {
	dir, err := os.MkdirTemp("", "pgvigil-release.")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	u := &upgrade{story: &story{T: t}, bin: filepath.Join(dir, "bin"), programs: map[*lab.Node]string{}}
	u.do(os.Chmod(dir, 0o755))
	u.install(old)
	// This stands for the plugin of a third party, which nobody builds again.
	plugin := filepath.Join(dir, "pgvigil-plugin-example")
	u.do(os.Link(filepath.Join(u.bin, "plugins", "pgvigil-plugin-example"), plugin))
	c, err := lab.New(lab.Options{
		Bin: u.bin, PGBin: newest(t), Netns: true, Durability: "quorum", TTL: 20 * time.Second, SegmentMB: 1,
		Cluster: "  suspect_after = \"5s\"\n", Embedded: "    heartbeat = \"200ms\"\n    election = \"2s\"\n",
	})
	u.do(err)
	t.Cleanup(func() { finish(t, c) })
	for _, n := range c.Nodes {
		secret := filepath.Join(n.Dir(), "heartbeat.secret")
		u.programs[n] = old
		u.do(n.WriteFile(secret, releaseSecret+"\n"))
		u.do(n.WriteConfig(n.DefaultConfig() + fmt.Sprintf(
			"heartbeats { secret_file = %q }\nrouter \"example\" {\n  path = %q\n  plugin { command = %q }\n}\n",
			secret, filepath.Join(n.Dir(), "routes.json"), plugin)))
	}
	u.do(c.BringUp(t.Context()))
	u.story = beginAt(t, c, pace{connect: time.Second, sample: time.Second, pause: 100 * time.Millisecond})
	return u
}

// install replaces the programs under the running processes, as a package does.
func (u *upgrade) install(from string) {
	u.Helper()
	out, err := exec.Command("sh", "-ec", `rm -rf "$1.new"; cp -rL "$0" "$1.new"; chmod -R a+rX "$1.new"; cd "$1.new"
		mkdir -p -m 755 "$1" "$1/plugins"; for f in pgvigil* plugins/*; do mv "$f" "$1/$f"; done`, from, u.bin).CombinedOutput()
	if err != nil {
		u.Fatalf("programs of %s: %v\n%s", from, err, out)
	}
}

func (u *upgrade) pgvigil(n *lab.Node, args ...string) {
	u.Helper()
	_, err := n.RunPgvigil(args...)
	u.do(err)
}

// makePast lets the old release store as many kinds of records as it has.
func (u *upgrade) makePast() {
	u.switchTo(u.standbys[0])
	leader, standby := u.leader(), u.standbys[1]
	u.pgvigil(leader, "reinit", standby.Name, "--yes")
	u.settle()
	help, _ := leader.RunPgvigil("--help")
	if u.restarts = strings.Contains(help, "\n  restart "); u.restarts {
		u.pgvigil(leader, "set", "postgres.parameters.temp_buffers=9MB")
		u.pgvigil(leader, "restart", standby.Name, "--yes")
		u.settle()
		u.pgvigil(leader, "switchover", "--yes", "--at", time.Now().Add(24*time.Hour).Format(time.RFC3339))
	}
	u.loseLeader()
	u.switchTo(u.OtherNodes(u.leader())[0])
}

// restartAll asks a member for a rolling restart, which old and new supervisors carry out together.
func (u *upgrade) restartAll(n *lab.Node) {
	if !u.restarts {
		return
	}
	before := map[*lab.Node]int{}
	for _, m := range u.Nodes {
		pid, err := m.PostmasterPID()
		u.do(err)
		before[m] = pid
	}
	u.pgvigil(n, "restart", "--all", "--yes")
	u.settle()
	for m, pid := range before {
		if now, err := m.PostmasterPID(); err != nil || now == pid {
			u.Errorf("PostgreSQL of %s was not restarted: %v", m.Name, err)
		}
	}
}

// settle waits until commits count on all members again.
func (u *upgrade) settle() {
	u.Helper()
	u.healthy()
	u.inStep()
	u.do(u.WaitEtcd(u.Context()))
	u.moreAcks(5)
}

// switchTo asks again if necessary, because in earlier releases another member can win.
func (u *upgrade) switchTo(n *lab.Node) {
	u.Helper()
	u.eventually(n.Name+" leads", func() bool {
		leader := u.leader()
		if leader == n {
			return true
		}
		if err := leader.RequestSwitchover(u.Context(), n); err != nil {
			u.Log(err)
		}
		u.settle()
		return false
	})
}

// loseLeader cuts the power of the leader, and starts its host again after the failover.
func (u *upgrade) loseLeader() {
	u.Helper()
	u.primary = u.leader()
	u.do(u.primary.KillHost())
	u.moved()
	u.moreAcks(5)
	u.install(u.programs[u.primary])
	u.do(u.primary.StartHost())
	u.settle()
}

// restartWith starts a new supervisor and a new etcd from the given programs.
func (u *upgrade) restartWith(n *lab.Node, programs string) {
	u.Helper()
	u.programs[n] = programs
	u.install(programs)
	done, err := n.SupervisorDone()
	u.do(err)
	u.do(syscall.Kill(n.SupervisorPID(), syscall.SIGUSR1))
	<-done
	u.do(n.StartSupervisor())
	u.eventually("the new supervisor decides", func() bool {
		status, err := n.Status(u.Context())
		return err == nil && status.Rule != ""
	})
	u.do(n.KillEtcd())
	u.do(n.StartEtcd())
	u.do(u.WaitEtcd(u.Context()))
}

// replace upgrades a member. PostgreSQL and the leadership must go on.
func (u *upgrade) replace(n *lab.Node, programs string) {
	u.Helper()
	state := func() string {
		pid, err := n.PostmasterPID()
		u.do(err)
		epoch, _ := u.leader().LeadingEpoch(u.Context())
		return fmt.Sprintf("postmaster %d in epoch %d", pid, epoch)
	}
	before := state()
	u.restartWith(n, programs)
	u.settle()
	if after := state(); after != before {
		u.Errorf("%s had %s, and now has %s", n.Name, before, after)
	}
}

func (u *upgrade) get(n *lab.Node, path string, into any) {
	u.Helper()
	_, body, err := n.Get(u.Context(), path)
	u.do(err)
	u.do(json.Unmarshal(body, into))
}

// history returns Patroni's form of the history, which all releases have.
func (u *upgrade) history(n *lab.Node) (entries []json.RawMessage) {
	u.get(n, "/history", &entries)
	return entries
}

func (u *upgrade) lastOperation(n *lab.Node) string {
	var status struct {
		Operation struct{ ID, Kind, To string }
	}
	u.get(n, "/v1/status", &status)
	return fmt.Sprint(status.Operation)
}

// checkKept checks that a member still knows the past, and that its old plugin works.
func (u *upgrade) checkKept(n *lab.Node, history []json.RawMessage, operation string) {
	u.Helper()
	if now := u.history(n); len(history) < 5 || len(now) <= len(history) ||
		fmt.Sprintf("%s", now[:len(history)]) != fmt.Sprintf("%s", history) {
		u.Errorf("history of %s: %s\nbefore: %s", n.Name, now, history)
	}
	if now := u.lastOperation(n); now != operation || !strings.Contains(now, string(cluster.Switchover)) {
		u.Errorf("last operation of %s: %s, before: %s", n.Name, now, operation)
	}
	if log, err := os.ReadFile(n.SupervisorLog()); err != nil || strings.Contains(string(log), "record in the dcs ignored") {
		u.Errorf("%s ignored a record (%v)", n.Name, err)
	}
	u.eventually("the old plugin of "+n.Name+" has the present routes", func() bool {
		var routes struct{ Epoch uint64 }
		text, _ := os.ReadFile(filepath.Join(n.Dir(), "routes.json"))
		epoch, _ := u.leader().LeadingEpoch(u.Context())
		return json.Unmarshal(text, &routes) == nil && routes.Epoch == epoch
	})
}

// saveSamples saves the records of the DCS, and the files of the members. Of files with the same
// name, the last one stays.
func (u *upgrade) saveSamples(dir string) {
	save := func(name string, content []byte) {
		path := filepath.Join(dir, name)
		u.do(os.MkdirAll(filepath.Dir(path), 0o755))
		u.do(os.WriteFile(path, content, 0o644))
	}
	keys := append(cluster.AllKeys(), cluster.KeyEvents+u.Nodes[0].Name)
	for _, n := range u.Nodes {
		keys = append(keys, cluster.KeyMember(n.Name), cluster.KeyBallot(n.Name))
		for _, pattern := range []string{"pgvigil.hcl", "*/*.json", "state/*/*.json", "run/*/*.json", "state/*/epoch"} {
			paths, _ := filepath.Glob(filepath.Join(n.Dir(), pattern))
			for _, path := range paths {
				content, err := os.ReadFile(path)
				u.do(err)
				save(strings.TrimPrefix(path, n.Dir()), content)
			}
		}
	}
	for epoch := range cluster.Epoch(20) {
		keys = append(keys, cluster.KeyOfHistory(epoch))
	}
	for _, key := range keys {
		var value json.RawMessage
		if u.ReadRecord(u.Context(), key, &value) == nil {
			save(filepath.Join("dcs", key), value)
		}
	}
}
