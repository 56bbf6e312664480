// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/loop"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// manager is a fake systemd that reads the notification socket.
type manager struct {
	*testing.T
	socket *net.UnixConn
	path   string
}

func newManager(t *testing.T) *manager {
	path := filepath.Join(place(t), "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	return &manager{t, socket, path}
}

// heard compares the next datagram with want.
func (m *manager) heard(want string) {
	m.Helper()
	buffer := make([]byte, 4096)
	if err := m.socket.SetReadDeadline(time.Now().Add(30 * time.Second)); err != nil {
		m.Fatal(err)
	}
	size, err := m.socket.Read(buffer)
	if got := string(buffer[:size]); err != nil || !regexp.MustCompile("^(?:"+want+")$").MatchString(got) {
		m.Errorf("datagram %q, want %q, error %v", got, want, err)
	}
}

// leading returns the snapshot of a leader with an open PostgreSQL.
func leading(left cluster.Span) *status.Snapshot {
	v := &cluster.View{}
	v.Epoch.Value.Epoch, v.Cohort.Value = 7, cluster.Cohort{Epoch: 7, Members: []string{"a", "b", "c"}, K: 1}
	return &status.Snapshot{
		Name: "a", View: v, At: cluster.Instant(cluster.Second),
		Hold: core.Hold{Epoch: 7, Deadline: cluster.Instant(cluster.Second + left)},
		Postgres: &core.Postgres{
			Status: cluster.StatusRunning,
			Role:   cluster.RolePrimary,
		}, Reason: core.Reason{Rule: "P-100"},
	}
}

// Ensure the notifier sends READY with the first tick, sends changes at once, and sends numbers
// only with keep-alive messages. Ensure the message about a reload has the form that systemd
// demands: one datagram that contains the start time.
func TestNotify(t *testing.T) {
	m := newManager(t)
	t.Setenv("WATCHDOG_USEC", "6000000")
	t.Setenv("WATCHDOG_PID", fmt.Sprint(os.Getpid()))
	n := newNotifier((&journal{}).logger(), 30*time.Second)
	n.onTick(&status.Snapshot{Reason: core.Reason{Rule: "P-030", Sentence: "Wait."}})
	m.heard(`READY=1\nWATCHDOG=1\nSTATUS=PostgreSQL not known yet, P-030: Wait`)
	n.onTick(leading(2900 * cluster.Millisecond))
	m.heard(`STATUS=leader, epoch 7, any 1 of b c acknowledge, 2\.9 s of the lease left`)
	n.onTick(leading(2100 * cluster.Millisecond)) // nothing has changed
	n.lastBeat = time.Now().Add(-n.beatInterval())
	n.onTick(leading(1200 * cluster.Millisecond))
	m.heard(`WATCHDOG=1\nSTATUS=leader, .* 1\.2 s of the lease left`)
	n.notifyReloading()
	n.notifyReloaded()
	m.heard(`RELOADING=1\nMONOTONIC_USEC=[1-9]\d+`)
	m.heard(`READY=1`)
	n.notifyStopping()
	m.heard(`STOPPING=1\nEXTEND_TIMEOUT_USEC=30000000`)
	n.lastBeat = time.Now().Add(-n.beatInterval())
	n.onTick(leading(cluster.Second))
	m.heard(`WATCHDOG=1\nEXTEND_TIMEOUT_USEC=30000000\nSTATUS=leader, .*`)
	if n.beatInterval() != 2*time.Second {
		t.Errorf("a beat every %s of a watchdog of 6 s", n.beatInterval())
	}
	select {
	case <-n.started:
	default:
		t.Error("reloads would wait for ever")
	}
}

// Ensure systemd ends a supervisor that hangs before its leadership ends, if the lease is long
// enough for that.
func TestSoonerThanUnit(t *testing.T) {
	for ttl, want := range map[time.Duration]string{8 * time.Second: "4000000", 3 * time.Second: "3000000"} {
		m := newManager(t)
		t.Setenv("WATCHDOG_USEC", "10000000")
		t.Setenv("WATCHDOG_PID", fmt.Sprint(os.Getpid()))
		n := newNotifier((&journal{}).logger(), ttl)
		n.onTick(&status.Snapshot{Reason: core.Reason{Rule: "P-030", Sentence: "Wait."}})
		m.heard(`READY=1\nWATCHDOG_USEC=` + want + `\nWATCHDOG=1\nSTATUS=.*`)
		n.setWatchdogTimeout(ttl)
		n.setWatchdogTimeout(30 * time.Second)
		m.heard(`WATCHDOG_USEC=10000000`)
	}
}

// Ensure a systemd that hangs does not block the supervisor.
func TestManagerHangs(t *testing.T) {
	m := newManager(t) // this systemd never reads
	n := newNotifier((&journal{}).logger(), 30*time.Second)
	defer n.delivery.Wait()
	defer m.socket.Close()
	defer close(n.outbox)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 100_000 { // more messages than the socket can store
			n.notifyReloaded()
		}
	}()
	select {
	case <-done:
	case <-time.After(30 * time.Second):
		t.Error("the notifier waits for systemd")
	}
}

