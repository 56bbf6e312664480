// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

const (
	guideVIP = "10.0.0.100"
	// clients is the number of clients that write directly. The same number writes through
	// PgBouncer.
	clients = 4
	// etcdSnapshot is a snapshot of etcd from before all failovers.
	etcdSnapshot = "/var/lib/etcd/snapshot"
)

func TestQuickstart(t *testing.T) { followQuickstart(t, debian13) }

func TestQuickstartOnEL8(t *testing.T) { followQuickstart(t, imitatedEL8) }

func TestQuickstartOnEL9(t *testing.T) {
	system := imitatedEL9
	if root := os.Getenv("PGVIGIL_TEST_EL_ROOT"); root != "" {
		system = realEL(root)
	}
	followQuickstart(t, system)
}

// followQuickstart runs the commands of docs/quickstart.md on three hosts with their own systemd.
// Then it checks what the rest of the page promises, while clients write. No other test runs at the
// same time, because clients must not notice the upgrade at all.
func followQuickstart(t *testing.T, system system) {
	g := newGuide(t, system, func(g *guide) { g.timed("Install") })
	g.boot()
	g.steps(
		stage{"installed", g.installed},
		stage{"repeated", g.repeated},
		stage{"switched over", g.switchedOver},
		stage{"stopped", g.stopped},
		stage{"host lost", g.hostLost},
		stage{"supervisor lost", g.supervisorLost},
		stage{"upgraded", g.upgraded},
		stage{"removed", g.removed},
		stage{"nothing lost", g.nothingLost},
	)
}

// TestByHand runs the commands of docs/by-hand.md, which are also those of the last release's quickstart.
func TestByHand(t *testing.T) {
	g := newGuide(t, debian13, func(g *guide) { g.timed("Packages") })
	g.boot()
	g.steps(
		stage{"installed", g.installedByHand},
		stage{"switched over", g.switchedOver},
		stage{"etcd restored", g.etcdRestored},
		stage{"secret rotated", g.rotated},
		stage{"nothing lost", g.nothingLost},
	)
}

func (g *guide) installed() {
	said := g.follow("Set up")
	for _, text := range []string{
		"Plan:", "done    start pgvigil\n", "the copy is /etc/haproxy/haproxy.cfg.~1~", "node1 waits for etcd",
		"postgresql://USER@10.0.0.100:5000/DATABASE", "https://10.0.0.2:8008/ui/", "/etc/pgvigil/api.password",
	} {
		if !strings.Contains(said, text) {
			g.Errorf("setup does not say %q:\n%s", text, said)
		}
	}
	g.eventually("the routers work", func() error {
		_, err := g.hosts[0].sh(g.ctx, "pgvigil list --check && "+g.system.pgBin+"/pg_isready -h 10.0.0.100 -p 5001")
		return err
	})
	g.follow("Connect")
	g.well()
	g.etcdProtected()
	g.write()
}

// repeated ensures that the same commands change nothing, and neither does setup --apply alone.
func (g *guide) repeated() {
	said := g.follow("Set up")
	for _, h := range g.hosts {
		said += g.do(h, "pgvigil setup --yes --apply")
	}
	if n := strings.Count(said, "Nothing to change."); n != 2*len(g.hosts) {
		g.Errorf("%d runs changed nothing:\n%s", n, said)
	}
}

func (g *guide) installedByHand() {
	for _, section := range []string{"Configuration", "etcd", "The cluster", "The way in"} {
		g.timed(section)
	}
	g.well()
	g.etcdProtected()
	g.write()
	g.do(g.hosts[0], "etcdctl --cacert /etc/etcd/ca.pem --cert /etc/etcd/host.pem --key /etc/etcd/host.pem snapshot save "+etcdSnapshot)
}

// etcdProtected ensures that an ordinary account of a host can connect to etcd only until the
// administrator enables the port guard, and to PostgreSQL also afterwards.
func (g *guide) etcdProtected() {
	g.Helper()
	for _, h := range g.hosts {
		connect := "systemd-run --quiet --collect --wait --uid=nobody bash -c '</dev/tcp/" + h.address + "/%d'"
		g.do(h, fmt.Sprintf(connect, 2379))
		g.do(h, "systemctl enable --now pgvigil-ports")
		g.do(h, fmt.Sprintf(connect, 5432))
		if _, err := h.sh(g.ctx, fmt.Sprintf(connect, 2379)); err == nil {
			g.Errorf("an ordinary account of %s can connect to etcd", h.name)
		}
	}
}

