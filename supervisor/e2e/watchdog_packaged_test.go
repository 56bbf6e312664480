// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/vm"
)

const (
	// hardware is the watchdog device of the virtual machine. softdog is the watchdog of its
	// kernel.
	hardware, softdog = "/dev/watchdog0", "/dev/watchdog1"
	margin            = watchdogTTL - watchdogTimeout
	// patientTTL is for tests that restart a leading supervisor. The restart must not take longer
	// than the timeout of the watchdog.
	patientTTL = 2 * watchdogTTL
)

// guest is a virtual machine with its own systemd, on which the package is installed.
type guest struct {
	shell
	*vm.Machine
	dir string
}

// TestWatchdogPackaged runs the package on a Debian virtual machine with its own kernel, systemd
// and udev. The supervisor needs a watchdog to lead.
func TestWatchdogPackaged(t *testing.T) {
	t.Parallel()
	g := bootGuest(t)
	g.step(t, "installed", (*guest).install)
	g.step(t, "no device", (*guest).deviceless)
	g.step(t, "systemd has the device", (*guest).rivalled)
	g.step(t, "softdog armed", func(g *guest) { g.armed(softdog, patientTTL-margin) })
	g.step(t, "memory used up", (*guest).memoryUsedUp)
	g.step(t, "reconfigured", (*guest).reconfigured)
	g.step(t, "i6300esb armed", func(g *guest) { g.armed(hardware, watchdogTimeout) })
	g.step(t, "paused", (*guest).paused)
	g.step(t, "stopped", (*guest).stopped)
	g.step(t, "frozen", (*guest).frozen)
	g.step(t, "cause told", (*guest).causeTold)
}

// step runs one step of the test. If the step fails, the whole test ends, because the next steps
// depend on it.
func (g *guest) step(t *testing.T, name string, test func(*guest)) {
	if !t.Run(name, func(t *testing.T) { test(&guest{shell{t, g.ctx, g.Machine}, g.Machine, g.dir}) }) {
		if !g.IsOff() {
			t.Log(g.try("journalctl", "-n", "80", "--no-pager"))
		}
		t.FailNow()
	}
}

// bootGuest boots a machine that has not loaded the drivers of its watchdogs yet.
func bootGuest(t *testing.T) *guest {
	ctx, root, dir := prepared(t, 20*time.Minute)
	began, console := time.Now(), filepath.Join(dir, "console.log")
	m, err := vm.Start(ctx, vm.Config{
		Name: "guest", Dir: filepath.Join(dir, "vm"), Console: console, System: root, Share: dir, Memory: 1280,
		Watchdog: true, Later: []string{"i6300esb", "softdog"},
	}, func(start func() error) error { return start() })
	if err != nil {
		text, _ := os.ReadFile(console)
		t.Fatalf("%v\n%s", err, text)
	}
	t.Cleanup(func() {
		if err := m.Kill(); err != nil {
			t.Error(err)
		}
	})
	g := &guest{shell{t, ctx, m}, m, dir}
	g.try("systemctl", "is-system-running", "--wait")
	t.Logf("booted: %s", time.Since(began).Round(time.Second))
	return g
}

// install installs the package and a configuration. systemd does not restart the supervisor, so a
// frozen supervisor stays frozen.
func (g *guest) install() {
	g.Helper()
	if out, err := exec.Command("cp", packaged(g, "0.1.0"), filepath.Join(g.dir, "pgvigil.deb")).CombinedOutput(); err != nil {
		g.Fatalf("%v: %s", err, out)
	}
	g.put("/etc/systemd/system/pgvigil.service.d/alone.conf", "[Service]\nRestart=no\nWatchdogSec=0\n")
	g.do("dpkg", "-i", vm.SystemShare+"/pgvigil.deb")
	g.do("install", "-d", "-o", "postgres", "-g", "postgres", "/home/postgres", "/srv/archive")
	g.configure("required", hardware, patientTTL, margin)
}

func (g *guest) configure(mode, device string, ttl, margin time.Duration) {
	g.Helper()
	g.put("/etc/pgvigil/pgvigil.hcl", lonelyWith(ttl)+
		fmt.Sprintf("watchdog {\n  mode = %q\n  device = %q\n  safety_margin = %q\n}\n", mode, device, margin))
}

// put writes a file that every user can read.
func (g *guest) put(path, text string) {
	g.Helper()
	if err := os.WriteFile(filepath.Join(g.dir, "file"), []byte(text), 0o644); err != nil {
		g.Fatal(err)
	}
	g.do("install", "-D", "-m", "644", vm.SystemShare+"/file", path)
}

// attribute reads a property of a watchdog from the kernel.
func (g *guest) attribute(device, name string) string {
	return g.try("cat", "/sys/class/watchdog/"+filepath.Base(device)+"/"+name)
}

// is waits until the kernel reports that the device is active or inactive.
func (g *guest) is(device, state string) {
	g.Helper()
	g.eventually(device+" is "+state, time.Minute, func() bool { return g.attribute(device, "state") == state })
}

