// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sockets"
)

// refresh is what a running unit needs so that it uses its files.
type refresh string

// The values are sorted by their strength.
const (
	reload  refresh = "reload"
	restart refresh = "restart"
)

// markDir has a file for each unit that has not read its new files yet. So a run after a failure still
// knows this. After a boot, all units have read their files.
const markDir = "/run/pgvigil-setup"

func mark(unit string, need refresh) string { return filepath.Join(markDir, unit+"."+string(need)) }

// addChange appends a step that changes what a unit reads. unit may be empty.
func (p *Plan) addChange(what, unit string, need refresh, do func(context.Context) (string, error)) {
	if unit == "" {
		p.Add(what, do)
		return
	}
	if p.outdated == nil {
		p.outdated = map[string]refresh{}
	}
	p.outdated[unit] = max(p.outdated[unit], need)
	p.Add(what, func(ctx context.Context) (string, error) {
		if err := errors.Join(os.MkdirAll(markDir, 0o700), os.WriteFile(mark(unit, need), nil, 0o600)); err != nil {
			return "", err
		}
		return do(ctx)
	})
}

// needOf returns what a running unit needs, after this run and earlier ones.
func (p *Plan) needOf(unit string) refresh {
	need := p.outdated[unit]
	for _, earlier := range []refresh{reload, restart} {
		if exists(mark(unit, earlier)) {
			need = max(need, earlier)
		}
	}
	return need
}

func clearMarks(unit string) error {
	for _, need := range []refresh{reload, restart} {
		if err := os.Remove(mark(unit, need)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// service is a unit that should run, also after a boot.
type service struct {
	unit string
	// listens contains the TCP addresses that must be free before the unit starts.
	listens []string
	// queued says that the start ends only when other hosts run, so nobody waits for it.
	queued bool
	// supervisor says that the unit is restarted with RestartSupervisor.
	supervisor bool
}

// IsRunning reports whether a unit runs or starts.
func IsRunning(ctx context.Context, unit string) bool {
	state, _ := run(ctx, "systemctl", "is-active", unit)
	jobs, _ := run(ctx, "systemctl", "list-jobs", "--no-legend", unit+".service")
	return state == "active" || state == "reloading" || strings.Contains(jobs, " start ")
}

func (p *Plan) addService(ctx context.Context, s service) {
	if !isEnabled(ctx, s.unit) {
		p.AddCommand("enable "+s.unit, "systemctl", "enable", "--quiet", s.unit)
	}
	if IsRunning(ctx, s.unit) {
		p.addRefresh(s, p.needOf(s.unit))
		return
	}
	for _, address := range s.listens {
		p.requireFree(address, s.unit)
	}
	p.Add("start "+s.unit, func(ctx context.Context) (string, error) { return "", s.systemctl(ctx, "start") })
}

func (p *Plan) addRefresh(s service, need refresh) {
	switch {
	case need == "":
	case s.supervisor:
		p.Add("restart "+s.unit+"; PostgreSQL keeps running", func(ctx context.Context) (string, error) {
			return "", RestartSupervisor(ctx, s.unit)
		})
	default:
		p.Add(string(need)+" "+s.unit, func(ctx context.Context) (string, error) { return "", s.systemctl(ctx, string(need)) })
	}
}

// systemctl starts, reloads or restarts the unit. An error contains the end of the unit's log.
func (s service) systemctl(ctx context.Context, verb string) error {
	_ = Systemctl(ctx, "reset-failed", s.unit) // earlier failures must not count against the limit of starts
	command := []string{"systemctl", verb, s.unit}
	if s.queued {
		command = append(command, "--no-block")
	}
	if _, err := run(ctx, command...); err != nil {
		log, _ := run(ctx, "journalctl", "--no-pager", "--quiet", "--output=cat", "--lines=12", "--unit="+s.unit)
		return fmt.Errorf("%w\n%s", err, log)
	}
	return clearMarks(s.unit)
}

// requireFree refuses the plan if a program listens at an address. HAProxy would share the port with
// another HAProxy, and not fail.
func (p *Plan) requireFree(address, unit string) {
	l, err := net.Listen("tcp", address)
	if err == nil {
		l.Close()
	}
	if !errors.Is(err, syscall.EADDRINUSE) {
		return
	}
	holder := "another program"
	if s, found := sockets.Find("tcp", address); found {
		holder = s.Holder().String()
	}
	p.refuse("%s needs %s, but %s listens there", unit, address, holder)
	if strings.HasSuffix(address, ":5432") {
		p.refuse("if that is a PostgreSQL whose data you want to keep, see docs/adopt.md")
	}
}

// restartLimit is how long a new supervisor may take to start.
const restartLimit = 2 * time.Minute

// RestartSupervisor replaces a supervisor by a new one, while PostgreSQL and the leadership go on. The
// signal does this with every version of systemd.
func RestartSupervisor(ctx context.Context, unit string) error {
	ctx, cancel := context.WithTimeout(ctx, restartLimit)
	defer cancel()
	mainPID := func() string {
		pid, _ := run(ctx, "systemctl", "show", "--property=MainPID", "--value", unit)
		return pid
	}
	old := mainPID()
	if err := Systemctl(ctx, "kill", "--signal=SIGUSR1", "--kill-who=main", unit); err != nil {
		return err
	}
	for mainPID() == old || Systemctl(ctx, "is-active", "--quiet", unit) != nil {
		if !sleep.WithContext(ctx, 100*time.Millisecond) {
			return fmt.Errorf("no new supervisor runs (see journalctl -u %s): %w", unit, ctx.Err())
		}
	}
	return clearMarks(unit)
}

// Systemctl runs systemctl. An error contains its output.
func Systemctl(ctx context.Context, args ...string) error {
	_, err := run(ctx, append([]string{"systemctl"}, args...)...)
	return err
}

func isEnabled(ctx context.Context, unit string) bool {
	return Systemctl(ctx, "is-enabled", "--quiet", unit) == nil
}

// HasSystemd reports whether systemd runs on this host.
func HasSystemd() bool { return exists("/run/systemd/system") }
