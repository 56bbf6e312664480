// SPDX-License-Identifier: Apache-2.0

package process

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// terminationGrace is how long a cancelled program may take to end by itself.
const terminationGrace = 2 * time.Second

// Run runs cmd to its end, as the leader of a process group. Unless line is nil, it is called for
// each line that cmd writes to standard error. If cmd fails, the error contains the line that says
// why.
//
// If ctx ends first, the group gets SIGTERM and a little later SIGKILL, and the error wraps the
// cause. If this process dies, the kernel kills cmd.
func Run(ctx context.Context, cmd *exec.Cmd, line func(string)) error {
	return run(ctx, cmd, line, func(int) (context.Context, context.CancelFunc) { return ctx, func() {} })
}

// run implements Run. limit returns the context that is valid once cmd has started.
func run(
	ctx context.Context,
	cmd *exec.Cmd,
	line func(string),
	limit func(pid int) (context.Context, context.CancelFunc),
) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	out := &lineWriter{onLine: line}
	cmd.Stderr = out
	cmd.SysProcAttr.Setpgid = true
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	cmd.WaitDelay = time.Second
	started, ended := make(chan error, 1), make(chan error, 1)
	go runOnOwnThread(cmd, started, ended)
	if err := <-started; err != nil {
		return fmt.Errorf("start of %s: %w", filepath.Base(cmd.Path), err)
	}
	limited, cancel := limit(cmd.Process.Pid)
	defer cancel()
	err := waitOrTerminate(limited, cmd, ended)
	out.finishLine()
	return describeFailure(cmd, err, out)
}

// runOnOwnThread starts cmd and waits for its end on a thread that lives as long as cmd. This is
// necessary because the kernel kills cmd when the thread that started cmd ends, not when the
// process ends.
func runOnOwnThread(cmd *exec.Cmd, started, ended chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := cmd.Start()
	started <- err
	if err == nil {
		ended <- cmd.Wait()
	}
}

func waitOrTerminate(ctx context.Context, cmd *exec.Cmd, ended <-chan error) error {
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM)
	insist := time.AfterFunc(terminationGrace, func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
	defer insist.Stop()
	return errors.Join(context.Cause(ctx), <-ended)
}

func describeFailure(cmd *exec.Cmd, err error, out *lineWriter) error {
	if err == nil {
		return nil
	}
	name := filepath.Base(cmd.Path)
	var exit *exec.ExitError
	if errors.As(err, &exit) && out.failureReason() != "" {
		return fmt.Errorf("%s: %s (%w)", name, out.failureReason(), err)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// Output runs cmd as Run does, and returns what cmd wrote to standard output.
func Output(ctx context.Context, cmd *exec.Cmd) ([]byte, error) {
	var b bytes.Buffer
	cmd.Stdout = &b
	err := Run(ctx, cmd, nil)
	return b.Bytes(), err
}

// lineWriter splits output into lines, also at carriage returns. It remembers the last line, and
// the last line that names a reason.
type lineWriter struct {
	onLine      func(string)
	partialLine []byte
	lastLine    string
	lastReason  string
}

// Write implements io.Writer.
func (l *lineWriter) Write(p []byte) (int, error) {
	for _, c := range p {
		if c == '\n' || c == '\r' {
			l.finishLine()
		} else if len(l.partialLine) < 4096 {
			l.partialLine = append(l.partialLine, c)
		}
	}
	return len(p), nil
}

func (l *lineWriter) finishLine() {
	s := strings.TrimSpace(string(l.partialLine))
	l.partialLine = l.partialLine[:0]
	if s == "" {
		return
	}
	l.lastLine = s
	if namesReason(s) {
		l.lastReason = s
	}
	if l.onLine != nil {
		l.onLine(s)
	}
}

func namesReason(s string) bool {
	for _, mark := range []string{"error: ", "fatal: ", "FATAL: ", "PANIC: ", "ERROR: "} {
		if strings.Contains(s, mark) {
			return true
		}
	}
	return false
}

// failureReason returns the last line that names a reason. If there is none, it returns the last
// line.
func (l *lineWriter) failureReason() string {
	return cmp.Or(l.lastReason, l.lastLine)
}

var progressLine = regexp.MustCompile(`^(\d+)/(\d+) kB `)

// ProgressLines returns a function for Run that reports, in bytes, the progress that pg_basebackup
// and pg_rewind print in lines such as "12345/23456 kB (52%), 0/1 tablespace".
func ProgressLines(report func(done, total uint64)) func(line string) {
	return func(line string) {
		m := progressLine.FindStringSubmatch(line)
		if m == nil {
			return
		}
		done, errDone := strconv.ParseUint(m[1], 10, 50)
		total, errTotal := strconv.ParseUint(m[2], 10, 50)
		if errDone == nil && errTotal == nil {
			report(done<<10, total<<10)
		}
	}
}