// Ensure the notifier sends nothing and reloads do not wait if there is no systemd.
func TestNobodyListens(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "")
	n := newNotifier((&journal{}).logger(), 30*time.Second)
	n.onTick(leading(cluster.Second))
	<-n.started
	if n.lastLine != (statusLine{}) {
		t.Errorf("said %q", n.lastLine)
	}
}

// Ensure the status line says what the member does and what is wrong.
func TestStatusLine(t *testing.T) {
	standby := leading(0)
	standby.Hold = core.Hold{}
	standby.Postgres = &core.Postgres{
		Status:   cluster.StatusRunning,
		Role:     cluster.RoleStandby,
		Received: 10 << 20,
		Replayed: 8<<20 - 1,
	}
	standby.View.Leader.Value.Holder, standby.LeaderLive, standby.Reason.Rule = "b", true, "S-210"

	alone := *standby
	alone.LeaderLive, alone.Reason = false, core.Reason{Rule: "V-130", Sentence: "No watchdog."}
	alone.Watchdog = status.Watchdog{Failed: true, Message: "no such device"}

	crashed := *standby
	crashed.Postgres = &core.Postgres{Status: cluster.StatusCrashed}
	crashed.Job = &core.Job{Kind: core.ActClone}
	crashed.Plugins = []status.Plugin{{Name: "etcd", Up: true}, {Name: "haproxy"}}

	stray := leading(0)
	stray.Hold = core.Hold{}
	stray.View.Config.Value.Paused = true

	for want, s := range map[string]*status.Snapshot{
		"standby of b, epoch 7, lag 2049 kB":                                   standby,
		"standby, epoch 7, lag 2049 kB, V-130: No watchdog; no such device":    &alone,
		"PostgreSQL crashed, epoch 7, clone under way; plugin haproxy is down": &crashed,
		"primary, not leading, epoch 7, paused":                                stray,
		"leader, epoch 7, any 1 of b c acknowledge, 0.5 s of the lease left":   leading(cluster.Second / 2),
	} {
		if got := newStatusLine(s).String(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// Ensure the rules that the status line leaves out exist.
func TestWellRules(t *testing.T) {
	for _, id := range healthyRules() {
		known := slices.ContainsFunc(core.RulesBySection(), func(s core.SectionDoc) bool {
			return slices.ContainsFunc(s.Rules, func(r core.RuleDoc) bool { return r.ID == id })
		})
		if !known {
			t.Errorf("no rule %s", id)
		}
	}
}

// Ensure `systemctl status` shows in one line why a configuration was refused.
func TestRefusedStatus(t *testing.T) {
	dir := place(t)
	m := newManager(t)
	cmd := exec.CommandContext(t.Context(), built("pgvigild"), "--config", write(t, dir, "c.hcl", "cluster {}\n"))
	if _, err := cmd.Output(); err == nil || cmd.ProcessState.ExitCode() != ExitConfig {
		t.Errorf("ended with %v", err)
	}
	m.heard(`STATUS=configuration refused: ` + regexp.QuoteMeta(strings.TrimSuffix(dir, "/")) + `/c\.hcl:1:[^\n]+`)
}

func refusedError() error { return fmt.Errorf("%w: another supervisor", loop.ErrRefused) }
