// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/haproxysocket"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/pgbin"
)

// me returns the name of the user who runs the test.
func me(t *testing.T) string {
	t.Helper()
	u, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	return u.Username
}

// Ensure the doctor finds no error on a host that is ready. The host uses a real etcd. Findings
// about the machine that runs the test do not count.
func TestFitHost(t *testing.T) {
	h := newHost(t)
	h.dcs = startEtcd(t)
	all := h.examine(t)
	for id, words := range map[string]string{
		"configuration.valid": "is valid", "plugins.etcd": "protocol 1", "plugins.postgres": "protocol 1",
		"data.data_dir": "can be created", "data.state_dir": "can be created",
		"secrets.file": "postgres.superuser.password_file", "ports.api": "is free",
		"ports.heartbeats": "is free", "ports.postgresql": "is free",
	} {
		expect(t, all, id, OK, words)
	}
	expect(t, all, "supervisor.api", Note, "nobody there")
	expect(t, all, "dcs.space", Note, "never compacts")
	for _, f := range all {
		switch f.ID {
		case "dcs.endpoint": // the latency depends on this machine
			if f.Severity == Error ||
				!strings.Contains(f.Found, "reads take") && !strings.Contains(f.Found, "a read took") {
				t.Errorf("dcs: %+v", f)
			}
		case "postgresql.programs", "plugins.launcher": // these depend on what is installed here
		default:
			if f.Severity == Error {
				t.Errorf("%s: %s", f.ID, f.Found)
			}
		}
		if f.Topic != strings.Split(f.ID, ".")[0] || f.Found == "" {
			t.Errorf("%+v", f)
		}
	}
}

// Ensure the doctor reports endpoints of the DCS that refuse connections or never answer. They must
// not delay the other checks for long.
func TestDeadDCS(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	h := newHost(t)
	h.dcs = startEtcd(t) + ",http://" + silent.Addr().String() + "," + h.dcs
	begun := time.Now()
	all := h.examine(t)
	if took := time.Since(begun); took > checkLimit {
		t.Errorf("took %s", took)
	}
	expect(t, all, "dcs.endpoint", Warning, silent.Addr().String(), "cannot be read")
	expect(t, all, "dcs.endpoint", Warning, "connection refused")
	expect(t, all, "dcs.reach", Error, "1 of 3 endpoints can be read, but 2 are needed")
}

// Ensure the doctor gives up a check that hangs, and still reports what the check has found.
func TestHangingCheck(t *testing.T) {
	forever := make(chan struct{})
	defer close(forever)
	c := check{"disk.sync", func(_ context.Context, r *report) {
		r.ok("disk.first", "done")
		<-forever
	}}
	all := c.runWithin(t.Context(), time.Millisecond)
	expect(t, all, "disk.first", OK, "done")
	expect(t, all, "disk.sync", Error, "this check has not ended within 1ms")
}

// Ensure the real plugins of routers report what is missing on the host. The example plugin cannot
// check its product, and the doctor must say so.
func TestRouters(t *testing.T) {
	h := newHost(t)
	h.more = `
router "haproxy" { sockets = ["` + h.path("admin.sock") + `"] }
router "keepalived" {
  vip        = "203.0.113.77"
  track_file = "` + h.path("none/vrrp") + `"
}
router "pgbouncer" { consoles = ["host=` + h.dir + ` user=pgvigil"] }
router "example" { path = "` + h.path("routes") + `" }
`
	all := h.examine(t)
	expect(t, all, "routers.haproxy", Error, "no socket "+h.path("admin.sock"), "level admin")
	expect(t, all, "routers.keepalived", Error, "make its directory")
	expect(t, all, "routers.pgbouncer", Error, "nothing listens there")
	expect(t, all, "routers.example", Note, "router.examine")
	expect(t, all, "configuration.diagnostic", Warning, "pgvigil.hcl:", "no interface in its network")
	for _, name := range []string{"none", "routes", "run", "state"} {
		if _, err := os.Stat(h.path(name)); !os.IsNotExist(err) {
			t.Errorf("doctor made %s: %v", name, err)
		}
	}
}

