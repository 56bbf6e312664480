// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Ensure a self-test finds nothing on healthy servers and leaves their logs alone, and that it
// finds a member that would not let this one follow.
func TestSelfTest(t *testing.T) {
	eachVersion(t, func(t *testing.T, bin string) {
		a, b := pair(t, bin)
		selfTest := func(thorough bool) *pluginv1.SelfTestResponse {
			t.Helper()
			req := &pluginv1.SelfTestRequest{
				Self: a.peer(), Peers: []*pluginv1.Peer{b.peer()}, Leader: "alpha", Thorough: thorough,
			}
			found, err := a.client().SelfTest(within(t), req)
			must(t, "self-test", err)
			if found.GetPostmasterPid() == 0 || found.GetDefectCause() != "" || len(found.GetWarnings()) > 0 {
				t.Fatalf("self-test of a healthy server: %v", found)
			}
			return found
		}
		logged := func(text string) (n int) {
			for _, h := range []*host{a, b} {
				log, err := os.ReadFile(h.state("log/postgresql.log"))
				must(t, "log", err)
				n += strings.Count(string(log), text)
			}
			return n
		}
		const tests = 30
		before := logged("\n")
		for range tests {
			if found := selfTest(true); len(found.GetFailedConnections()) > 0 {
				t.Fatalf("self-test with a healthy peer: %v", found)
			}
		}
		if more := logged("\n") - before; more >= tests {
			t.Errorf("%d self-tests left %d lines in the logs", tests, more)
		}

		a.mustSQL(t, "ALTER SYSTEM SET log_connections = on")
		a.mustSQL(t, "SELECT pg_reload_conf()")
		plugintest.Eventually(t, "connections are logged", func() bool { return a.mustSQL(t, "SHOW log_connections") == "on" })
		selfTest(true) // only a complete test reads the setting
		before = logged("connection received")
		for range tests {
			selfTest(false)
		}
		if more := logged("connection received") - before; more >= tests {
			t.Errorf("%d self-tests left %d connections in the log", tests, more)
		}

		b.body["members_from"] = []any{"192.0.2.0/24"}
		b.configure(t)
		_, err := b.client().Apply(within(t), &pluginv1.ApplyRequest{Epoch: 1, Members: []string{"alpha"}})
		must(t, "apply", err)
		var failed []*pluginv1.FailedConnection
		plugintest.Eventually(t, "the refused login is found", func() bool {
			a.restart(t) // a new process logs in at once
			failed = selfTest(true).GetFailedConnections()
			return len(failed) == 1
		})
		if c := failed[0]; c.GetName() != "beta" || c.GetBlocked() || !strings.Contains(c.GetWhy(), "pg_hba.conf") {
			t.Errorf("refused login: %v", c)
		}
		b.stop(t, 0)
		a.stop(t, 0)
	})
}

// Ensure a self-test finds a postmaster that cannot start processes, and a primary that is read-only.
func TestSelfTestWarns(t *testing.T) {
	eachVersion(t, func(t *testing.T, bin string) {
		a, b := pair(t, bin)
		req := &pluginv1.SelfTestRequest{Self: a.peer(), Leader: "alpha", Thorough: true}
		found, err := a.client().SelfTest(within(t), req)
		must(t, "self-test", err)
		pid := fmt.Sprint(found.GetPostmasterPid())
		process, err := os.Stat("/proc/" + pid)
		must(t, "postmaster", err)
		limitProcesses := func(soft string) {
			// Without CAP_SYS_RESOURCE, only the same user may do this.
			command := exec.Command("prlimit", "--pid", pid, "--nproc="+soft+":")
			if owner := process.Sys().(*syscall.Stat_t); os.Geteuid() == 0 {
				command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: owner.Uid, Gid: owner.Gid}}
			}
			must(t, "prlimit", command.Run())
		}
		var usual unix.Rlimit
		must(t, "limit", unix.Getrlimit(unix.RLIMIT_NPROC, &usual))
		limitProcesses("1")
		found, err = a.client().SelfTest(within(t), req)
		limitProcesses(fmt.Sprint(usual.Cur))
		must(t, "self-test", err)
		if !found.GetOverloaded() || !strings.Contains(strings.Join(found.GetWarnings(), ""), "could not fork") {
			t.Errorf("self-test: %v", found)
		}

		a.mustSQL(t, "ALTER SYSTEM SET default_transaction_read_only = on")
		a.mustSQL(t, "SELECT pg_reload_conf()")
		found, err = a.client().SelfTest(within(t), req)
		must(t, "self-test", err)
		if !strings.Contains(strings.Join(found.GetWarnings(), ""), "default_transaction_read_only") {
			t.Errorf("self-test of a read-only primary: %v", found)
		}
		b.stop(t, 0)
		a.stop(t, 0)
	})
}
