// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// The site of the classic guide to Patroni: PostgreSQL from the source in /opt, a data directory directly
// below /opt, two subnets, and the virtual address in a third one that only node1 and node2 can have.
const (
	classicMembers = " --members node1=10.0.0.1,node2=10.0.0.2,node3=10.0.1.3 --vip-members node1,node2 --clients 10.1.0.0/24,10.2.0.0/24"
	classicSetup   = "pgvigil setup --yes --apply --cluster demo --vip 10.0.2.100 --data-dir /opt/pgdata17.4 --socket-dir /tmp" + classicMembers
	bringSecret    = "scp root@10.0.0.1:/etc/pgvigil/cluster.secret /etc/pgvigil/"
)

// TestClassicSite sets this site up, and then does the work of a first month on the same cluster, while
// clients write.
func TestClassicSite(t *testing.T) {
	g := newGuide(t, imitatedEL9, func(g *guide) {
		g.timed("Install")
		g.do(g.hosts[0], "mv /usr/pgsql-17 /opt/pgsql && ln -sf /opt/pgsql/bin/psql /usr/bin/psql")
	})
	g.vip, g.socketDir, g.system.pgBin, g.system.dataDir = "10.0.2.100", "/tmp", "/opt/pgsql/bin", "/opt/pgdata17.4"
	g.routeClassicSite()
	g.boot()
	g.steps(
		stage{"patroni.yml imported", g.importedPasted},
		stage{"mistakes refused", g.mistakesRefused},
		stage{"installed", g.installedClassic},
		stage{"client networks", g.clientNetworks},
		stage{"primary in the other subnet", g.ledFromOtherSubnet},
		stage{"roles through PgBouncer", g.rolesThroughPgBouncer},
		stage{"max_connections", g.moreConnections},
		stage{"secret rotated", g.rotated},
		stage{"host replaced", g.hostReplaced},
		stage{"second cluster", g.secondCluster},
		stage{"console", g.consoleOpens},
		stage{"virtual address withdrawn", g.vipWithdrawn},
		stage{"nothing lost", g.nothingLost},
	)
}

// routeClassicSite makes the hub a router between the subnets. The test's clients have one address in
// each of three networks, of which the last one must not get in.
func (g *guide) routeClassicSite() {
	in := func(netns string, lines ...string) {
		for _, line := range lines {
			ip(g.T, "-n "+netns+" "+line)
		}
	}
	in(g.hub, "address add 10.0.0.253/24 dev br0", "address add 10.0.2.253/24 dev br0")
	g.hosts[2].address = "10.0.1.3"
	for _, name := range []string{"others", "strangers"} {
		plug(g.T, g.hub, name, "10.0.0.254/24")
	}
	for name, address := range map[string]string{"node3": "10.0.1.3", "clients": "10.1.0.1", "others": "10.2.0.1", "strangers": "10.3.0.1"} {
		gateway := address[:strings.LastIndex(address, ".")] + ".253"
		in(g.hub, "link set "+name+" nomaster", "address add "+gateway+"/24 dev "+name)
		in(g.hub+"-"+name, "address flush dev eth0", "address add "+address+"/24 dev eth0", "route add default via "+gateway)
	}
	for _, h := range g.hosts[:2] {
		in(h.netns, "route add default via 10.0.0.253")
	}
	if out, err := exec.Command("ip", "netns", "exec", g.hub, "sysctl", "net.ipv4.ip_forward=1").CombinedOutput(); err != nil {
		g.Fatalf("%v: %s", err, out)
	}
}

// importedPasted imports a patroni.yml for these paths, with the no-break spaces and line ends that it
// has after it was copied from a web page.
func (g *guide) importedPasted() {
	const pasted = `scope: demo
name: node1
restapi:
  listen: 10.0.0.1:8008
  connect_address: 10.0.0.1:8008
etcd3:
  hosts: 10.0.0.1:2379,10.0.0.2:2379,10.0.1.3:2379
bootstrap:
  dcs:
    ttl: 30
    postgresql:
      use_pg_rewind: true
  pg_hba:
  - host replication replicator 10.0.0.0/16 md5
  - host all all 10.1.0.0/24 md5
  users:
    admin:
      password: admin
postgresql:
  listen: 10.0.0.1:5432
  connect_address: 10.0.0.1:5432
  data_dir: /opt/pgdata17.4
  bin_dir: /opt/pgsql/bin/
  pgpass: /tmp/pgpass
  authentication:
    replication:
      username: replicator
      password: replicator
    superuser:
      username: postgres
      password: postgres
  parameters:
    unix_socket_directories: '/tmp'
`
	h := g.hosts[0]
	text := strings.NewReplacer("  ", "\u00a0\u00a0", "\n", " \r\n").Replace(pasted)
	if err := os.WriteFile(h.Path("/root/patroni.yml"), []byte(text), 0o600); err != nil {
		g.Fatal(err)
	}
	g.do(h, "pgvigil import patroni patroni.yml -c /srv/imported && pgvigil config validate /srv/imported")
	config := strings.Join(strings.Fields(g.do(h, "cat /srv/imported/pgvigil.hcl")), " ")
	for _, line := range []string{`data_dir = "/opt/pgdata17.4"`, `bin_dir = "/opt/pgsql/bin`, `socket_dir = "/tmp"`, "10.1.0.0/24 md5"} {
		if !strings.Contains(config, line) {
			g.Errorf("the import lacks %s:\n%s", line, config)
		}
	}
}

