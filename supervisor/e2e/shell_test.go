// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/container"
)

// shell runs programs on a host that has its own systemd.
type shell struct {
	*testing.T
	ctx context.Context
	on  interface {
		Exec(ctx context.Context, name string, args ...string) (string, error)
	}
}

// prepared returns the root file system of such a host, a directory for the files of the test, and
// a context with the time limit.
func prepared(t *testing.T, limit time.Duration) (ctx context.Context, root, dir string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	root, err := container.SystemRoot()
	if err == nil {
		dir, err = lab.NewDir()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return ctx, root, dir
}

// do runs a program and fails the test if the program fails. try ignores the error.
func (h *shell) do(name string, args ...string) string {
	h.Helper()
	out, err := h.on.Exec(h.ctx, name, args...)
	if err != nil {
		h.Fatal(err)
	}
	return out
}

func (h *shell) try(name string, args ...string) string {
	out, _ := h.on.Exec(h.ctx, name, args...)
	return out
}

// psql runs statements as PostgreSQL's superuser.
func (h *shell) psql(text string) {
	h.Helper()
	statements := []string{"-u", "postgres", "--", "psql", "-h", "/tmp"}
	for _, statement := range strings.Split(text, "; ") {
		statements = append(statements, "-c", statement)
	}
	h.do("runuser", statements...)
}

func (h *shell) property(name string) string {
	h.Helper()
	return h.do("systemctl", "show", "--value", "--property", name, "pgvigil")
}

func (h *shell) status() string { return h.property("StatusText") }

// signal sends a signal to the supervisor and returns its process ID.
func (h *shell) signal(s syscall.Signal) string {
	h.Helper()
	pid := h.property("MainPID")
	h.do("kill", fmt.Sprintf("-%d", s), pid)
	return pid
}

// get sends a GET request to the supervisor's REST interface.
func (h *shell) get(path string) string {
	return h.try(
		"bash",
		"-c",
		`exec 3<>/dev/tcp/127.0.0.1/8008 && printf 'GET `+path+` HTTP/1.0\r\n\r\n' >&3 && cat <&3`,
	)
}

// strike sends a signal to a supervisor that leads, soon after a renewal. It returns the uptime of
// the host at which the leadership ends.
func (h *shell) strike(s syscall.Signal, ttl time.Duration) time.Duration {
	h.Helper()
	const script = `
for (( ; ; )); do
    read -r now _ </proc/uptime
    exec 3<>/dev/tcp/127.0.0.1/8008
    printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3
    left=$(sed -n 's/^pgvigil_leadership_remaining_seconds{.*} //p' <&3)
    if [[ ${left%.*} -ge $3 ]]; then kill "-$2" "$1"; break; fi
done
echo "$now $left"
`
	fresh := strconv.Itoa(int((ttl - ttl/8) / time.Second))
	out := h.do("bash", "-c", script, "strike", h.property("MainPID"), strconv.Itoa(int(s)), fresh)
	var uptime, left float64
	if _, err := fmt.Sscan(out, &uptime, &left); err != nil {
		h.Fatalf("%q: %v", out, err)
	}
	return time.Duration((uptime + left) * float64(time.Second))
}

// eventually waits until a condition holds. The patience is for a quiet machine, and is longer on a
// slow one.
func (h *shell) eventually(what string, patience time.Duration, holds func() bool) {
	h.Helper()
	for began := boottime.Now(); !holds(); {
		if waited := boottime.Now().Sub(began); waited > machine.StretchLimit(patience, began) {
			h.Fatalf("%s: not within %s; status %q", what, waited, h.status())
		}
		select {
		case <-h.ctx.Done():
			h.Fatal(h.ctx.Err())
		case <-time.After(50 * time.Millisecond): // most conditions run a program, so do not check more often
		}
	}
}
