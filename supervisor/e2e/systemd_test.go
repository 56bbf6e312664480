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
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/doctor"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/container"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// lonely is the configuration of a cluster with one member. Its data directory and its archive are
// in directories that the package's units do not know.
const lonely = `
cluster "demo" { member = "a" }
api { connect = "127.0.0.1:8008" }
dcs "etcd" {
  embedded {
    data_dir      = "/var/lib/pgvigil/etcd"
    listen_client = "http://127.0.0.1:2379"
    listen_peer   = "http://127.0.0.1:2380"
    members       = { a = "http://127.0.0.1:2380" }
  }
}
postgres {
  listen          = "127.0.0.1:5432"
  connect         = "127.0.0.1:5432"
  data_dir        = "/home/postgres/data"
  socket_dir      = "/tmp"
  hba             = ["local all lab trust"]
  archive_command = "cp %p /srv/archive/%f"
  superuser { password = "secret" }
  replication { password = "secret" }
  parameters = { archive_mode = "on" }
}
`

// lonelyWith returns the same configuration with another ttl.
func lonelyWith(ttl time.Duration) string {
	return strings.Replace(lonely, `{ member = "a" }`, fmt.Sprintf("{\n  member = \"a\"\n  ttl    = %q\n}", ttl), 1)
}

// host is a machine with its own systemd, on which pgvigil is installed.
type host struct {
	shell
	*container.Container
	// dir contains the files that the host has written.
	dir string
}

// step is one step of the test. Each step begins with the state that the steps before have left.
type step struct {
	name string
	test func(*host)
}

// TestSystemd runs pgvigil as its packages do: in their hardened units, with a real systemd,
// journal, D-Bus and polkit.
func TestSystemd(t *testing.T) {
	t.Parallel()
	h := bootHost(t)
	h.install()
	for _, step := range append([]step{
		{"ports protected", (*host).portsProtected},
		{"refused", (*host).refused},
		{"no unit", (*host).noUnit},
		{"started", (*host).started},
		{"sandbox", (*host).sandbox},
		{"restarted under load", (*host).restarted},
		{"restarted by SIGTERM", (*host).restartedBySIGTERM},
		{"frozen", (*host).frozen},
		{"killed again and again", (*host).killed},
		{"reloaded", (*host).reloaded},
		{"ports known", (*host).portsKnown},
		{"support", (*host).support},
		{"etcd protected", (*host).etcdProtected},
		{"stopped", (*host).stopped},
		{"journal", (*host).journal},
		{"not to be started", (*host).unstartable},
		{"dismantled", (*host).dismantled},
	}, inUnit()...) {
		if !t.Run(
			step.name,
			func(t *testing.T) { step.test(&host{shell{t, h.ctx, h.Container}, h.Container, h.dir}) },
		) {
			t.Log(h.try("journalctl", "-n", "80", "--no-pager"), h.try("tail", "-n", "30", logFile))
			t.FailNow()
		}
	}
}

