// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/container"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// guide is a cluster that the test builds from three hosts by following docs/quickstart.md.
type guide struct {
	*testing.T // the test of the current step
	whole      *testing.T
	ctx        context.Context
	hub, vip   string
	system     system
	socketDir  string
	// root is the disk from which each host starts.
	root   string
	hosts  []*guideHost
	blocks []block
	// direct and pooled are the clients at the virtual address: without and with PgBouncer.
	direct, pooled *ledger.Writer
	// disturbedAt is when the last disturbance began.
	disturbedAt boottime.Instant
}

// guideHost is a host. At first it has only the base system, a network and an ssh daemon.
type guideHost struct {
	*container.Container
	// root is the initial disk. It may consist of several layers, the upper ones first. dir
	// contains everything that the host writes.
	name, address, netns, root, dir string
}

// system is the operating system of the hosts.
type system struct {
	// tool is dnf or apt.
	tool           string
	pgBin, dataDir string
	// imitates is the version of EL that a Debian imitates. root is the directory of a real EL, in
	// which the packages of the quickstart are installed, except pgvigil.
	imitates, root string
}

var (
	debian13    = system{tool: "apt", pgBin: "/usr/lib/postgresql/17/bin", dataDir: "/var/lib/postgresql/17/demo"}
	imitatedEL8 = enterpriseLinux("8", "")
	imitatedEL9 = enterpriseLinux("9", "")
)

func realEL(root string) system { return enterpriseLinux("", root) }

func enterpriseLinux(imitates, root string) system {
	return system{"dnf", "/usr/pgsql-17/bin", "/var/lib/pgsql/17/data", imitates, root}
}

// newGuide connects three hosts. install runs on one host, whose disk the three then get a copy of,
// without its identity. Installing the same packages three times would test nothing more.
func newGuide(t *testing.T, system system, install func(*guide)) *guide {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	t.Cleanup(cancel)
	g := &guide{
		T: t, whole: t, ctx: ctx, hub: fmt.Sprintf("pgv-%d-guide", os.Getpid()), vip: guideVIP, system: system, socketDir: "/run/postgresql",
		blocks: append(commands(t, "quickstart.md"), commands(t, "by-hand.md")...),
	}
	addNamespace(t, g.hub)
	ip(t, "-n "+g.hub+" link add br0 type bridge")
	ip(t, "-n "+g.hub+" link set br0 up")
	plug(t, g.hub, "clients", "10.0.0.254/24")
	g.prepareDisk(install)
	for i := range 3 {
		h := g.host(fmt.Sprintf("node%d", i+1), g.root)
		h.address = fmt.Sprintf("10.0.0.%d", i+1)
		h.netns = plug(t, g.hub, h.name, h.address+"/24")
		g.hosts = append(g.hosts, h)
	}
	return g
}

// psql returns the command that logs in as the superuser.
func (g *guide) psql() string { return "runuser -u postgres -- psql -h " + g.socketDir }

func (g *guide) boot() {
	g.everywhere(g.hosts, func(h *guideHost) error { return h.boot(g.ctx) })
}

type stage struct {
	name string
	test func()
}

// steps runs subtests that build on each other, until one fails.
func (g *guide) steps(all ...stage) {
	for _, s := range all {
		began := time.Now()
		passed := g.whole.Run(s.name, func(t *testing.T) {
			g.T = t
			s.test()
		})
		g.T = g.whole
		g.Logf("%s: %s", s.name, time.Since(began).Round(100*time.Millisecond))
		if !passed {
			g.show()
			g.FailNow()
		}
	}
}

