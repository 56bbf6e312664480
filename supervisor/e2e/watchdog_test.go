// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/vm"
)

const (
	watchdogTTL = 16 * time.Second
	// watchdogTimeout is the timeout of the device: the TTL minus the default safety margin.
	watchdogTimeout = watchdogTTL - 5*time.Second
)

// TestWatchdog requires a watchdog on the primary's host, which is a virtual machine. When
// supervisor and launcher hang, the watchdog must reset the host before another member leads.
// TestWatchdogPackaged covers everything that needs only one host.
func TestWatchdog(t *testing.T) {
	c := start(t, oneVirtual(t, watchdogTTL, vm.Config{Watchdog: true}), requireWatchdog(t))
	host := c.Nodes[len(c.Nodes)-1]
	lead(t, c, host)
	s := beginAt(t, c, emulated)
	s.do(host.SignalLauncher(syscall.SIGSTOP))
	s.do(host.FreezeSupervisor())
	s.reset(host)
	s.moved()
	s.end(host)
}

// requireWatchdog returns a function that configures the virtual machine to lead only with a
// watchdog.
func requireWatchdog(t *testing.T) func(*lab.Cluster) {
	return func(c *lab.Cluster) {
		n := c.Nodes[len(c.Nodes)-1]
		text := strings.Replace(n.DefaultConfig(), `mode = "off"`, `mode = "required"`, 1)
		if err := n.WriteConfig(text); err != nil {
			t.Fatal(err)
		}
	}
}

// reset waits until the watchdog has switched the host off. It fails the test if another member led
// before that, or if the leadership had already ended.
func (s *story) reset(host *lab.Node) {
	s.Helper()
	frozen := boottime.Now()
	s.eventually("the watchdog resets "+host.Name, func() bool {
		if primary, err := s.Primary(s.Context()); err == nil && primary != host {
			s.Fatalf("%s leads, and %s was not reset", primary.Name, host.Name)
		}
		return host.Machine().IsOff()
	})
	after := boottime.Now().Sub(frozen)
	s.Logf("%s was reset %s after its supervisor froze", host.Name, after.Round(time.Millisecond))
	if after > watchdogTTL {
		s.Errorf("the leadership, of %s, was over before that", watchdogTTL)
	}
}