// fails runs a command that must fail and say something.
func (g *guide) fails(h *guideHost, line string, says ...string) {
	g.Helper()
	out, err := h.sh(g.ctx, line)
	for _, text := range says {
		if err == nil || !strings.Contains(out, text) {
			g.Errorf("%s must fail with %q: %v\n%s", line, text, err, out)
		}
	}
}

// mistakesRefused ensures that setup changes nothing after a mistake, and that it can go on after a
// product has refused its file.
func (g *guide) mistakesRefused() {
	h, first := g.hosts[0], classicSetup+" --secrets new"
	g.fails(h, strings.Replace(first, "--vip-members node1,node2", "", 1), "--vip-members")
	g.do(h, "systemd-run --quiet --unit squatter --socket-property=ListenStream=5001 true")
	g.fails(h, first, "haproxy needs :5001", "nothing was changed")
	g.do(h, "systemctl stop squatter.socket")
	if plan := g.do(h, first+" --dry-run"); !strings.Contains(plan, "create /opt/pgdata17.4 for the user postgres") {
		g.Errorf("plan:\n%s", plan)
	}
	g.do(h, `test -z "$(ls -A /etc/pgvigil)" && test ! -e /opt/pgdata17.4`)

	g.do(h, "cp /etc/haproxy/haproxy.cfg before.cfg && groupmod -n away haproxy")
	g.fails(h, first, "haproxy refuses the new file", "done    create /opt/pgdata17.4", "run the same command again")
	g.do(h, "cmp /etc/haproxy/haproxy.cfg before.cfg && ! systemctl is-active pgvigil && groupmod -n haproxy away")
	g.do(h, first)
	g.do(h, "cmp /etc/haproxy/haproxy.cfg.~1~ before.cfg")

	g.fails(g.hosts[1], first, "node1 runs with another secret")
	g.fails(h, classicSetup+" --durability async", `+ durability = "async"`, "--force")
}

func (g *guide) installedClassic() {
	g.everywhere(g.hosts[1:], func(h *guideHost) error {
		_, err := h.sh(g.ctx, bringSecret+" && "+classicSetup)
		return err
	})
	g.eventually("two standbys", func() error {
		_, err := g.hosts[0].sh(g.ctx, "pgvigil list --check")
		return err
	})
	g.sql("create role app login password 'change me'")
	g.sql("create database app owner app")
	g.well()
	g.write()
	for _, h := range g.hosts {
		g.do(h, `test "$(stat -c '%U %a' /opt)" = 'root 755' && test -S /tmp/.s.PGSQL.5432 && firewall-cmd --state && pgvigil doctor`)
	}
	g.do(g.hosts[2], "! systemctl is-enabled keepalived && ! grep keepalived /etc/pgvigil/pgvigil.hcl")
}

// sql runs a statement on the primary as the superuser.
func (g *guide) sql(statement string) string {
	g.Helper()
	return g.do(g.leader(), g.psql()+` -XAtc "`+statement+`"`)
}

// connect logs in from a network namespace of clients.
func (g *guide) connect(from, settings string) error {
	config, err := pgx.ParseConfig("host=" + g.vip + " user=app password='change me' dbname=app connect_timeout=2 " + settings)
	if err != nil {
		return err
	}
	config.DialFunc, config.DefaultQueryExecMode = lab.DialFrom(g.hub+"-"+from), pgx.QueryExecModeExec
	conn, err := pgx.ConnectConfig(g.ctx, config)
	if err != nil {
		return err
	}
	defer conn.Close(g.ctx)
	_, err = conn.Exec(g.ctx, "select")
	return err
}

// clientNetworks also ensures that firewalld keeps clients from etcd and from PostgreSQL itself.
func (g *guide) clientNetworks() {
	for _, port := range []string{"port=5000", "port=5001", "port=6432"} {
		if err := errors.Join(g.connect("clients", port), g.connect("others", port)); err != nil {
			g.Errorf("%s: %v", port, err)
		}
		if g.connect("strangers", port) == nil {
			g.Errorf("%s lets a stranger in", port)
		}
	}
	for _, address := range []string{"10.0.0.1:2379", "10.0.0.1:2380", "10.0.0.1:5432"} {
		if conn, err := lab.DialFrom(g.hub+"-clients")(g.ctx, "tcp", address); err == nil {
			conn.Close()
			g.Errorf("a client reaches %s", address)
		}
	}
}