// Ensure the doctor uses the reports of a running supervisor's plugins, and does not complain about
// the ports that this supervisor uses.
func TestSupervisorIsAsked(t *testing.T) {
	h := newHost(t)
	h.more = `
router "haproxy" { sockets = ["` + h.path("admin.sock") + `"] }
router "pgbouncer" { consoles = ["host=` + h.dir + ` user=pgvigil"] }
`
	write(t, h.path("haproxy.cfg"), "global\n  stats socket "+h.path("admin.sock")+" level admin\nbackend primary\n", 0o644)
	haproxy := exec.CommandContext(t.Context(), "/usr/sbin/haproxy", "-db", "-f", h.path("haproxy.cfg"))
	if err := haproxy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = haproxy.Wait() })
	for end := time.Now().Add(time.Minute); time.Now().Before(end); sleep.WithContext(t.Context(), 10*time.Millisecond) {
		if _, err := haproxysocket.Send(t.Context(), h.path("admin.sock"), "show info"); err == nil {
			break
		}
	}
	s := &api.Status{
		Cluster: api.Cluster{Name: "demo", Leader: "mdw"},
		Self:    api.Self{Name: "mdw"},
		Plugins: []api.Plugin{
			{Name: "haproxy", Up: true, Message: "HAProxy behind S has no server for member m2"},
		},
	}
	h.status = func(context.Context) (*api.Status, error) { return s, nil }
	for _, network := range []string{"tcp", "udp"} {
		listen(t, network, h.api)
	}
	all := h.examine(t)
	expect(t, all, "supervisor.api", OK, "mdw leads")
	expect(t, all, "routers.haproxy", Error, "no server for member m2")
	expect(t, all, "routers.haproxy.render", Warning, "refuses new connections", "pgvigil render haproxy")
	expect(t, all, "routers.pgbouncer", Error, "started without router \"pgbouncer\"", "restart")
	self := "process " + strconv.Itoa(os.Getpid())
	expect(t, all, "ports.api", OK, self)
	expect(t, all, "ports.heartbeats", OK, self)

	s.Self.Name = "sdw"
	expect(t, h.examine(t), "supervisor.api", Error, `member "sdw"`, "api.connect")
}

