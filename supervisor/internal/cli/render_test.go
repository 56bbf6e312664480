// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

const renderDoc = "../../../docs/render.md"

// withRouters writes the example configuration of mdw with additional blocks.
func withRouters(t *testing.T, blocks string) string {
	t.Helper()
	text, err := os.ReadFile(examples + "three-hosts/mdw.hcl")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "pgvigil.hcl")
	if err := os.WriteFile(file, append(text, blocks...), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Ensure the blocks in the documentation lead to files for the layout that it describes.
func TestRenderDocumented(t *testing.T) {
	raw, err := os.ReadFile(renderDoc)
	if err != nil {
		t.Fatal(err)
	}
	hcl := regexp.MustCompile("(?s)```hcl\n(.*?)```").FindStringSubmatch(string(raw))
	if hcl == nil {
		t.Fatal("the page shows no configuration")
	}
	endpoint, file := serve(t, published(apitest.Primary()), nil), withRouters(t, hcl[1])
	for command, wanted := range map[string][]string{
		"haproxy":   {"bind *:5000", "bind *:5001", "/replica?lag=16MB", "dst 127.0.0.2", "server standby1 10.0.0.3:5432 check port 8008"},
		"pgbouncer": {"listen_port = 6432", "host=127.0.0.1 port=5000", "admin_users = pgvigil"},
		"firewalld": {`port="6432"`, `port="7435"`, `source address="10.0.0.3"`},

		"keepalived --vip 10.0.0.100/24 --interface eth0": {"10.0.0.100/24", "interface eth0", "unicast_src_ip 10.0.0.1", "pgvigil_rank"},
	} {
		got := shell{}.run(t, append(strings.Fields("render "+command), "--config", file, "--endpoint", endpoint)...)
		if got.code != cli.ExitOK || got.err != "" {
			t.Errorf("%s: exit %d, said %q", command, got.code, got.err)
		}
		for _, text := range wanted {
			if !strings.Contains(got.out, text) {
				t.Errorf("%s does not print %q", command, text)
			}
		}
	}
}

// Ensure render works before the password of the REST interface was created.
func TestRenderWithoutPassword(t *testing.T) {
	file := withRouters(t, "")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	changed := regexp.MustCompile(`(?m)^api \{$`).
		ReplaceAllString(string(text),
			"api {\n  auth {\n    username = \"pgvigil\"\n    password_file = \"/does/not/exist\"\n  }")
	if changed == string(text) {
		t.Fatal("the example has no api block")
	}
	if err := os.WriteFile(file, []byte(changed), 0o600); err != nil {
		t.Fatal(err)
	}
	got := shell{}.run(t, "render", "haproxy", "--config", file, "--member", "other=10.0.0.9")
	if got.code != cli.ExitOK || !strings.Contains(got.out, "10.0.0.9") ||
		!strings.Contains(got.err, "/does/not/exist") {
		t.Errorf("exit %d, said %q, printed %.200q", got.code, got.err, got.out)
	}
	if got := (shell{}).run(t, "render", "haproxy", "--config", file); got.code != cli.ExitPermission ||
		!strings.Contains(got.err, "--member") {
		t.Errorf("without members: exit %d, said %q", got.code, got.err)
	}
}

// Ensure the output follows the settings in the blocks.
func TestRenderFollowsTheBlocks(t *testing.T) {
	const (
		haproxy = `router "haproxy" {
  sockets              = ["/run/a.sock"]
  primary_backend      = "writes"
  replica_backend      = "reads"
  max_lag              = "8MB"
  tags                 = { site = "a b" }
  cut_primary_sessions = false
  plugin { command = "/x" }
}
`
		managedFile = `router "haproxy" {
  config_file {
    path         = "/etc/haproxy/conf.d/x.cfg"
    primary_bind = "*:5999"
  }
}
`
		vip = `router "keepalived" {
  vip        = "10.0.0.77"
  track_file = "/run/vrrp/demo"
}
`
		followed = `router "keepalived" {
  vip             = "10.0.0.77"
  follow          = "haproxy"
  haproxy_backend = "writes"
}
`
		bouncer = `router "pgbouncer" {
  consoles = ["host=10.0.0.9 user=x", "host=/run/b port=6433 user=y"]
}
`
		file = `router "pgbouncer" {
  consoles = ["host=/run/b"]
  databases_file {
    path    = "/x/y.ini"
    entries = { a = "" }
  }
}
`
	)
	endpoint := serve(t, published(apitest.Primary()), nil)
	for _, c := range []struct {
		blocks, args string
		has, hasNot  []string
	}{
		{"", "haproxy", []string{`router "haproxy"`, "/replica?lag=16MB", "listen replica\n", "server standby 10.0.0.2:5432 check port 8008\n"},
			[]string{"Only the health checks change these"}},
		{haproxy, "haproxy", []string{"socket /run/a.sock ", "listen writes\n", "listen reads\n", "/replica?lag=8MB&tag_site=a+b\n"},
			[]string{"router", "on-marked-down shutdown-sessions\n"}},
		{managedFile, "haproxy", []string{"# Writes: see /etc/haproxy/conf.d/x.cfg", "-f /etc/haproxy/conf.d\n"},
			[]string{"10.0.0.1", "listen primary"}},
		{managedFile, "pgbouncer", []string{"\n* = host=127.0.0.1 port=5999\n"}, nil},
		{"", "haproxy --member standby=db2:5433 --member x=fd00::7 --member y=[fd00::8]:6000",
			[]string{"server standby db2:5433", "server x [fd00::7]:5432 check port 8008", "server y [fd00::8]:6000", "bind [::]:5000"}, nil},
		{vip, "keepalived --interface ens3", []string{"        10.0.0.77\n", "file /run/vrrp/demo\n", "interface ens3", "d /run/vrrp 0755 postgres"},
			[]string{"pgvigil_rank", "router \""}},
		{vip, "keepalived --member mdw=127.0.0.1",
			[]string{"interface lo\n", "priority 50\n", "        10.0.0.3\n"},
			[]string{"10.0.0.1\n"}},
		{followed, "keepalived --interface ens3 --for standby --vip 10.0.0.77/16", []string{"router_id standby\n", "10.0.0.77/16", "pgvigil_rank weight 60"},
			[]string{"router \""}},
		{haproxy, "keepalived --interface ens3 --vip 10.0.0.9",
			[]string{`haproxy_backend = "writes"`, `vip             = "10.0.0.9"`}, nil},
		{"", "pgbouncer", []string{`router "pgbouncer"`, "%include /var/lib/pgbouncer/databases.ini\n", "admin_users = pgvigil\n"},
			[]string{"\n[databases]"}},
		{haproxy, "pgbouncer", []string{"\n* = host=127.0.0.1 port=5000\n"}, nil},
		{vip, "pgbouncer", []string{"\n* = host=10.0.0.77 port=5432\n"}, nil},
		{vip + bouncer, "pgbouncer",
			[]string{"listen_port = 6433", "unix_socket_dir = /run/b", "admin_users = y"},
			[]string{"router"}},
		{file, "pgbouncer",
			[]string{"%include /x/y.ini\n", "admin_users = pgbouncer\n", "listen_port = 6432"},
			[]string{"\n[databases]"}},
		{"", "etcd", []string{"name: 10.0.0.1\n", "10.0.0.3=http://10.0.0.3:2380"}, nil},
		{"", "etcd --for 10.0.0.3", []string{"name: 10.0.0.3\n", "advertise-client-urls: http://10.0.0.3:2379"}, nil},
		{"", "firewalld", []string{`source address="10.0.0.3"`, `port="2379"`, `port="2380"`,
			`protocol="udp" port="8008"`}, nil},
		{"", "sysctl", []string{"net.ipv4.ip_nonlocal_bind = 1"}, nil},
		{"", "prometheus", []string{`["10.0.0.3:8008"]`, `{scope: "demo", name: "standby1", __scheme__: http}`}, nil},
	} {
		args := append(strings.Fields("render "+c.args), "--endpoint", endpoint, "--config", withRouters(t, c.blocks))
		got := shell{}.run(t, args...)
		if got.code != cli.ExitOK || got.err != "" {
			t.Errorf("%s: exit %d, said %q", c.args, got.code, got.err)
		}
		for _, text := range c.has {
			if !strings.Contains(got.out, text) {
				t.Errorf("%s: no %q in\n%s", c.args, text, got.out)
			}
		}
		for _, text := range c.hasNot {
			if strings.Contains(got.out, text) {
				t.Errorf("%s: %q in\n%s", c.args, text, got.out)
			}
		}
	}
}

// Ensure render uses this member and the members given with --member if no supervisor answers.
func TestRenderWithoutSupervisor(t *testing.T) {
	closed, file := plugintest.FreeAddress(t), withRouters(t, "")
	got := shell{}.run(t, "render", "haproxy", "--endpoint", closed, "--config", file)
	if got.code != cli.ExitError || !strings.Contains(got.err, "refuses connections") ||
		!strings.Contains(got.err, "--member NAME=HOST") ||
		got.out != "" {
		t.Errorf("got %d %q %q", got.code, got.err, got.out)
	}
	got = shell{}.run(t, "render", "haproxy", "--member", "standby=10.0.0.2", "--endpoint", closed, "--config", file)
	if got.code != cli.ExitOK || !strings.Contains(got.err, "only this member and the members that you named") ||
		strings.Count(got.out, "server mdw 10.0.0.1:5432 check port 8008") != 2 ||
		strings.Count(
			got.out,
			"server standby 10.0.0.2:5432 check port 8008",
		) != 2 || strings.Contains(got.out, "standby1") {
		t.Errorf("got %d %q %s", got.code, got.err, got.out)
	}
	for _, text := range []string{"pgbouncer", "etcd", "sysctl"} {
		if got := (shell{}).run(t, "render", text, "--endpoint", closed, "--config", file); got.code != cli.ExitOK ||
			got.err != "" {
			t.Errorf("%s: exit %d, said %q", text, got.code, got.err)
		}
	}
}

func TestRenderRefuses(t *testing.T) {
	endpoint := serve(t, published(apitest.Primary()), nil)
	other := serve(t, published(primaryWith(func(s *status.Snapshot) { s.Cluster = "other" })), nil)
	for _, c := range []struct{ blocks, args, says string }{
		{"", "render nginx", "unknown command"},
		{"", "render haproxy --member mdw", "must have the form NAME=HOST"},
		{"", "render haproxy --member mdw=a:0", "must have the form NAME=HOST"},
		{"", "render haproxy --member m;x=a", "must have the form NAME=HOST"},
		{"", "render haproxy --endpoint " + other,
			`belongs to cluster "other", but the configuration belongs to cluster "demo"`},
		{"router \"haproxy\" {\n  sockets = []\n}\n", "render haproxy", "no sockets"},
		{"router \"haproxy\" {\n  sockets = 5\n}\n", "render haproxy", "pgvigil.hcl:"},
		{"", "render keepalived", "give --vip ADDRESS"},
		{"", "render keepalived --vip vip.example", "must be an IP address"},
		{"", "render keepalived --vip 10.0.0.9", "give --interface NAME"},
		{"", "render keepalived --vip 10.0.0.9 --interface e --for x", "one of mdw, standby, standby1"},
		{"router \"keepalived\" {\n  vip = \"10.0.0.7\"\n}\n", "render keepalived --vip 10.0.0.9",
			`has vip = "10.0.0.7"`},
		{"router \"keepalived\" {\n  follow = \"haproxy\"\n}\n", "render keepalived --vip 10.0.0.9", "haproxy_backend"},
		{"router \"pgbouncer\" {\n  consoles = []\n}\n", "render pgbouncer", "no consoles"},
		{"", "render etcd --for 10.0.0.9", "one of 10.0.0.1, 10.0.0.2, 10.0.0.3"},
		{"", "render firewalld --member standby=db2", "--member standby=ADDRESS"},
	} {
		got := shell{}.run(
			t,
			append(strings.Fields(c.args), "--endpoint", endpoint, "--config", withRouters(t, c.blocks))...)
		if got.code != cli.ExitUsage || !strings.Contains(got.err, c.says) || got.out != "" {
			t.Errorf("%s: got %d, out %q, err %q", c.args, got.code, got.out, got.err)
		}
	}
	got := shell{}.run(t, "render", "etcd", "--config", examples+"embedded-dcs/mdw.hcl")
	if got.code != cli.ExitUsage || !strings.Contains(got.err, "embedded block") {
		t.Errorf("got %d %q", got.code, got.err)
	}
}
