// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// zapLogger sends etcd's log to slog. etcd logs much, so its level "info" becomes "debug". Once
// stopping is set, every message becomes "debug", because a server that is being closed complains
// about every connection.
func zapLogger(log *slog.Logger, stopping *atomic.Bool) *zap.Logger {
	handler := log.Handler().WithAttrs([]slog.Attr{slog.String("component", "etcd")})
	return zap.New(bridge{handler, stopping, new(atomic.Int64)})
}

// bridge is a zapcore.Core that writes to a slog.Handler.
type bridge struct {
	handler  slog.Handler
	stopping *atomic.Bool
	// rejectionLogged is when the last rejected connection was logged, in nanoseconds since 1970.
	rejectionLogged *atomic.Int64
}

// rejectionInterval is the least time between two messages about rejected connections. Everybody
// on the network can cause such messages.
const rejectionInterval = 10 * time.Second

// Enabled implements zapcore.LevelEnabler.
func (b bridge) Enabled(l zapcore.Level) bool {
	return b.handler.Enabled(context.Background(), slogLevel(l))
}

// With implements zapcore.Core.
func (b bridge) With(fields []zapcore.Field) zapcore.Core {
	return bridge{b.handler.WithAttrs(slogAttrs(fields)), b.stopping, b.rejectionLogged}
}

// Check implements zapcore.Core.
func (b bridge) Check(e zapcore.Entry, to *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if !b.handler.Enabled(context.Background(), b.levelOf(e)) || b.isRepeatedRejection(e) {
		return to
	}
	return to.AddCore(e, b)
}

// isRepeatedRejection reports whether a message is about a rejected connection, and follows another
// such message too soon.
func (b bridge) isRepeatedRejection(e zapcore.Entry) bool {
	if !strings.HasPrefix(e.Message, "rejected connection on") {
		return false
	}
	last, now := b.rejectionLogged.Load(), e.Time.UnixNano()
	return now-last < int64(rejectionInterval) || !b.rejectionLogged.CompareAndSwap(last, now)
}

// Write implements zapcore.Core.
func (b bridge) Write(e zapcore.Entry, fields []zapcore.Field) error {
	r := slog.NewRecord(e.Time, b.levelOf(e), e.Message, 0)
	r.AddAttrs(slogAttrs(fields)...)
	return b.handler.Handle(context.Background(), r)
}

// levelOf returns the level that an entry gets in our log.
func (b bridge) levelOf(e zapcore.Entry) slog.Level {
	if b.stopping.Load() || isExpected(e.Message) {
		return min(slogLevel(e.Level), slog.LevelDebug)
	}
	return slogLevel(e.Level)
}

// isExpected reports whether a message is a warning about something intended, or about something
// that happens at every first start. Examples are the single port for all protocols, the token
// format of an authentication that is off, and a store without history.
func isExpected(message string) bool {
	switch message {
	case "simple token is not cryptographically signed",
		"Failed to detect schema version",
		"failed to update storage version":
		return true
	}
	return strings.HasPrefix(message, "Running http and grpc server on single port")
}

// Sync implements zapcore.Core.
func (bridge) Sync() error { return nil }

func slogLevel(l zapcore.Level) slog.Level {
	switch {
	case l >= zapcore.ErrorLevel:
		return slog.LevelError
	case l == zapcore.WarnLevel:
		return slog.LevelWarn
	case l == zapcore.InfoLevel:
		return slog.LevelDebug
	}
	return slog.LevelDebug - 4
}

// slogAttrs converts the fields in their order, with their names in snake case.
func slogAttrs(fields []zapcore.Field) []slog.Attr {
	attrs := make([]slog.Attr, 0, len(fields))
	for _, f := range fields {
		enc := zapcore.NewMapObjectEncoder()
		f.AddTo(enc)
		for name, value := range enc.Fields {
			attrs = append(attrs, slog.Any(snakeCase(name), readableValue(value)))
		}
	}
	return attrs
}

func readableValue(v any) any {
	if d, ok := v.(time.Duration); ok {
		return d.String()
	}
	return v
}

var snakeCase = strings.NewReplacer("-", "_", " ", "_").Replace