// because waits until the given rule keeps the supervisor from leading.
func (g *guest) because(rule, problem string) {
	g.Helper()
	g.eventually(rule+" holds: "+problem, time.Minute, func() bool {
		return strings.Contains(g.try("pgvigil", "why"), rule) && strings.Contains(g.get("/v1/status"), problem)
	})
}

// unled fails the test if the supervisor has ever led.
func (g *guest) unled() {
	g.Helper()
	if said := g.try("journalctl", "-u", "pgvigil", "--grep", "leadership taken|watchdog armed", "-o", "cat"); said != "" {
		g.Errorf("led without a watchdog: %s", said)
	}
}

// deviceless ensures that the supervisor does not lead without the required device.
func (g *guest) deviceless() {
	g.do("systemctl", "start", "pgvigil-dcs", "pgvigil")
	g.because("V-130", "no such device")
	if said := g.try("pgvigil", "doctor"); !strings.Contains(said, "there is no "+hardware) {
		g.Errorf("doctor says:\n%s", said)
	}
	g.unled()
}

// rivalled ensures that the supervisor does not lead if systemd has the device open. Then it
// configures another device for the supervisor, so that both can work.
func (g *guest) rivalled() {
	g.do("systemctl", "stop", "pgvigil")
	if err := g.LoadModules(); err != nil {
		g.Fatal(err)
	}
	g.put("/etc/systemd/system.conf.d/watchdog.conf", "[Manager]\nRuntimeWatchdogSec=120\n")
	g.do("systemctl", "daemon-reexec")
	g.is(hardware, "active")
	g.do("systemctl", "start", "pgvigil")
	g.because("V-130", "another process has it open")
	if said := g.try("pgvigil", "doctor"); !strings.Contains(said, "RuntimeWatchdogSec=2min") {
		g.Errorf("doctor says:\n%s", said)
	}
	g.unled()
	g.configure("required", softdog, patientTTL, margin)
	g.do("systemctl", "restart", "pgvigil")
}

// armed ensures that the udev rule and the hardened unit let the supervisor use the device, and
// that the device is armed before PostgreSQL opens.
func (g *guest) armed(device string, timeout time.Duration) {
	if got := g.do("stat", "-c", "%G %a", device); got != "postgres 660" {
		g.Errorf("group and mode of %s: %s", device, got)
	}
	g.leads(device)
	g.timeout(device, timeout)
	run := "_SYSTEMD_INVOCATION_ID=" + g.property("InvocationID")
	first, _, _ := strings.Cut(g.do("journalctl", run, "--grep", "action=promote|watchdog armed", "-o", "cat"), "\n")
	if !strings.Contains(first, "watchdog armed") {
		g.Errorf("the first of the watchdog and PostgreSQL: %q", first)
	}
	if said := g.try("pgvigil", "doctor"); !strings.Contains(said, "armed, resets this host in ") {
		g.Errorf("doctor says:\n%s", said)
	}
}

func (g *guest) leads(device string) {
	g.Helper()
	g.eventually("leads", 2*time.Minute, func() bool { return strings.HasPrefix(g.status(), "leader, ") })
	g.is(device, "active")
}

// timeout waits until the device has this timeout and the supervisor reports it.
func (g *guest) timeout(device string, want time.Duration) {
	g.Helper()
	seconds := strconv.Itoa(int(want / time.Second))
	g.eventually("a timeout of "+want.String(), time.Minute, func() bool {
		return g.attribute(device, "timeout") == seconds && g.metric("timeout_seconds") == seconds &&
			g.metric("armed") == "1"
	})
}

// metric returns a metric of the supervisor about its watchdog.
func (g *guest) metric(name string) string {
	_, rest, _ := strings.Cut(g.get("/metrics"), "\npgvigil_watchdog_"+name+"{")
	line, _, _ := strings.Cut(rest, "\n")
	_, value, _ := strings.Cut(line, "} ")
	return value
}

// reconfigured ensures that an armed device gets a new timeout after a restart and after a reload
// of the supervisor. It also ensures that a device is stopped when the configuration no longer
// names it.
func (g *guest) reconfigured() {
	restart := func(mode, device string, ttl, margin time.Duration) {
		g.Helper()
		g.configure(mode, device, ttl, margin)
		g.do("systemctl", "restart", "pgvigil")
	}
	restart("required", softdog, patientTTL, margin+2*time.Second)
	g.timeout(softdog, patientTTL-margin-2*time.Second)

	reload := func(ttl, margin time.Duration) {
		g.Helper()
		g.configure("required", softdog, ttl, margin)
		g.do("systemctl", "reload", "pgvigil")
		g.timeout(softdog, ttl-margin)
	}
	reload(patientTTL, margin)
	reload(watchdogTTL, margin)
	reload(patientTTL, margin+time.Second)

	restart("off", softdog, patientTTL, margin)
	g.is(softdog, "inactive")

	restart("required", softdog, patientTTL, margin)
	g.is(softdog, "active")

	g.do("rm", "/etc/systemd/system.conf.d/watchdog.conf")
	g.do("systemctl", "daemon-reexec")
	g.is(hardware, "inactive")
	restart("required", hardware, watchdogTTL, margin)
	g.is(softdog, "inactive")
}