func (g *guide) ledFromOtherSubnet() {
	g.bounded(g.during("switchover to the other subnet", func() {
		if g.leader() != g.hosts[2] {
			g.do(g.hosts[0], "pgvigil switchover --yes --candidate node3")
		}
	}))
	g.do(g.hosts[2], "PGPASSWORD='change me' psql -h 127.0.0.1 -p 6432 -U app -c select")
	for _, h := range g.hosts[:2] {
		g.do(h, "systemctl stop keepalived")
	}
	// Keepalived would take the address within a second, and the check needs longer to notice.
	g.eventually("the missing address is noticed", func() error {
		if _, err := g.hosts[2].sh(g.ctx, "pgvigil list --check"); err == nil {
			return errors.New("list --check passes")
		}
		return nil
	})
	if g.hosts[2].has(g.vip) {
		g.Error("node3 has the virtual address")
	}
	for _, h := range g.hosts[:2] {
		g.do(h, "systemctl start keepalived")
	}
	g.well()
}

func (g *guide) rolesThroughPgBouncer() {
	g.sql("create role late login password 'first'")
	const login = "port=6432 user=late sslmode=require password="
	if err := g.connect("clients", login+"first"); err != nil {
		g.Fatal(err)
	}
	g.sql("alter role late password 'second'")
	if g.connect("clients", login+"first") == nil {
		g.Error("the old password still works")
	}
	if err := g.connect("clients", login+"second"); err != nil {
		g.Error(err)
	}
	if err := g.connect("clients", login+"second sslmode=verify-full sslrootcert="+g.hosts[0].Path("/etc/pgbouncer/pgvigil-ca.pem")); err != nil {
		g.Error(err)
	}
	if plain := g.sql("select count(*) from pg_stat_ssl join pg_stat_activity using (pid) where datname = 'pooled' and usename = 'app' and not ssl"); plain != "0" {
		g.Errorf("PgBouncer has %s connections without TLS", plain)
	}
}

func (g *guide) moreConnections() {
	g.bounded(g.during("max_connections raised", func() {
		g.do(g.hosts[0], "pgvigil set postgres.parameters.max_connections=300 && pgvigil restart --pending --yes")
	}))
	for _, h := range g.hosts {
		if got := g.do(h, g.psql()+" -XAtc 'show max_connections'"); got != "300" {
			g.Errorf("%s has max_connections = %s", h.name, got)
		}
	}
}

// rotated replaces the secret with one command on each host. No client may see an error.
func (g *guide) rotated() {
	const files = "cat /etc/pgvigil/{cluster.secret,{replication,api,pgbouncer}.password}"
	old, leader := strings.Fields(g.do(g.hosts[0], files)), g.leader()
	direct, pooled := g.direct.Ledger.Totals(), g.pooled.Ledger.Totals()
	history := g.do(leader, "pgvigil history")
	g.bounded(g.during("secret rotated", func() {
		const take = "ssh root@10.0.0.2 cat /etc/pgvigil/cluster.secret.new | pgvigil secret rotate --from -"
		g.do(g.hosts[1], "pgvigil secret rotate --new")
		g.fails(g.hosts[1], "pgvigil secret status", "lacks the new secret")
		g.fails(g.hosts[0], "pgvigil secret rotate --new", "node2 has begun a rotation")
		g.do(g.hosts[0], take)
		g.do(g.hosts[2], take+" --wait")
		g.eventually("all hosts have ended", func() error {
			var errs []error
			for _, h := range g.hosts {
				_, err := h.sh(g.ctx, "pgvigil secret status")
				errs = append(errs, err)
			}
			return errors.Join(errs...)
		})
	}))
	if n := errorsSince(g.direct, direct) + errorsSince(g.pooled, pooled); n > 0 || g.leader() != leader {
		g.Errorf("clients have seen %d errors, and %s leads after %s", n, g.leader().name, leader.name)
	}
	if now := g.do(leader, "pgvigil history"); now != history {
		g.Errorf("the history was:\n%s\nand is:\n%s", history, now)
	}
	fresh := g.do(g.hosts[0], files)
	for _, h := range g.hosts {
		if g.do(h, files) != fresh {
			g.Errorf("%s has other secrets than node1", h.name)
		}
		g.do(h, "test ! -e /etc/systemd/system/pgvigil-rotate.service")
		g.do(h, "! grep -rlF -e "+strings.Join(old, " -e ")+" /etc/pgvigil /etc/pgbouncer")
	}
	replicate := "PGPASSWORD=%s psql 'host=" + leader.address + " user=replicator dbname=postgres' -c select"
	g.fails(g.hosts[0], fmt.Sprintf(replicate, old[1]), "password authentication failed")
	g.do(g.hosts[0], fmt.Sprintf(replicate, strings.Fields(fresh)[1]))
}