// leader returns the host that leads, according to the supervisors.
func (g *guide) leader() *guideHost {
	g.Helper()
	var status struct{ Cluster struct{ Leader string } }
	for _, h := range g.hosts {
		out, err := h.sh(g.ctx, "pgvigil list -o json")
		if err != nil || json.Unmarshal([]byte(out), &status) != nil {
			continue
		}
		for _, leader := range g.hosts {
			if leader.name == status.Cluster.Leader {
				return leader
			}
		}
	}
	g.Fatal("nobody leads")
	return nil
}

// well waits until the cluster is healthy on all hosts, one host has the virtual address, and the
// ports forward to the right servers.
func (g *guide) well() {
	g.Helper()
	g.eventually("all is well", func() error {
		var held []string
		for _, h := range g.hosts {
			if out, err := h.sh(g.ctx, "pgvigil list --check"); err != nil {
				return err
			} else if n := len(up.FindAllString(out, -1)); n < len(g.hosts) {
				return errors.New(out)
			}
			if h.has(g.vip) {
				held = append(held, h.name)
			}
		}
		if len(held) != 1 {
			return fmt.Errorf("the virtual address is on %v", held)
		}
		for port, want := range map[uint16]bool{5000: false, 5001: true, 6432: false} {
			if standby, err := g.ask(port); err != nil || standby != want {
				return fmt.Errorf("port %d leads to a standby: %t (%v)", port, standby, err)
			}
		}
		return nil
	})
}

func (h *guideHost) has(address string) bool {
	out, err := exec.Command("ip", "-n", h.netns, "-o", "address", "show", "to", address).Output()
	return err == nil && len(out) > 0
}

func (g *guide) ask(port uint16) (standby bool, err error) {
	conn, err := pgx.ConnectConfig(g.ctx, g.client("app", port))
	if err != nil {
		return false, err
	}
	defer conn.Close(g.ctx)
	err = conn.QueryRow(g.ctx, "select pg_is_in_recovery()").Scan(&standby)
	return standby, err
}

// client returns how to connect to the virtual address from another host, as the user that the page
// creates.
func (g *guide) client(database string, port uint16) *pgx.ConnConfig {
	g.Helper()
	config, err := pgx.ParseConfig(fmt.Sprintf(
		"host=%s port=%d user=app password='change me' dbname=%s sslmode=disable connect_timeout=1",
		g.vip,
		port,
		database,
	))
	if err != nil {
		g.Fatal(err)
	}
	config.DialFunc = lab.DialFrom(g.hub + "-clients")
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	return config
}