// paused ensures that the watchdog is not armed while the cluster is paused, so that a frozen
// supervisor does not cause a reset.
func (g *guest) paused() {
	g.do("pgvigil", "pause")
	g.is(hardware, "inactive")
	g.signal(syscall.SIGSTOP)
	g.runsOn()
	g.signal(syscall.SIGCONT)
	g.do("pgvigil", "resume")
	g.leads(hardware)
}

// stopped ensures that the device is stopped when the supervisor is stopped.
func (g *guest) stopped() {
	g.do("systemctl", "stop", "pgvigil")
	g.runsOn()
	g.do("systemctl", "start", "pgvigil")
	g.leads(hardware)
}

// runsOn fails the test if a watchdog is still active or the host is reset.
func (g *guest) runsOn() {
	g.Helper()
	g.is(softdog, "inactive")
	g.is(hardware, "inactive")
	select {
	case <-g.Done():
		g.Fatal("the host was reset")
	case <-time.After(watchdogTimeout + 2*time.Second):
	}
}

// frozen ensures that the watchdog resets the host before the leadership ends if supervisor and
// launcher are frozen.
func (g *guest) frozen() {
	reset, err := g.RebootOnReset(g.ctx)
	if err != nil {
		g.Fatal(err)
	}
	end := g.strike(syscall.SIGSTOP, watchdogTTL)
	if err := g.SignalProgram("pgvigil-launcher", syscall.SIGSTOP); err != nil {
		g.Fatal(err)
	}
	began := boottime.Now()
	clocks, err := g.ReadClocks()
	if err != nil {
		g.Fatal(err)
	}
	rest := end - clocks.Uptime
	select {
	case <-reset:
	case <-time.After(2 * watchdogTTL):
		g.Fatal("the host was not reset")
	}
	took := boottime.Now().Sub(began)
	g.Logf("reset %s before the leadership, of %s, was over", (rest - took).Round(time.Millisecond), watchdogTTL)
	if took > rest {
		g.Error("the leadership was over before that")
	}
}

// causeTold ensures that journal, status, metrics and doctor report that the watchdog caused the
// last reset.
func (g *guest) causeTold() {
	if err := g.WaitRebooted(g.ctx); err != nil {
		g.Fatal(err)
	}
	g.try("systemctl", "is-system-running", "--wait")
	if err := g.LoadModules(); err != nil {
		g.Fatal(err)
	}
	g.install() // the installation was in memory, so the reset has removed it
	g.do("systemctl", "start", "pgvigil-dcs", "pgvigil")
	g.eventually("the cause is told", time.Minute, func() bool {
		return strings.Contains(g.get("/v1/status"), `"last_reset":"watchdog"`) && g.metric("last_reset") == "1"
	})
	if said := g.do("journalctl", "-u", "pgvigil", "--grep", "the watchdog reset this host", "-o", "cat"); said == "" {
		g.Error("not in the journal")
	}
	if said := g.try("pgvigil", "doctor"); !strings.Contains(said, "reset this host") {
		g.Errorf("doctor says:\n%s", said)
	}
}

// memoryUsedUp ensures that an ordinary account cannot make the kernel end PostgreSQL or the
// supervisor. The account fills the file systems that are in memory. No kill frees this memory, so
// without a limit, the kernel would go on to kill everything else.
func (g *guest) memoryUsedUp() {
	g.do("systemctl", "start", "pgvigil-limits")
	before := g.processes()
	const fill = `for dir in /dev/shm /tmp; do
    for i in 1 2 3 4 5 6 7 8; do head -c 200M /dev/zero >$dir/fill.$i; done
done`
	said, err := g.Exec(g.ctx, "systemd-run", "--wait", "--slice=user-65534.slice", "--uid=nobody", "--property=OOMPolicy=continue",
		"sh", "-c", fill)
	if err == nil {
		g.Errorf("the account has a limit, but wrote everything: %s", said)
	}
	if killed := g.try("journalctl", "-k", "--grep", "Killed process", "-o", "cat"); killed == "" {
		g.Error("the account has not used up its memory")
	}
	if after := g.processes(); after != before {
		g.Errorf("supervisor, PostgreSQL and etcd are the processes %s, before %s", after, before)
	}
	g.leads(softdog)
	g.do("systemd-run", "--wait", "--slice=user-0.slice", "rm", "-rf", "/dev/shm/fill.1") // an administrator logs in
	g.do("sh", "-c", "rm -f /dev/shm/fill.* /tmp/fill.*")
}

// processes returns the ids of the supervisor, its plugins, the launcher, etcd and the postmaster.
// If the kernel kills another process of PostgreSQL, the postmaster ends, too.
func (g *guest) processes() string {
	g.Helper()
	return g.do("pgrep", "-d,", "^pgvigil") + "," + g.do("head", "-n1", "/home/postgres/data/postmaster.pid")
}