func (g *guide) prepareDisk(install func(*guide)) {
	root, err := container.SystemRootWithApt()
	if g.system.root != "" {
		root, err = g.system.root, nil
	}
	if err != nil {
		g.Fatal(err)
	}
	h := g.host("node", root)
	if err := h.boot(g.ctx); err != nil {
		g.Fatal(err)
	}
	g.hosts = []*guideHost{h}
	g.offer("0.1.0")
	if g.system.imitates != "" {
		g.copyTo(h, "../../contrib/lab/imitate_el.sh", "/root/")
		g.do(h, "./imitate_el.sh "+g.system.imitates)
		if dir := os.Getenv("PGVIGIL_TEST_EL_HAPROXY"); dir != "" {
			g.copyTo(h, dir, "/opt/haproxy")
		}
	}
	// Root of each host may log in to all hosts.
	g.do(h, "mkdir -p -m 0700 .ssh; cd .ssh; ssh-keygen -q -t ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys; "+
		"printf 'StrictHostKeyChecking accept-new\\nLogLevel error\\n' >config")
	install(g)
	g.do(h, "! systemctl is-active --quiet postgresql@17-main || systemctl stop postgresql@17-main")
	if err := h.Close(); err != nil {
		g.Fatal(err)
	}
	g.hosts, h.Container = nil, nil
	// Without the file, systemd would take the next boot for the first one, and enable all units.
	if err := os.WriteFile(filepath.Join(h.dir, "upper/etc/machine-id"), nil, 0o444); err != nil {
		g.Fatal(err)
	}
	g.root = filepath.Join(h.dir, "upper") + ":" + root
}

func (g *guide) copyTo(h *guideHost, from, to string) {
	g.Helper()
	if out, err := exec.Command("cp", "-r", from, h.Path(to)).CombinedOutput(); err != nil {
		g.Fatalf("%v: %s", err, out)
	}
}

// host creates a host with its disk. The host is not booted yet.
func (g *guide) host(name, root string) *guideHost {
	dir, err := lab.NewDir()
	if err != nil {
		g.Fatal(err)
	}
	g.whole.Cleanup(func() { os.RemoveAll(dir) })
	hostname := filepath.Join(dir, "upper/etc/hostname")
	if err := errors.Join(os.MkdirAll(filepath.Dir(hostname), 0o755), os.WriteFile(hostname, []byte(name+"\n"), 0o644)); err != nil {
		g.Fatal(err)
	}
	h := &guideHost{name: name, root: root, dir: dir}
	g.whole.Cleanup(func() {
		if h.Container != nil {
			if err := h.Close(); err != nil {
				g.whole.Error(err)
			}
		}
	})
	return h
}

func (h *guideHost) boot(ctx context.Context) (err error) {
	h.Container, err = container.BootInNamespace(ctx, h.root, h.dir, h.netns)
	return err
}

// packaged returns the package of a version that contrib/lab/packages.sh has built.
func packaged(t testing.TB, version string) (deb string) {
	t.Helper()
	dir := cmp.Or(os.Getenv("PGVIGIL_TEST_PACKAGES"), "../../build/upgrade")
	found, _ := filepath.Glob(filepath.Join(dir, version, "pgvigil_*_"+runtime.GOARCH+".deb"))
	if len(found) != 1 {
		t.Fatalf("no package of version %s in %s (contrib/lab/packages.sh %[2]s)", version, dir)
	}
	return found[0]
}

// offer copies the package of a version to /root on all hosts, and removes other versions there.
func (g *guide) offer(version string) {
	g.Helper()
	file := packaged(g, version)
	if g.system.tool == "dnf" {
		rpms, _ := filepath.Glob(filepath.Join(filepath.Dir(file), "pgvigil-[0-9]*.rpm"))
		if len(rpms) != 1 {
			g.Fatalf("no RPM beside %s", file)
		}
		file = rpms[0]
	}
	for _, h := range g.hosts {
		g.do(h, "rm -f /root/pgvigil[_-]*.{deb,rpm}")
		g.copyTo(h, file, "/root/")
	}
}