// administrator connects as a superuser. The function write has created this role. Only a superuser
// may read the history of timelines.
func (g *guide) administrator(database string) *pgx.Conn {
	g.Helper()
	config := g.client(database, 5000)
	config.User, config.Password = "administrator", "secret"
	conn, err := pgx.ConnectConfig(g.ctx, config)
	if err != nil {
		g.Fatal(err)
	}
	g.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

// write starts the clients. The clients of PgBouncer use another database. Clients wait some
// seconds for an answer, because those of PgBouncer must wait during a pause, and a busy machine
// may stand still for a moment.
func (g *guide) write() {
	begin := func(database string, port uint16) *ledger.Writer {
		conn := g.administrator(database)
		if _, err := conn.Exec(g.ctx, "create schema lab authorization app"); err != nil {
			g.Fatal(err)
		}
		w := &ledger.Writer{
			Config: g.client(
				database,
				port,
			), Ledger: ledger.New(clients, nil), Pause: 20 * time.Millisecond, Timeout: 5 * time.Second,
		}
		if err := w.Start(g.ctx); err != nil {
			g.Fatal(err)
		}
		g.whole.Cleanup(func() { _ = w.Stop() })
		return w
	}
	g.sql("create role administrator superuser login password 'secret'")
	if _, err := g.administrator("app").Exec(g.ctx, "create database pooled owner app"); err != nil {
		g.Fatal(err)
	}
	g.direct, g.pooled = begin("app", 5000), begin("pooled", 6432)
	g.flows(boottime.Now())
}

// flows waits until clients of both kinds have written since an instant.
func (g *guide) flows(since boottime.Instant) {
	g.Helper()
	g.eventually("writes", func() error {
		if d, p := g.direct.Ledger.AckedAfter(since), g.pooled.Ledger.AckedAfter(since); d < 40 || p < 40 {
			return fmt.Errorf("since then %d writes were acknowledged, %d pooled", d, p)
		}
		return nil
	})
}

// during calls do while clients write, and waits until the cluster is healthy again. It returns how
// long the clients had to wait.
func (g *guide) during(what string, do func()) (direct, pooled time.Duration) {
	g.Helper()
	before, pooledBefore, since := g.direct.Ledger.Totals(), g.pooled.Ledger.Totals(), boottime.Now()
	g.disturbedAt = since
	do()
	g.well()
	g.flows(boottime.Now())
	direct, pooled = g.direct.Ledger.LongestGap(since), g.pooled.Ledger.LongestGap(since)
	g.Logf("%s: no write was acknowledged for %s, with PgBouncer for %s; errors: %d, %d with PgBouncer",
		what, direct.Round(time.Millisecond), pooled.Round(time.Millisecond),
		errorsSince(g.direct, before), errorsSince(g.pooled, pooledBefore))
	return direct, pooled
}

// errorsSince returns how many writes have failed since then, or have an unknown outcome.
func errorsSince(w *ledger.Writer, before ledger.Totals) int {
	now := w.Ledger.Totals()
	return now.Failed - before.Failed + now.Unknown - before.Unknown
}

// bounded fails the test if clients waited longer than a failover may take on a busy machine.
func (g *guide) bounded(direct, pooled time.Duration) {
	g.Helper()
	if longest := max(direct, pooled); longest > machine.StretchLimit(15*time.Second, g.disturbedAt) {
		g.Errorf("clients waited for %s", longest)
	}
}

func (g *guide) switchedOver() {
	old := g.leader()
	g.bounded(g.during("switchover", func() { g.follow("Switching over") }))
	if g.leader() == old {
		g.Errorf("%s still leads", old.name)
	}
}

func (g *guide) stopped() {
	old := g.leader()
	g.bounded(g.during("systemctl stop pgvigil on the primary's host", func() {
		g.do(old, "systemctl stop pgvigil")
		if left := g.do(old, "pgrep -u postgres -x 'postgres|pgvigild|pgvigil-launche' || true"); left != "" {
			g.Errorf("left on %s: %s", old.name, left)
		}
		g.do(old, "systemctl start pgvigil")
	}))
	if g.leader() == old {
		g.Errorf("%s still leads", old.name)
	}
}

// hostLost switches off the primary's host. Another host must take over. After the host is switched
// on again, its services must start by themselves.
func (g *guide) hostLost() {
	old := g.leader()
	g.bounded(g.during("power of the primary's host lost, and back", func() { g.cutPower(old) }))
	if g.leader() == old {
		g.Errorf("%s still leads", old.name)
	}
}

// cutPower switches a host off until the clients write without it.
func (g *guide) cutPower(h *guideHost) {
	g.powerOff(h)
	g.flows(boottime.Now())
	ip(g.T, "-n "+g.hub+" link set "+h.name+" up")
	if err := h.boot(g.ctx); err != nil {
		g.Fatal(err)
	}
}

// powerOff ends a host as a power failure does, so that the others get no message. The network
// namespace keeps the addresses for the next boot.
func (g *guide) powerOff(h *guideHost) {
	g.Helper()
	ip(g.T, "-n "+g.hub+" link set "+h.name+" down")
	if err := h.Close(); err != nil {
		g.Fatal(err)
	}
	h.Container = nil
	if h.has(g.vip) {
		ip(g.T, "-n "+h.netns+" address delete "+g.vip+"/32 dev eth0")
	}
}

// supervisorLost kills the primary's supervisor and prevents its restart. Another member must take
// over, and the old PostgreSQL must have ended, before the lease has expired. The other members
// wait for most of the lease, because the old PostgreSQL still works. The limits have some slack,
// because the test sees the events late.
func (g *guide) supervisorLost() {
	const lease, slack = 5 * time.Second, 2 * time.Second // the ttl of setup
	old := g.leader()
	direct, pooled := g.during("the primary's supervisor killed, and not to be started", func() {
		since := boottime.Now()
		g.do(old, "chmod a-x /usr/bin/pgvigild && systemctl kill -s KILL --kill-who=main pgvigil")
		g.eventually("the former primary has ended", func() error {
			if left := g.do(old, "pgrep -u postgres -x 'postgres|pgvigil-launche' || true"); left != "" {
				return fmt.Errorf("left: %s", left)
			}
			return nil
		})
		if took := boottime.Now().Sub(since); took > lease+machine.StretchLimit(slack, since) {
			g.Errorf("PostgreSQL of %s has ended after %s", old.name, took)
		}
		g.eventually("another leads", func() error {
			if g.leader() == old {
				return errors.New("none does")
			}
			return nil
		})
		g.do(old, "chmod a+x /usr/bin/pgvigild")
	})
	if longest := max(direct, pooled); longest > machine.StretchLimit(lease+slack, g.disturbedAt) {
		g.Errorf("clients waited for %s", longest)
	}
}

// upgraded upgrades the package and restarts the supervisors. Clients must not notice this.
func (g *guide) upgraded() {
	leader, before, pooledBefore := g.leader(), g.direct.Ledger.Totals(), g.pooled.Ledger.Totals()
	began := boottime.Now()
	postmasters := map[string]string{}
	for _, h := range g.hosts {
		postmasters[h.name] = g.postmaster(h)
	}
	g.offer("0.2.0")
	amiss := g.checked(leader)
	direct, pooled := g.during("upgrade of all three hosts", func() { g.follow("Upgrading") })
	if err := amiss(); err != nil {
		g.Errorf("health checks of the primary: %v", err)
	}
	if longest := max(direct, pooled); longest > machine.StretchLimit(time.Second, began) {
		g.Errorf("clients waited for %s", longest)
	}
	if n := errorsSince(g.direct, before) + errorsSince(g.pooled, pooledBefore); n > 0 {
		g.Errorf("clients have seen %d errors", n)
	}
	if now := g.leader(); now != leader {
		g.Errorf("%s leads, before %s", now.name, leader.name)
	}
	for _, h := range g.hosts {
		if now := g.postmaster(h); now != postmasters[h.name] {
			g.Errorf("postmaster of %s: %s, before %s", h.name, now, postmasters[h.name])
		}
		if out := g.do(h, "pgvigil list -o json"); !strings.Contains(out, `"version": "0.2.0"`) {
			g.Errorf("supervisor of %s: %s", h.name, out)
		}
	}
}

// checked sends health checks to a primary, like a load balancer but more often. The returned
// function ends this and returns the last problem. Some failed checks are allowed: a supervisor
// that ends may have just accepted the connection, and a new one may not know enough yet. HAProxy
// in the quickstart gives up a server at the third failed check, 400 ms after the first one.
func (g *guide) checked(h *guideHost) (amiss func() error) {
	ctx, cancel := context.WithCancel(g.ctx)
	client := http.Client{
		Transport: &http.Transport{
			DialContext: lab.DialFrom(
				g.hub + "-clients",
			), DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		}, Timeout: 2 * time.Second,
	}
	const tolerated = 400 * time.Millisecond
	done, began := make(chan error, 1), boottime.Now()
	go func() {
		var problem error
		var failing boottime.Instant // since when all checks have failed; 0 if the last one succeeded
		for ctx.Err() == nil {
			answer, err := client.Head("https://" + h.address + ":8008/primary")
			if err == nil {
				answer.Body.Close()
			}
			if err == nil && answer.StatusCode != http.StatusOK {
				err = errors.New(answer.Status)
			}
			switch now := boottime.Now(); {
			case err == nil:
				failing = 0
			case failing == 0:
				failing = now
			case now.Sub(failing) > machine.StretchLimit(tolerated, began):
				problem = fmt.Errorf("failed for %s: %w", now.Sub(failing), err)
			}
			<-time.After(20 * time.Millisecond)
		}
		done <- problem
	}()
	return func() error {
		cancel()
		return <-done
	}
}

func (g *guide) postmaster(h *guideHost) string {
	g.Helper()
	return g.do(h, "head -1 "+g.system.dataDir+"/postmaster.pid")
}

// etcdRestored restores a snapshot of etcd that is older than all failovers, while clients write.
// The primary must go on.
func (g *guide) etcdRestored() {
	const restore = `
		value() { sed -n "s/^$1: //p" /etc/etcd/etcd.yml; }
		rm -r "$(value data-dir)"
		chown etcd ` + etcdSnapshot + `
		runuser -u etcd -- etcdutl snapshot restore ` + etcdSnapshot + ` --data-dir "$(value data-dir)" --name "$(value name)" \
			--initial-cluster "$(value initial-cluster)" --initial-cluster-token "$(value initial-cluster-token)" \
			--initial-advertise-peer-urls "$(value initial-advertise-peer-urls)"`
	leader := g.leader()
	g.bounded(g.during("etcd restored from a snapshot", func() {
		for _, h := range g.hosts {
			g.do(h, "systemctl stop etcd")
		}
		for _, h := range g.hosts[1:] {
			if out, err := exec.Command("cp", g.hosts[0].Path(etcdSnapshot), h.Path(etcdSnapshot)).CombinedOutput(); err != nil {
				g.Fatalf("%v: %s", err, out)
			}
		}
		for _, h := range g.hosts {
			g.do(h, restore)
		}
		for _, h := range g.hosts {
			g.do(h, "systemctl start --no-block etcd")
		}
	}))
	if now := g.leader(); now != leader {
		g.Errorf("%s leads, before %s", now.name, leader.name)
	}
}

func (g *guide) nothingLost() {
	for database, w := range map[string]*ledger.Writer{"app": g.direct, "pooled": g.pooled} {
		if err := w.Stop(); err != nil {
			g.Fatal(err)
		}
		report, err := w.Ledger.Verify(g.ctx, g.administrator(database))
		if err != nil {
			g.Fatal(err)
		}
		g.Logf("%s: %s", database, report)
		if report.LostWrites() > 0 || len(report.Phantom) > 0 {
			g.Errorf("%s: %s", database, report)
		}
	}
}

// removed removes the package from a host. The host must leave the cluster properly and keep its
// data.
func (g *guide) removed() {
	h := g.hosts[2]
	said := g.follow("Removing")
	for _, text := range []string{"/etc/pgvigil was not deleted", "/var/lib/pgvigil was not deleted", "the data directory of PostgreSQL was not deleted"} {
		if !strings.Contains(said, text) {
			g.Errorf("the removal does not say %q:\n%s", text, said)
		}
	}
	g.do(h, "test -f /etc/pgvigil/pgvigil.hcl && test ! -e /usr/bin/pgvigild && test ! -e /usr/lib/systemd/system/pgvigil.service")
	if left := g.do(h, "pgrep -u postgres -x 'postgres|pgvigild|pgvigil-launche' || true"); left != "" {
		g.Errorf("left: %s", left)
	}
	state := g.do(h, g.system.pgBin+"/pg_controldata "+g.system.dataDir)
	if !regexp.MustCompile(`Database cluster state: +shut down`).MatchString(state) {
		g.Errorf("PostgreSQL was not shut down in order:\n%s", state)
	}
	g.eventually("two members go on", func() error {
		if h := g.leader(); h == g.hosts[2] {
			return errors.New("the one that was removed leads")
		}
		_, err := g.ask(5000)
		return err
	})
	g.cutPower(h)
	g.eventually("Keepalived of the removed host stays out", func() error {
		_, err := h.sh(g.ctx, "journalctl -b -u keepalived | grep -i 'entering fault state'")
		return err
	})
	if h.has(g.vip) {
		g.Errorf("%s has the virtual address after a boot", h.name)
	}
}
