// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRunRefuses(t *testing.T) {
	if err := (&Demo{}).Run(t.Context()); !errors.Is(err, ErrNoTerminal) {
		t.Errorf("without a terminal: %v", err)
	}
	if err := (&Demo{Script: true, TTL: 1}).Run(t.Context()); !errors.Is(err, ErrUsage) {
		t.Errorf("with a ttl of a nanosecond: %v", err)
	}
}

func TestLogTail(t *testing.T) {
	path := filepath.Join(t.TempDir(), "x.log")
	if err := os.WriteFile(path, []byte(strings.Repeat("line\n", 40)+"last\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := logTail(path, "node1")
	if lines := strings.Split(got, "\n"); len(lines) != tailLines+1 || lines[len(lines)-1] != "last" {
		t.Errorf("tail:\n%s", got)
	}
	if got := logTail(path+"x", "node1"); !strings.Contains(got, "no such file") {
		t.Errorf("tail of nothing: %s", got)
	}
}