// sh runs a shell command on the host, like root after a login.
func (h *guideHost) sh(ctx context.Context, line string) (string, error) {
	line = strings.NewReplacer("_amd64.deb", "_"+runtime.GOARCH+".deb", ".x86_64.rpm", ".rpm").Replace(line)
	out, err := h.Command(ctx, "env", "HOME=/root", "USER=root", "DEBIAN_FRONTEND=noninteractive",
		"bash", "-c", "cd; "+line).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %s: %w:\n%s", h.name, line, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

func (g *guide) do(h *guideHost, line string) string {
	g.Helper()
	out, err := h.sh(g.ctx, line)
	if err != nil {
		g.Fatal(err)
	}
	return out
}

// everywhere calls f for several hosts at the same time.
func (g *guide) everywhere(hosts []*guideHost, f func(*guideHost) error) {
	g.Helper()
	errs := make([]error, len(hosts))
	var all sync.WaitGroup
	for i, h := range hosts {
		all.Go(func() { errs[i] = f(h) })
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		g.Fatal(err)
	}
}

// eventually waits until a condition holds. The error says what is still wrong.
func (g *guide) eventually(what string, holds func() error) {
	g.Helper()
	if err := await(g.ctx, holds); err != nil {
		g.Fatalf("%s: %v", what, err)
	}
}

func await(ctx context.Context, holds func() error) error {
	for end := time.Now().Add(90 * time.Second); ; {
		err := holds()
		if err == nil || time.Now().After(end) {
			return err
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// follow runs the code blocks of a section and returns their output.
func (g *guide) follow(section string) (said string) {
	g.Helper()
	found := false
	for _, b := range g.blocks {
		if b.section != section || strings.Contains(b.where, " with ") && !strings.Contains(b.where, " with "+g.system.tool) {
			continue
		}
		found = true
		said += g.run(b)
	}
	if !found {
		g.Fatalf("the pages have no commands in %q", section)
	}
	return said
}

func (g *guide) run(b block) string {
	g.Helper()
	var hosts []*guideHost
	for _, h := range g.hosts {
		if len(b.hosts) == 0 || slices.Contains(b.hosts, h.name) {
			hosts = append(hosts, h)
		}
	}
	if b.where == "the leader" {
		hosts = []*guideHost{g.leader()}
	}
	var mu sync.Mutex
	said := ""
	on := func(h *guideHost) error {
		for _, line := range b.lines {
			out, err := g.read(h, line)
			if err != nil {
				return err
			}
			mu.Lock()
			said += out + "\n"
			mu.Unlock()
		}
		return nil
	}
	if !b.inTurn {
		g.everywhere(hosts, on)
		return said
	}
	for _, h := range hosts {
		if err := on(h); err != nil {
			g.Fatal(err)
		}
	}
	return said
}

// look matches commands that change nothing. A reader of the page would repeat them until their
// output is as expected.
var look = regexp.MustCompile(`^(etcdctl .* endpoint health|pgvigil list|pgvigil doctor)`)

// up matches the line of a running member in the output of pgvigil list.
var up = regexp.MustCompile(`(?m)^node\d .* (Leader .*running|Replica .*streaming) `)

// read runs a command of the page. It repeats commands that look matches.
func (g *guide) read(h *guideHost, line string) (out string, err error) {
	if g.system.root != "" { // the hosts have no repositories
		line = strings.Replace(line, "dnf ", "dnf --assumeyes --disablerepo='*' ", 1)
	}
	if !look.MatchString(line) {
		return h.sh(g.ctx, line)
	}
	err = await(g.ctx, func() (err error) {
		out, err = h.sh(g.ctx, line)
		if started := g.started(); err == nil && line == "pgvigil list" && len(up.FindAllString(out, -1)) < started {
			err = fmt.Errorf("%d members were started, pgvigil list shows:\n%s", started, out)
		}
		return err
	})
	return out, err
}

// started returns on how many hosts the service runs.
func (g *guide) started() (n int) {
	for _, h := range g.hosts {
		if _, err := h.sh(g.ctx, "systemctl is-active pgvigil"); err == nil {
			n++
		}
	}
	return n
}

// timed runs a section and logs how long it took.
func (g *guide) timed(section string) {
	g.Helper()
	began := time.Now()
	g.follow(section)
	g.Logf("%s: %s", section, time.Since(began).Round(100*time.Millisecond))
}

// show writes the last lines of the hosts' journals to the test's log.
func (g *guide) show() {
	for _, h := range g.hosts {
		if h.Container == nil {
			continue
		}
		for _, line := range []string{
			"systemctl --failed --no-pager --plain; pgvigil list -o wide; ip -o -4 address",
			"journalctl --no-pager -n 40 -u pgvigil",
			"journalctl --no-pager -n 30 -u etcd -u 'pgvigil?*' -u 'haproxy*' -u 'keepalived*' -u 'pgbouncer*' -u firewalld",
		} {
			out, _ := h.sh(context.WithoutCancel(g.ctx), line)
			g.Logf("%s: %s\n%s", h.name, line, out)
		}
	}
}
