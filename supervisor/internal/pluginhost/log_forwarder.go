// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	// maxLine is the longest line of output in bytes. The rest of a longer line is dropped.
	maxLine = 64 << 10
	// tailLines and tailWidth limit the output that is kept to explain why a plugin did not start.
	tailLines, tailWidth = 20, 500
	// linesPerSecond is how many lines are logged per second. A plugin that was quiet before may
	// print lineBurst lines at once.
	linesPerSecond, lineBurst = 100, 500
	// bytesPerSecond is how much output is read. A plugin that writes more has to wait in its write.
	bytesPerSecond = 4 << 20
)

// logForwarder writes the output of one plugin process to the log. It limits the length of a line,
// the lines logged per second, the bytes read per second, and the lines that it keeps.
type logForwarder struct {
	// stopThrottling ends throttled when the process has ended. The rest of its output is then read
	// without a limit per second.
	throttled      context.Context
	stopThrottling context.CancelFunc

	mu           sync.Mutex
	log          *slog.Logger
	limit        *rate.Limiter
	suppressed   int       // lines since the last one that was logged
	suppressedAt time.Time // when a line was last suppressed
	tail         []string
	panicking    bool
}

func newLogForwarder(log *slog.Logger) *logForwarder {
	j := &logForwarder{log: log, limit: rate.NewLimiter(linesPerSecond, lineBurst)}
	j.throttled, j.stopThrottling = context.WithCancel(context.Background())
	return j
}

// setProcessID adds the process ID to every later log entry.
func (j *logForwarder) setProcessID(pid int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.log = j.log.With("pid", pid)
}

// newWriter returns a writer for one output stream of the process. Writing to it never fails. It
// blocks while the plugin writes too much.
func (j *logForwarder) newWriter() *lineWriter {
	return &lineWriter{emit: j.logLine, throttled: j.throttled, limit: rate.NewLimiter(bytesPerSecond, bytesPerSecond)}
}

// logLine logs one line and adds it to the tail. The argument cut is the number of bytes that are
// missing at the end of the line.
func (j *logForwarder) logLine(line []byte, cut int) {
	if len(bytes.TrimSpace(line)) == 0 {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.addToTail(line)
	if !j.limit.Allow() {
		j.suppressed++
		j.suppressedAt = time.Now()
		return
	}
	j.logSuppressed()
	j.writeRecord(line, cut)
}

// floodRemarkTime is how long the status of a plugin mentions that the plugin printed too much.
const floodRemarkTime = time.Minute

// floodRemark returns a remark if the plugin lately printed more than is logged. It is empty
// otherwise.
func (j *logForwarder) floodRemark(now time.Time) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.suppressedAt.IsZero() || now.Sub(j.suppressedAt) >= floodRemarkTime {
		return ""
	}
	return fmt.Sprintf("the plugin prints more than %d lines a second, and the supervisor does not log all lines", linesPerSecond)
}

func (j *logForwarder) writeRecord(line []byte, cut int) {
	e := parseEntry(line)
	if e.structured {
		j.panicking = false
	} else if j.panicking = j.panicking || isPanic(e.message); j.panicking {
		e.level = slog.LevelError
	}
	if cut > 0 {
		e.attrs = append(e.attrs, slog.Int("cut_bytes", cut))
	}
	j.log.LogAttrs(context.Background(), e.level, e.message, e.attrs...) //nolint:sloglint // the plugin's own message
}

// flush logs how many lines were suppressed since the last line that was logged.
func (j *logForwarder) flush() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.logSuppressed()
}

func (j *logForwarder) logSuppressed() {
	if j.suppressed > 0 {
		j.log.Warn("plugin output suppressed", "lines", j.suppressed)
	}
	j.suppressed = 0
}

// addToTail adds a line to the tail, which contains the last lines.
func (j *logForwarder) addToTail(line []byte) {
	if len(j.tail) == tailLines {
		copy(j.tail, j.tail[1:])
		j.tail = j.tail[:tailLines-1]
	}
	short := line[:min(len(line), tailWidth)]
	j.tail = append(j.tail, strings.ToValidUTF8(string(short), "?"))
}

// lastLines returns the last lines of output for an error message. It is empty if there was no
// output.
func (j *logForwarder) lastLines() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.tail, "\n")
}

// lineWriter divides what is written to it into lines of at most maxLine bytes.
type lineWriter struct {
	emit      func(line []byte, cut int)
	throttled context.Context
	limit     *rate.Limiter
	line      []byte
	cut       int
}

func (w *lineWriter) Write(p []byte) (int, error) {
	_ = w.limit.WaitN(w.throttled, min(len(p), bytesPerSecond)) // fails at once when the process has ended
	for rest := p; len(rest) > 0; {
		head, tail, found := bytes.Cut(rest, []byte{'\n'})
		w.appendPart(head)
		if found {
			w.emitLine()
		}
		rest = tail
	}
	return len(p), nil
}

func (w *lineWriter) appendPart(part []byte) {
	n := min(len(part), maxLine-len(w.line))
	w.line = append(w.line, part[:n]...)
	w.cut += len(part) - n
}

// emitLine forwards the line as far as it was written.
func (w *lineWriter) emitLine() {
	w.emit(w.line, w.cut)
	w.line, w.cut = w.line[:0], 0
	if cap(w.line) > tailWidth {
		w.line = nil
	}
}
