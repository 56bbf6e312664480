// SPDX-License-Identifier: Apache-2.0

package render

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// demo is an ordinary cluster with three members. The members of uneven have IPv6 addresses, host
// names and unusual ports.
var (
	demo = Cluster{Name: "demo", User: "postgres", Platform: platform.Debian, Members: []Member{
		member("mdw", "10.0.0.1"), member("standby", "10.0.0.2"), member("standby1", "10.0.0.3"),
	}}
	uneven = Cluster{Name: "uneven", User: "pg", Platform: platform.Debian, Members: []Member{
		{Name: "a", Host: "fd00::1", Port: 5433, APIHost: "fd00:1::1", APIPort: 9008}, member("b", "localhost"),
	}}
	// second is a further cluster on hosts with EL 8, for some networks only.
	second = Cluster{
		Name: "shop", User: "postgres", Platform: platform.EL8.For("shop"), Instance: "shop", Members: demo.Members,
		Allowed: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24"), netip.MustParsePrefix("fd00::/64")},
	}
)

func member(name, host string) Member {
	return Member{Name: name, Host: host, Port: 5432, APIHost: host, APIPort: 8008}
}

const (
	socket    = "/run/haproxy/admin.sock"
	trackFile = "/run/pgvigil/keepalived/vrrp"
	caFile    = "/etc/pgvigil/ca.crt"
	clientPEM = "/etc/haproxy/pgvigil-client.pem"
)

var haproxies = map[string]HAProxy{
	"haproxy.cfg": {
		Cluster: demo, Suggest: true, Socket: socket, MasterSocket: platform.Debian.HAProxyMaster, WritePort: WritePort,
		TTLSeconds: 30,
		Primary:    Section{Name: "primary", Check: "/primary", Cut: true},
		Replica:    Section{Name: "replica", Check: "/replica?lag=16MB"},
	},
	"haproxy_tls.cfg": {
		Cluster: uneven, Socket: socket, MasterSocket: platform.Debian.HAProxyMaster, WritePort: WritePort,
		TLS: &CheckTLS{CAFile: caFile, ClientCert: clientPEM}, TTLSeconds: 30,
		Primary: Section{Name: "writes", Check: "/primary", Pushed: true},
		Replica: Section{Name: "reads", Check: "/replica?lag=16MB&tag_site=a+b%23c", Cut: true, Pushed: true},
	},
	"haproxy_unverified.cfg": {
		Cluster: demo, Socket: socket, MasterSocket: platform.Debian.HAProxyMaster, WritePort: WritePort,
		TLS: &CheckTLS{}, DynamicServers: true,
		Primary: Section{Name: "primary", Check: "/primary", Cut: true},
		Replica: Section{Name: "replica", Check: "/replica"},
	},
	"haproxy_old.cfg": {
		Cluster: second, Socket: socket, WritePort: 5010, Old: true, TTLSeconds: 5,
		TLS:     &CheckTLS{CAFile: caFile, CASource: "/var/lib/pgvigil/shop/certificates/ca.pem"},
		Primary: Section{Name: "primary", Check: "/primary", Cut: true, Pushed: true},
		Replica: Section{Name: "replica", Check: "/replica", Pushed: true},
	},
	"haproxy_own_file.cfg": {
		Cluster: demo, Socket: socket, MasterSocket: platform.Debian.HAProxyMaster, WritePort: WritePort,
		ManagedFile: "/etc/haproxy/conf.d/pgvigil.cfg",
		Primary:     Section{Name: "primary"}, Replica: Section{Name: "replica"},
	},
}

var keepaliveds = map[string]Keepalived{
	"keepalived_primary.conf": {
		Cluster: demo, Suggest: true, Self: demo.Members[0], VIP: "10.0.0.100/24",
		Interface: "eth0", TrackFile: trackFile,
	},
	"keepalived_haproxy.conf": {
		Cluster: demo, Suggest: true, Self: demo.Members[1], VIP: "10.0.0.100", Interface: "eth0", TrackFile: trackFile,
		Backend: "primary",
	},
	"keepalived_multicast.conf": {
		Cluster: uneven, Self: uneven.Members[1], VIP: "fd00::100/64", Interface: "eth0",
		TrackFile: "/var/lib/vrrp/track",
		Backend:   "writes",
	},
}