func bootHost(t *testing.T) *host {
	ctx, root, dir := prepared(t, 20*time.Minute)
	c, err := container.Boot(ctx, root, dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return &host{shell{t, ctx, c}, c, dir}
}

// install copies the programs, units and the message catalogue to the places where the packages
// install them.
func (h *host) install() {
	h.do("mkdir", "-p", "/usr/libexec/pgvigil/plugins", "/etc/pgvigil")
	for name, dir := range map[string]string{
		"pgvigil": "/usr/bin", "pgvigild": "/usr/bin", "pgvigil-launcher": "/usr/libexec/pgvigil",
		"pgvigil-dcs":                     "/usr/libexec/pgvigil",
		"plugins/pgvigil-plugin-etcd":     "/usr/libexec/pgvigil/plugins",
		"plugins/pgvigil-plugin-postgres": "/usr/libexec/pgvigil/plugins",
	} {
		h.copy(filepath.Join(binaries(), name), dir)
	}
	h.copy("../../packaging/root/usr", "/")
	h.do("systemd-tmpfiles", "--create", "pgvigil.conf")
	h.do("journalctl", "--update-catalog")
	h.do("systemctl", "daemon-reload")
	h.do("install", "-d", "-o", "postgres", "-g", "postgres", "/home/postgres", "/srv/archive")
}

func (h *host) copy(from, to string) {
	h.Helper()
	if out, err := exec.Command("cp", "-r", "--no-preserve=ownership", from, h.Path(to)).CombinedOutput(); err != nil {
		h.Fatalf("%v: %s", err, out)
	}
}

func (h *host) configure(text string) {
	h.Helper()
	h.write("/etc/pgvigil/pgvigil.hcl", text)
}

func (h *host) write(name, text string) {
	h.Helper()
	path := h.Path(name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		h.Fatal(err)
	}
}

// leads waits until the status line shows that this member still leads in epoch 1.
func (h *host) leads() {
	h.Helper()
	line := regexp.MustCompile(`^leader, epoch 1, \d+\.\d s of the lease left$`)
	h.eventually("leads in epoch 1", time.Minute, func() bool { return line.MatchString(h.status()) })
}

// another waits until a new supervisor process runs and leads.
func (h *host) another(than string, patience time.Duration) {
	h.Helper()
	h.replaced(than, patience)
	h.leads()
}

func (h *host) replaced(than string, patience time.Duration) {
	h.Helper()
	h.eventually("another supervisor", patience, func() bool {
		pid := h.property("MainPID")
		return pid != than && pid != "0" && h.property("ActiveState") == "active"
	})
}

func (h *host) connection() *pgx.ConnConfig {
	h.Helper()
	config, err := pgx.ParseConfig("host=" + h.Path("/tmp") + " user=lab dbname=postgres sslmode=disable")
	if err != nil {
		h.Fatal(err)
	}
	return config
}

// usePort listens on a port, connects to it, or sends a datagram to it, in the login session of an
// account. It reports whether this was possible.
func (h *host) usePort(account, how string, port int) bool {
	const script = `my ($how, $port) = @ARGV;
my $to = pack_sockaddr_in($port, inet_aton("127.0.0.1"));
socket S, PF_INET, $how =~ /datagram/ ? SOCK_DGRAM : SOCK_STREAM, 0;
exit !($how eq "listen" ? bind S, pack_sockaddr_in($port, inet_aton("127.0.0.2"))
    : $how eq "send datagram" ? send S, "x", 0, $to : connect S, $to)`
	_, err := h.Exec(h.ctx, "systemd-run", "--wait", "--slice=user-65534.slice", "--uid="+account,
		"perl", "-MSocket", "-e", script, how, fmt.Sprint(port))
	return err == nil
}

// portsProtected ensures that ordinary accounts cannot take the port of a service that is down,
// if pgvigil setup was asked for this. All later steps run with this protection.
func (h *host) portsProtected() {
	setup := []string{"setup", "--yes", "--force", "--cluster", "demo", "--members", "none",
		"--address", "127.0.0.1", "--etcd", "embedded", "--data-dir", "/home/postgres/data"}
	memory := func() string { return h.do("systemctl", "show", "--value", "--property=MemoryMax", "user.slice") }
	for _, flags := range [][]string{nil, {"--other-accounts", "trusted"}} {
		h.do("pgvigil", append(setup, flags...)...)
		if free, limit := h.usePort("nobody", "listen", 5432), memory(); !free || limit != "infinity" {
			h.Errorf("with %q, the port is free: %t, and login sessions can use %s bytes", flags, free, limit)
		}
		h.do("pgvigil", append(setup, "--other-accounts", "restricted")...)
	}
	h.do("pgvigil", setup...) // the restrictions stay
	if limited := memory() != "infinity"; limited != doctor.HasMemoryForLimits() {
		h.Errorf("login sessions have a limit: %t, this host has enough memory for the limit: %t", limited, !limited)
	}
	h.do("systemctl", "is-enabled", "pgvigil-ports")
	h.do("systemctl", "daemon-reload")
	for _, port := range []int{2379, 2380, 5432, 8008} {
		if h.usePort("nobody", "listen", port) {
			h.Errorf("an ordinary account can take port %d", port)
		}
		if !h.usePort("postgres", "listen", port) || !h.usePort("root", "listen", port) {
			h.Errorf("an administrator cannot use port %d", port)
		}
	}
	if !h.usePort("nobody", "listen", 5433) {
		h.Error("an ordinary account cannot use a port that the cluster does not need")
	}
	h.do("rm", "-r", "/var/lib/pgvigil")
	h.do("systemd-tmpfiles", "--create", "pgvigil.conf")
}

// etcdProtected ensures that ordinary accounts cannot connect to etcd, but to PostgreSQL. Services
// with an account of their own can connect to etcd, for example to monitor it.
func (h *host) etcdProtected() {
	for account, want := range map[string]bool{"nobody": false, "daemon": true, "postgres": true} {
		if got := h.usePort(account, "connect", 2379); got != want {
			h.Errorf("%s can connect to etcd: %t", account, got)
		}
	}
	if !h.usePort("nobody", "connect", 5432) || !h.usePort("nobody", "connect", 8008) {
		h.Error("an ordinary account cannot connect to PostgreSQL and to the supervisor")
	}
	for _, how := range []string{"send datagram", "connect for datagrams"} {
		if h.usePort("nobody", how, 8008) || !h.usePort("postgres", how, 8008) || !h.usePort("nobody", how, 8009) {
			h.Errorf("%s: not only ordinary accounts are refused, or not only heartbeats", how)
		}
	}
	if said := h.try("pgvigil", "doctor"); !strings.Contains(said, "ordinary accounts of this host cannot listen") {
		h.Errorf("pgvigil doctor says:\n%s", said)
	}
	h.do("systemctl", "disable", "--now", "pgvigil-ports")
	if !h.usePort("nobody", "connect", 2379) {
		h.Error("an ordinary account cannot connect to etcd after the protection was switched off")
	}
	h.do("systemctl", "enable", "--now", "pgvigil-ports")
}

// refused ensures that a mistake in the configuration is shown in the status line of systemctl, and
// that systemd does not try to start the supervisor again.
func (h *host) refused() {
	h.configure("cluster {}\n")
	if _, err := h.Exec(h.ctx, "systemctl", "start", "pgvigil"); err == nil {
		h.Fatal("started with a mistake in its configuration")
	}
	if got := h.property("ExecMainStatus") + " " + h.property("NRestarts") + " " + h.property("ActiveState"); got != "78 0 failed" {
		h.Errorf("exit status, restarts and state: %s", got)
	}
	shown := h.try("systemctl", "status", "pgvigil")
	if !regexp.MustCompile(`Status: "configuration refused: /etc/pgvigil/pgvigil.hcl:1:`).MatchString(shown) {
		h.Errorf("systemctl status says:\n%s", shown)
	}
	h.do("systemctl", "reset-failed", "pgvigil")
}

// noUnit ensures that no data directory is created if systemd cannot start PostgreSQL, and that
// pgvigil list says what to do.
func (h *host) noUnit() {
	const file = "/usr/lib/systemd/system/pgvigil-postgres@.service"
	h.configure(strings.Replace(managed, "demo", "early", 1))
	h.do("mv", file, "/root")
	h.do("systemctl", "daemon-reload")
	h.do("systemctl", "start", "pgvigil-dcs", "pgvigil")
	h.tells("systemd does not know pgvigil-postgres@early.service: install pgvigil's units")
	if left := h.do("ls", "-A", "/home/postgres"); left != "" {
		h.Errorf("left: %s", left)
	}
	h.do("systemctl", "stop", "pgvigil")
	h.do("mv", "/root/"+filepath.Base(file), file)
	h.do("systemctl", "daemon-reload")
}

// started ensures that the supervisor reports READY to systemd without waiting for PostgreSQL,
// which does not exist yet.
func (h *host) started() {
	h.configure(lonely)
	h.do("systemctl", "start", "pgvigil-dcs", "pgvigil")
	if _, err := os.Stat(h.Path("/home/postgres/data/postmaster.pid")); err == nil {
		h.Error("READY has waited for PostgreSQL")
	}
	h.leads()
	if shown := h.do("systemctl", "status", "pgvigil"); !strings.Contains(shown, `Status: "leader, epoch 1, `) {
		h.Errorf("systemctl status says:\n%s", shown)
	}
	h.psql("create role lab superuser login; create schema lab")
}

// sandbox ensures that PostgreSQL can do everything it needs inside the sandbox, and that systemd
// rates the units as secure.
func (h *host) sandbox() {
	conn, err := pgx.ConnectConfig(h.ctx, h.connection())
	if err != nil {
		h.Fatal(err)
	}
	defer conn.Close(h.ctx)
	if _, err := conn.Exec(h.ctx, "set jit_above_cost = 0"); err != nil {
		h.Fatal(err)
	}
	rows, _ := conn.Query(h.ctx, "explain (analyze) select sum(x) from generate_series(1, 1000) x")
	plan, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil || !strings.Contains(strings.Join(plan, "\n"), "JIT:") {
		h.Errorf("not compiled, %v:\n%s", err, strings.Join(plan, "\n"))
	}
	if _, err := conn.Exec(h.ctx, "create table t (); select pg_switch_wal()"); err != nil {
		h.Fatal(err)
	}
	h.eventually("WAL is archived", 30*time.Second, func() bool {
		var archived, failed int
		err := conn.QueryRow(h.ctx, "select archived_count, failed_count from pg_stat_archiver").
			Scan(&archived, &failed)
		files, _ := os.ReadDir(h.Path("/srv/archive"))
		return err == nil && failed == 0 && archived > 0 && len(files) > 0
	})
	var backend int
	if err := conn.QueryRow(h.ctx, "select pg_backend_pid()").Scan(&backend); err != nil {
		h.Fatal(err)
	}
	spared := func(pid any) string { return h.do("cat", fmt.Sprintf("/proc/%v/oom_score_adj", pid)) }
	// In some labs the kernel does not let systemd change the OOM score.
	if unit, pg, of := spared(h.property("MainPID")), spared(h.server()), spared(backend); pg != unit || of != "0" {
		h.Errorf("oom_score_adj is %s, of the postmaster %s, of a backend %s", unit, pg, of)
	}
	h.analyze("pgvigil.service")
	h.analyze("pgvigil-dcs.service")
	h.analyze("pgvigil-tickle.service")
}

func (h *host) analyze(unit string) {
	h.Helper()
	h.do("systemd-analyze", "security", "--threshold=25", unit)
	complaints, err := h.Command(h.ctx, "systemd-analyze", "verify", "--man=no", unit).CombinedOutput()
	if err != nil || len(complaints) > 0 {
		h.Errorf("verify: %v: %s", err, complaints)
	}
}

// restarted ensures that a restart of the supervisor interrupts neither PostgreSQL nor the
// leadership nor the clients.
func (h *host) restarted() {
	w := &ledger.Writer{Config: h.connection(), Ledger: ledger.New(8, nil), Pause: 10 * time.Millisecond}
	if err := w.Start(h.ctx); err != nil {
		h.Fatal(err)
	}
	usual := boottime.Now()
	h.eventually("writes", 20*time.Second, func() bool { return w.Ledger.Totals().Acknowledged > 1000 })
	before, supervisor, since := h.server(), h.property("MainPID"), boottime.Now()
	quiet := w.Ledger.LongestGap(usual)
	h.do("systemctl", "restart", "pgvigil")
	h.another(supervisor, time.Minute)
	gap, writes, took := w.Ledger.LongestGap(since), w.Ledger.AckedAfter(since), boottime.Now().Sub(since)
	if err := w.Stop(); err != nil {
		h.Fatal(err)
	}
	if after := h.server(); after != before {
		h.Errorf("postmaster %d, before %d", after, before)
	}
	if totals := w.Ledger.Totals(); totals.Failed > 0 {
		h.Errorf("%d writes failed", totals.Failed)
	}
	h.Logf(
		"longest time between two acknowledged writes of one client: %s, before the restart %s; %.0f writes/s for %s",
		gap,
		quiet,
		float64(writes)/took.Seconds(),
		took,
	)
	if gap > machine.StretchLimit(time.Second, since) {
		h.Errorf("no write was acknowledged for %s", gap)
	}
}

// restartedBySIGTERM ensures that PostgreSQL and the leadership also outlast a restart by systemd
// 239, which ignores RestartKillSignal. The drop-in stays, so the later steps show that a stop and a
// shutdown still stop PostgreSQL.
func (h *host) restartedBySIGTERM() {
	h.write("/etc/systemd/system/pgvigil.service.d/239.conf", "[Service]\nRestartKillSignal=SIGTERM\n")
	h.do("systemctl", "daemon-reload")
	if got := h.property("RestartKillSignal"); got != "15" {
		h.Fatalf("systemd restarts with signal %s", got)
	}
	before := h.server()
	for _, verb := range []string{"restart", "try-restart"} {
		supervisor := h.property("MainPID")
		h.do("systemctl", verb, "pgvigil")
		h.another(supervisor, time.Minute)
		if after := h.server(); after != before {
			h.Errorf("%s: postmaster %d, before %d", verb, after, before)
		}
	}
}

// frozen ensures that systemd restarts a supervisor that hangs within WatchdogSec, and that the new
// supervisor continues with the running PostgreSQL.
func (h *host) frozen() {
	before := h.server()
	began := time.Now()
	old := h.signal(syscall.SIGSTOP)
	h.another(old, 20*time.Second)
	h.Logf("a frozen supervisor was replaced after %s", time.Since(began))
	if after := h.server(); after != before {
		h.Errorf("postmaster %d, before %d", after, before)
	}
	if said := h.do("journalctl", "-u", "pgvigil", "--grep", "Watchdog timeout", "-o", "cat"); said == "" {
		h.Error("systemd did not notice")
	}
}

// killed ensures that systemd restarts the supervisor every time it is killed. With SIGUSR1 the
// supervisor exits itself.
func (h *host) killed() {
	before := h.server()
	for range 6 {
		h.another(h.signal(syscall.SIGKILL), 20*time.Second)
	}
	h.another(h.signal(syscall.SIGUSR1), 20*time.Second)
	if after := h.server(); after != before {
		h.Errorf("postmaster %d, before %d", after, before)
	}
}

func (h *host) reloaded() {
	pid := h.property("MainPID")
	h.do("systemctl", "reload", "pgvigil")
	h.configure("cluster {}\n")
	h.do("systemctl", "reload", "pgvigil")
	h.configure(lonely)
	h.leads()
	if now := h.property("MainPID"); now != pid {
		h.Errorf("process %s, before %s", now, pid)
	}
}

// portsKnown ensures that the doctor does not take the services of pgvigil for intruders.
func (h *host) portsKnown() {
	if said := h.try("pgvigil", "doctor"); !strings.Contains(said, "pgvigil-dcs, process ") || strings.Contains(said, "is used by") {
		h.Errorf("pgvigil doctor says:\n%s", said)
	}
}

// support ensures that the archive for a helper has what only systemd knows, and no password.
func (h *host) support() {
	list := h.do("pgvigil", "support", "-o", "/root/archive.tar.gz")
	h.do("tar", "-xzf", "/root/archive.tar.gz", "-C", "/root", "--one-top-level=archive", "--strip-components=1")
	for path, part := range map[string]string{
		"logs/pgvigil.log": "leadership taken", "host/units.txt": "ActiveState=active", "host/packages.txt": "systemd",
		"host/system.txt": "NTPSynchronized=", "cluster/a/status.json": "leader",
	} {
		if text := h.try("cat", "/root/archive/"+path); !strings.Contains(text, part) {
			h.Errorf("%s lacks %q: %s\n%s", path, part, text, list)
		}
	}
	if found := h.try("grep", "-rE", `password *= *["']?secret`, "/root/archive"); found != "" {
		h.Errorf("the archive contains a password: %s", found)
	}
}

// stopped ensures that a stop may take longer than TimeoutStopSec while the supervisor is still
// working on it.
func (h *host) stopped() {
	h.write("/etc/systemd/system/pgvigil.service.d/patience.conf", "[Service]\nTimeoutStopSec=3s\n")
	h.do("systemctl", "daemon-reload")
	// The shutdown checkpoint must take six seconds.
	checkpointer := h.do("pgrep", "-f", "postgres: .*checkpointer")
	h.do("kill", "-STOP", checkpointer)
	h.do("systemd-run", "--on-active=6", "--timer-property=AccuracySec=100ms", "kill", "-CONT", checkpointer)
	began := time.Now()
	h.do("systemctl", "stop", "pgvigil")
	if took := time.Since(began); took < 4*time.Second {
		h.Errorf("a slow stop took %s", took)
	}
	if got := h.property("ActiveState") + " " + h.property("Result"); got != "inactive success" {
		h.Errorf("the service is %s", got)
	}
	if left := h.try("pgrep", "-u", "postgres", "-x", "postgres|pgvigild|pgvigil-launche"); left != "" {
		h.Errorf("left: %s", left)
	}
	h.do("rm", "/etc/systemd/system/pgvigil.service.d/patience.conf")
	h.do("systemctl", "daemon-reload")
	state := h.do("/usr/lib/postgresql/17/bin/pg_controldata", "/home/postgres/data")
	if !regexp.MustCompile(`Database cluster state: +shut down\n`).MatchString(state) {
		h.Errorf("PostgreSQL was not shut down in order:\n%s", state)
	}
}

// journal ensures that the journal contains the events, with fields for programs and with
// explanations for people.
func (h *host) journal() {
	type entry struct {
		Message string `json:"MESSAGE"`
		ID      string `json:"MESSAGE_ID"`
		Member  string `json:"PGVIGIL_MEMBER"`
		Epoch   string `json:"PGVIGIL_EPOCH"`
		Rule    string `json:"PGVIGIL_RULE"`
	}
	seen := map[string]entry{}
	lines := h.do("journalctl", "-o", "json", "-t", "pgvigild")
	for line := range strings.Lines(lines) {
		var e entry
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			continue // a field may contain binary data
		}
		if e.ID != "" {
			seen[strings.Join(strings.Fields(e.Message)[:2], " ")] = e
		}
	}
	for message, want := range map[string]entry{
		"configuration refused": {}, "configuration not": {Member: "a"},
		"leadership taken":   {Member: "a", Epoch: "1", Rule: "V-140"},
		"leadership resumed": {Member: "a", Epoch: "1"},
		"leadership given":   {Member: "a", Epoch: "1"},
	} {
		got := seen[message]
		if got.Member != want.Member || got.Epoch != want.Epoch || got.Rule != want.Rule || got.ID == "" {
			h.Errorf("%s: %+v, want %+v", message, got, want)
		}
	}
	explained := h.do("journalctl", "-x", "-t", "pgvigild", "--no-pager")
	for _, text := range []string{
		"Subject: PostgreSQL is open for writes", "Member a of cluster demo is now the leader, in epoch",
		"Subject: The supervisor refuses the configuration", "The reason, from rule V-140: New cluster:",
	} {
		if !strings.Contains(explained, text) {
			h.Errorf("journalctl -x does not say %q", text)
		}
	}
}