// listen listens on an address until the test ends.
func listen(t *testing.T, network, at string) {
	t.Helper()
	var c interface{ Close() error }
	var err error
	if network == "udp" {
		c, err = net.ListenPacket(network, at)
	} else {
		c, err = net.Listen(network, at)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
}

// Ensure the doctor reports whether a port is free, or which process uses it. The PostgreSQL of the
// data directory may use its port. The address of a port must belong to this host.
func TestPorts(t *testing.T) {
	h := newHost(t)
	listen(t, "tcp", h.api)
	everywhere, err := net.Listen("tcp", "0.0.0.0:0")
	if err != nil {
		t.Fatal(err)
	}
	defer everywhere.Close()
	_, port, _ := net.SplitHostPort(everywhere.Addr().String())
	h.server = "127.0.0.1:" + port
	self := "process " + strconv.Itoa(os.Getpid())
	d := h.doctor(t)
	all := alone(t, d, d.checkPorts)
	expect(t, all, "ports.api", Error, "tcp "+h.api, "is used by", self, "set api.listen to another port")
	expect(t, all, "ports.heartbeats", OK, "is free")
	expect(t, all, "ports.postgresql", Error, "is used by", self)

	if err := os.Mkdir(h.path("pg/data"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, h.path("pg/data/postmaster.pid"), strconv.Itoa(os.Getpid())+"\n/data\n", 0o600)
	expect(t, alone(t, d, d.checkPorts), "ports.postgresql", OK, self)

	h.server = "192.0.2.1:5432"
	d = h.doctor(t)
	all = alone(t, d, d.checkPorts)
	expect(t, all, "ports.postgresql", Error, "no interface of this host has that address", "postgres.listen")
	expect(
		t,
		all,
		"ports.connect",
		Warning,
		"192.0.2.1:5432",
		"no interface of this host has that address",
		"set postgres.connect",
	)
}

// Ensure the doctor reports programs of PostgreSQL that are missing, too old or of different
// versions, and data of another version.
func TestPostgres(t *testing.T) {
	h := newHost(t)
	bin := h.path("bin")
	h.postgres = `bin_dir = "` + bin + `"`
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	d := h.doctor(t)
	installed := newestBinDir()
	if installed == "" {
		t.Fatal("PostgreSQL is not installed")
	}
	expect(t, alone(t, d, d.checkPostgres), "postgresql.programs", Error, bin, "no such file", "bin_dir")
	for _, p := range pgbin.Programs {
		if err := os.Symlink(filepath.Join(installed, p), filepath.Join(bin, p)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(h.path("pg/data"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, h.path("pg/data/PG_VERSION"), "12\n", 0o600)
	all := alone(t, d, d.checkPostgres)
	expect(t, all, "postgresql.programs", OK, "PostgreSQL", bin)
	expect(t, all, "postgresql.version", Error, "have version 12", "pg_upgrade")
	for version, says := range map[string]string{"12.22": "too old", "9.6.1": "too old"} {
		for _, p := range pgbin.Programs {
			_ = os.Remove(filepath.Join(bin, p))
			write(t, filepath.Join(bin, p), "#!/bin/sh\necho 'x (PostgreSQL) "+version+"'\n", 0o755)
		}
		expect(t, alone(t, d, d.checkPostgres), "postgresql.programs", Error, says)
	}
	write(t, filepath.Join(bin, "pg_rewind"), "#!/bin/sh\necho 'pg_rewind (PostgreSQL) 17.1'\n", 0o755)
	expect(t, alone(t, d, d.checkPostgres), "postgresql.programs", Error, "have different versions", "17:[pg_rewind]")
}

// Ensure the doctor reports what is wrong with the data directory: a file with its name, a mode
// that PostgreSQL refuses, another owner, or a missing parent directory.
func TestDataDirectory(t *testing.T) {
	h := newHost(t)
	d := h.doctor(t)
	dir := h.path("pg/data")
	expect(t, alone(t, d, d.checkDirectories), "data.space", OK, "are free")
	write(t, dir, "", 0o600)
	expect(t, alone(t, d, d.checkDirectories), "data.data_dir", Error, "is not a directory")
	remove(t, dir)
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	expect(t, alone(t, d, d.checkDirectories), "data.data_dir", Error, "mode", "0755", "chmod 0700")
	if err := os.Chmod(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	expect(t, alone(t, d, d.checkDirectories), "data.data_dir", OK, dir)
	if os.Geteuid() == 0 {
		if err := os.Chown(dir, 12345, -1); err != nil {
			t.Fatal(err)
		}
		expect(t, alone(t, d, d.checkDirectories), "data.data_dir", Error, "belongs to user id 12345")
	}
	if err := os.RemoveAll(h.path("pg")); err != nil {
		t.Fatal(err)
	}
	expect(t, alone(t, d, d.checkDirectories), "data.data_dir", OK, "can be created")
	write(t, h.path("pg"), "", 0o600)
	d.Config.Server.DataDir = h.path("pg/17/data")
	expect(
		t,
		alone(t, d, d.checkDirectories),
		"data.data_dir",
		Error,
		"the directory above data_dir",
		"cannot be created in "+h.path("pg"),
		"install -d",
	)
	r := &report{}
	checkFreeSpace(r, "data.space", "/proc") // this file system has no free space
	expect(t, r.copyFindings(), "data.space", Error, "full")
}

// Ensure the doctor reports files with secrets that are missing, or that other users can read or
// change.
func TestSecrets(t *testing.T) {
	path := write(t, filepath.Join(place(t), "password"), "x\n", 0o600)
	look := func() []Finding {
		r := &report{}
		checkPluginSecrets(r, config.PluginBlock{Name: "postgres"},
			[]byte(`{"superuser":{"password_file":"`+path+`"},"list":[{"sslkey":"`+path+`"}],"password":"x"}`))
		return r.copyFindings()
	}
	expect(t, look(), "secrets.file", OK, "postgres.superuser.password_file")
	expect(t, look(), "secrets.file", OK, "postgres.list.sslkey")
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	expect(t, look(), "secrets.file", Error, "open to every user: mode 0644", "chmod o-rwx")
	if err := os.Chmod(path, 0o620); err != nil {
		t.Fatal(err)
	}
	expect(t, look(), "secrets.file", Warning, "can be changed by other users")
	remove(t, path)
	expect(t, look(), "secrets.file", Error, "no such file", "mode 0600")
}

// Ensure the doctor reports whether the user of the postgres block exists, and whether the checks
// run as this user.
func TestUser(t *testing.T) {
	h := newHost(t)
	h.user = "nobody-of-pgvigil"
	d := h.doctor(t)
	expect(t, alone(t, d, d.checkUser), "user.account", Error, `there is no user "nobody-of-pgvigil"`, "useradd")
	h.user = me(t)
	d = h.doctor(t)
	expect(t, alone(t, d, d.checkUser), "user.account", OK, h.user)
	h.user = "daemon"
	d = h.doctor(t)
	expect(t, alone(t, d, d.checkUser), "user.account", Warning, "as root or as daemon")
}

// Ensure the doctor reports files of plugins that are missing, or that other users can change.
func TestPluginFiles(t *testing.T) {
	h := newHost(t)
	open := h.path("open")
	raw, err := os.ReadFile(filepath.Join(built, "pgvigil-plugin-example"))
	if err != nil {
		t.Fatal(err)
	}
	write(t, open, string(raw), 0o777)
	h.more = `
router "example" {
  path = "/x"
  plugin { command = "` + open + `" }
}
router "haproxy" {
  plugin { command = "` + h.path("missing") + `" }
}
`
	all := h.examine(t)
	expect(t, all, "plugins.example", Error, "may be written by others", "chmod go-w")
	expect(t, all, "plugins.haproxy", Error, h.path("missing"), "no such file")
}

// Ensure the measurement of a disk leaves no file behind.
func TestDisk(t *testing.T) {
	dir := place(t)
	r := &report{}
	timeDisk(t.Context(), r, dir)
	if all := r.copyFindings(); len(all) != 1 || all[0].Severity == Error ||
		!strings.Contains(all[0].Found, "50 writes") {
		t.Errorf("%+v", all)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}

// Ensure the doctor reports the kernel setting that a program needs to listen on the virtual
// address while another host has this address.
func TestVirtualAddress(t *testing.T) {
	h := newHost(t)
	h.server = "203.0.113.77:5432"
	h.more = "router \"keepalived\" { vip = \"203.0.113.77\" }\n"
	d := h.doctor(t)
	all := alone(t, d, d.checkSysctl)
	if kernelSetting("net.ipv4.ip_nonlocal_bind") == "1" {
		expect(t, all, "kernel.nonlocal_bind", OK, "net.ipv4.ip_nonlocal_bind is 1")
	} else {
		expect(t, all, "kernel.nonlocal_bind", Error, "postgres.listen names the virtual address",
			"net.ipv4.ip_nonlocal_bind = 1")
	}
}
