// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/logging/logtest"
)

// record collects the log of a host.
type record struct{ logtest.Log }

func (r *record) logger() *slog.Logger {
	return slog.New(slog.NewJSONHandler(r, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// shortDir returns a directory whose path is short enough for Unix sockets.
func shortDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "ph-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// fakeSpec returns the Spec of the fake plugin in a mode. It copies the test binary, so that the
// file and its directory have the permissions that the host demands.
func fakeSpec(t *testing.T, mode string) Spec {
	t.Helper()
	dir := shortDir(t)
	command := filepath.Join(dir, "pgvigil-plugin-fake")
	copyFile(t, command, "/proc/self/exe")
	return Spec{
		Kind: KindDCS, Name: "fake", Command: command,
		// With the race detector, each end of the plugin would otherwise take a second.
		Env:    []string{pluginEnv + "=" + mode, "GORACE=atexit_sleep_ms=0"},
		RunDir: filepath.Join(dir, "run"), StateDir: filepath.Join(dir, "state"),
		Context: Context{
			Member:   "a",
			Cluster:  "demo",
			Launcher: "/bin/true",
			TTL:      func() cluster.Span { return 3 * cluster.Second },
		},
	}
}

func copyFile(t *testing.T, to, from string) {
	t.Helper()
	content, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := plugintest.WriteProgram(to, content); err != nil {
		t.Fatal(err)
	}
}

// openHost starts a host with the plugin, configured with the body "{}".
func openHost(t *testing.T, spec Spec) (*Host, *record) {
	t.Helper()
	log := &record{}
	h := New(log.logger(), spec)
	if err := h.Open(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := h.Close(); err != nil {
			t.Error(err)
		}
	})
	if _, err := h.Plugin(spec.Name).Configure(t.Context(), []byte("{}")); err != nil {
		t.Fatal(err)
	}
	return h, log
}

// eventually waits until a condition holds.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	deadline := time.After(time.Minute)
	for !holds() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("not within a minute: %s", what)
		}
	}
}

// gone reports whether no process with this ID runs. A zombie does not count as running.
func gone(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return true
	}
	_, rest, _ := strings.Cut(string(stat), ") ")
	return strings.HasPrefix(rest, "Z") || strings.HasPrefix(rest, "X")
}

// readWithin reads keys with a deadline.
func readWithin(t *testing.T, h *Host, prefix string, d time.Duration) (dcsdata.ReadResult, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	return h.DCS().Read(ctx, prefix)
}
