// SPDX-License-Identifier: Apache-2.0

package deadman_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/seccomp"
)

// TestProveFencing ensures that the proof fails only if fencing would fail, that it names the cause,
// and that it leaves no process.
func TestProveFencing(t *testing.T) {
	for name, c := range map[string]struct {
		refused []uint32
		want    string
	}{
		"no filter": {nil, ""},
		"no pidfd":  {[]uint32{unix.SYS_PIDFD_OPEN, unix.SYS_PIDFD_SEND_SIGNAL}, ""},
		"no signal": {[]uint32{unix.SYS_PIDFD_OPEN, unix.SYS_PIDFD_SEND_SIGNAL, unix.SYS_KILL}, "test process not killed"},
		"no /proc":  {[]uint32{unix.SYS_GETDENTS64}, "test process not found in /proc"},
		"no exec":   {[]uint32{unix.SYS_EXECVE}, "no test process"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			dir, result := t.TempDir(), make(chan error)
			go func() {
				runtime.LockOSThread() // the thread and its filter end with this goroutine
				if err := seccomp.Refuse(c.refused...); err != nil {
					t.Error(err)
				}
				result <- deadman.ProveFencing(ctx, dir)
			}()
			if err := <-result; c.want == "" {
				must(t, err)
			} else if !errors.Is(err, unix.EPERM) || !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("error %v, want %q with EPERM", err, c.want)
			}
			for {
				left, err := procfs.RemainingPostgres(dir)
				if len(left) == 0 && err == nil {
					return
				}
				if !sleep.WithContext(ctx, 5*time.Millisecond) {
					t.Fatalf("left: %v, %v", left, err)
				}
			}
		})
	}
}