var pgbouncers = map[string]PgBouncer{
	"pgbouncer.ini": {
		Cluster: demo, Suggest: true, Port: 6432, SocketDir: "/run/postgresql", Admin: "pgvigil",
		Include: "/var/lib/pgbouncer/databases.ini", Console: "host=/run/postgresql port=6432 user=pgvigil",
	},
	"pgbouncer_haproxy.ini": {
		Cluster: demo, Port: 6433, SocketDir: "/run/pgbouncer", Admin: "boss", Host: "127.0.0.1", HostPort: "5000",
		BehindHAProxy: true,
	},
}

// newerPgBouncers need PgBouncer 1.20 and further files. TestQuickstart in supervisor/e2e runs such a file.
var newerPgBouncers = map[string]PgBouncer{
	"pgbouncer_auth_query.ini": {
		Cluster: second, Port: 6442, SocketDir: "/run/pgbouncer", Admin: "pgvigil", Host: "127.0.0.1", HostPort: "5010",
		BehindHAProxy: true, AuthUser: "pgvigil_pooler", TLS: true,
	},
}

var etcds = map[string]Etcd{
	"etcd.yml": {
		Cluster: demo, Scheme: "http", Self: EtcdMember{"10.0.0.1", "10.0.0.1", "2379"},
		Peers: []EtcdMember{
			{"10.0.0.1", "10.0.0.1", "2379"},
			{"10.0.0.2", "10.0.0.2", "2379"},
			{"10.0.0.3", "10.0.0.3", "2379"},
		},
	},
	"etcd_tls.yml": {
		Cluster: uneven, Scheme: "https", Self: EtcdMember{"db1.example", "db1.example", "12379"},
		Peers: []EtcdMember{{"db1.example", "db1.example", "12379"}, {"fd00::2", "fd00::2", "2379"}},
	},
}

var firewalls = map[string]Firewalld{
	"firewalld.sh": {Cluster: demo, Etcd: []string{"2379", "2380"}, WritePort: WritePort, PoolPort: 6432},
	"firewalld_uneven.sh": {
		Cluster:   Cluster{Name: "uneven", Members: []Member{uneven.Members[0], member("b", "10.0.0.2")}},
		WritePort: 5010, PoolPort: 6442, Direct: true,
	},
}

var scrapes = map[string]Prometheus{
	"prometheus.yml":     {Cluster: demo},
	"prometheus_tls.yml": {Cluster: uneven, TLS: true},
}

func TestGolden(t *testing.T) {
	golden.Compare(t, "testdata/sysctl.conf", Sysctl)
	each(t, haproxies)
	each(t, keepaliveds)
	each(t, pgbouncers)
	each(t, newerPgBouncers)
	each(t, etcds)
	each(t, firewalls)
	each(t, scrapes)
}

// TestPackagedServices compares the firewalld services in the packages with those that render
// creates for the default ports.
func TestPackagedServices(t *testing.T) {
	const dir = "../../../../packaging/root/usr/lib/firewalld/services"
	rendered := firewalls["firewalld.sh"].String()
	for _, name := range []string{"pgvigil-hosts.xml", "pgvigil-clients.xml"} {
		packaged, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if want := name + " << 'XML'\n" + string(packaged) + "XML\n"; !strings.Contains(rendered, want) {
			t.Errorf("%s is not what is rendered:\n%s", name, packaged)
		}
	}
}

func each[T interface{ String() string }](t *testing.T, all map[string]T) {
	for name, model := range all {
		t.Run(name, func(t *testing.T) { golden.Compare(t, "testdata/"+name, model.String()) })
	}
}

// Ensure the priorities of all hosts differ, but by less than 60, the weight of the track file.
// Ensure the greatest priority plus three times this weight is still valid.
func TestPriorities(t *testing.T) {
	c := Cluster{Name: "x"}
	for n := 1; n <= 9; n++ {
		c.Members = append(c.Members, member(string(rune('a'+n)), "10.0.0.1"))
		seen := map[int]bool{}
		least, most := 255, 0
		for _, m := range c.Members {
			p := Keepalived{Cluster: c, Self: m}.Priority()
			seen[p] = true
			least, most = min(least, p), max(most, p)
		}
		if len(seen) != n || least < 1 || most-least >= 60 || most+3*60 > 254 {
			t.Errorf("%d hosts: priorities %v", n, seen)
		}
	}
}
