// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"bytes"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"
)

func TestLogOfEtcd(t *testing.T) {
	var out bytes.Buffer
	var stopping atomic.Bool
	log := zapLogger(slog.New(slog.NewTextHandler(&out, nil)), &stopping)
	log.Info("chatter")
	log.Error("failed to update storage version")
	log.With(zap.String("peer-id", "1a")).Warn("slow", zap.Duration("took", 2*time.Second))
	stopping.Store(true)
	log.Error("closed")
	got := out.String()
	if want := `level=WARN msg=slow component=etcd peer_id=1a took=2s`; !strings.Contains(got, want) ||
		strings.Count(got, "\n") != 1 {
		t.Errorf("got %q, want one line with %q", got, want)
	}
}

// TestRejectedConnections ensures that connections without a certificate cannot fill the log.
func TestRejectedConnections(t *testing.T) {
	var out bytes.Buffer
	log := zapLogger(slog.New(slog.NewTextHandler(&out, nil)), new(atomic.Bool))
	for range 100 {
		log.Warn("rejected connection on client endpoint")
		log.Warn("rejected connection on peer endpoint")
	}
	if n := strings.Count(out.String(), "\n"); n != 1 {
		t.Errorf("%d lines, want 1", n)
	}
}