// hostReplaced loses a host that may have the virtual address, and sets up a new one with the same
// commands. Its etcd and routers must work, so that the cluster survives the loss of another host.
func (g *guide) hostReplaced() {
	g.bounded(g.during("node2 replaced", func() {
		lost := g.hosts[1]
		g.powerOff(lost)
		h := g.host(lost.name, g.root)
		h.address, h.netns, g.hosts[1] = lost.address, lost.netns, h
		ip(g.T, "-n "+g.hub+" link set "+h.name+" up")
		if err := h.boot(g.ctx); err != nil {
			g.Fatal(err)
		}
		g.do(h, bringSecret+" && "+classicSetup)
	}))
	g.bounded(g.during("node1 lost, and back", func() { g.cutPower(g.hosts[0]) }))
}

func (g *guide) secondCluster() {
	const setup = "pgvigil setup --yes --apply --cluster shop --port-offset 10 --vip 10.0.2.101" + classicMembers
	const shop = "pgvigil -c /etc/pgvigil/shop "
	g.fails(g.hosts[0], strings.Replace(setup, "--port-offset 10", "", 1), "--port-offset")
	direct, pooled := g.direct.Ledger.Totals(), g.pooled.Ledger.Totals()
	g.during("second cluster", func() {
		g.do(g.hosts[0], setup+" --secrets new")
		g.everywhere(g.hosts[1:], func(h *guideHost) error {
			_, err := h.sh(g.ctx, "install -d /etc/pgvigil/shop && scp root@10.0.0.1:/etc/pgvigil/shop/cluster.secret /etc/pgvigil/shop/ && "+setup)
			return err
		})
		healthy := func() error {
			_, err := g.hosts[0].sh(g.ctx, shop+"list --check")
			return err
		}
		g.eventually("the second cluster is healthy", healthy)
		for _, h := range g.hosts {
			_, _ = h.sh(g.ctx, `runuser -u postgres -- psql -h /run/postgresql -p 5442 -c "create role shop login password 'shop'"`) // only on the primary
		}
		g.do(g.hosts[0], shop+"switchover --yes")
		g.eventually("the second cluster is healthy again", healthy)
		for _, port := range []string{"5010", "5011", "6442"} {
			g.eventually("port "+port, func() error {
				return g.connect("clients", "host=10.0.2.101 user=shop password=shop dbname=postgres port="+port)
			})
		}
	})
	if n := errorsSince(g.direct, direct) + errorsSince(g.pooled, pooled); n > 0 {
		g.Errorf("the clients of the first cluster have seen %d errors", n)
	}
	for _, h := range g.hosts {
		if out := g.do(h, shop+"doctor && "+setup+" && "+classicSetup); strings.Count(out, "Nothing to change.") != 2 {
			g.Errorf("%s:\n%s", h.name, out)
		}
	}
}

// vipWithdrawn changes an answer: node1 must no longer have the virtual address.
func (g *guide) vipWithdrawn() {
	setup := strings.Replace(classicSetup, "--vip-members node1,node2", "--vip-members node2", 1) + " --force"
	g.fails(g.hosts[0], setup+" --etcd https://10.0.0.1:2379", "another etcd")
	g.bounded(g.during("virtual address withdrawn", func() {
		for _, h := range g.hosts {
			g.do(h, setup)
		}
	}))
	g.do(g.hosts[0], "! systemctl is-active keepalived && ! systemctl is-enabled keepalived && systemctl is-active keepalived-shop")
}

// consoleOpens asks for the console as a browser does that trusts only the certificate for browsers.
// TestCertificatesExpire shows with Chromium that this certificate is good for no other site.
func (g *guide) consoleOpens() {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(g.do(g.hosts[0], "pgvigil certificates browser 2>/dev/null")))
	client := http.Client{Transport: &http.Transport{
		DialContext: lab.DialFrom(g.hub + "-clients"), TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true,
	}}
	for _, host := range []string{"10.0.0.1", "10.0.0.2", "10.0.1.3", g.vip} {
		answer, err := client.Get("https://" + host + ":8008/ui/")
		if err != nil {
			g.Fatal(err)
		}
		if answer.Body.Close(); answer.StatusCode != http.StatusOK {
			g.Errorf("%s: %s", host, answer.Status)
		}
	}
}