// unstartable ensures that PostgreSQL ends before its leadership ends if the supervisor was killed
// and cannot be started again.
func (h *host) unstartable() {
	const program, ttl = "/usr/bin/pgvigild", 8 * time.Second
	h.configure(lonelyWith(ttl))
	h.do("systemctl", "restart", "pgvigil")
	h.eventually("leads", time.Minute, func() bool { return strings.HasPrefix(h.status(), "leader, ") })
	h.do("chmod", "0", program)
	end := boottime.Instant(h.strike(syscall.SIGKILL, ttl))
	running := func() bool { return h.try("pgrep", "-u", "postgres", "-x", "postgres") != "" }
	if !running() {
		h.Error("PostgreSQL ended with the supervisor")
	}
	var last boottime.Instant // when PostgreSQL certainly still ran
	h.eventually("PostgreSQL is ended", 2*ttl, func() bool {
		asked := boottime.Now()
		if !running() {
			return true
		}
		last = asked
		return false
	})
	h.Logf("PostgreSQL last ran %s before the leadership, of %s, was over", end.Sub(last), ttl)
	if last > end {
		h.Error("the leadership was over before that")
	}
	if h.property("NRestarts") == "0" {
		h.Error("systemd has not tried to start the supervisor")
	}
	h.do("chmod", "755", program)
	h.do("systemctl", "stop", "pgvigil")
}
