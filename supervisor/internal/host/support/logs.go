// SPDX-License-Identifier: Apache-2.0

package support

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
)

// Logs says where the logs of this host are, and how old their entries may be.
type Logs struct {
	Since time.Time
	// Config is the path of the supervisor's configuration.
	Config string
	// DataDir is PostgreSQL's data directory, and PostgresLogs is the directory of its log. They
	// may be empty.
	DataDir, PostgresLogs string
}

// AddLogs adds the logs of pgvigil, of PostgreSQL, of other services and of the kernel.
func (a *Archive) AddLogs(ctx context.Context, l Logs) {
	text, err := l.readJournal(ctx, "--unit=pgvigil*")
	if text == "" { // systemd did not start the supervisor
		var fromFile error
		text, fromFile = l.readFiles(l.supervisorOutputs())
		err = errors.Join(err, fromFile)
	}
	a.Add("logs/pgvigil.log", "log of the supervisor, its plugins and the embedded etcd", text, err)
	text, err = l.readFiles(l.postgresFiles())
	a.Add("logs/postgresql.log", "log of PostgreSQL", text, err)
	text, err = l.readJournal(ctx, "--unit=postgresql*", "--unit=etcd*", "--unit=patroni*", "--unit=keepalived*")
	a.Add("logs/services.log", "journal of services that pgvigil did not start, such as postgresql and etcd", text, err)
	text, err = l.readJournal(ctx, "--dmesg", "--priority=warning")
	a.Add("logs/kernel.log", "warnings and errors of the kernel", text, err)
}

func (l Logs) readJournal(ctx context.Context, which ...string) (string, error) {
	since := "--since=@" + strconv.FormatInt(l.Since.Unix(), 10)
	text, err := run(ctx, append([]string{"journalctl", "--no-pager", "--output=short-iso-precise", since}, which...)...)
	if strings.HasPrefix(text, "-- No entries --") {
		return "", errors.Join(errors.New("the journal has no entries"), err)
	}
	return text, err
}

// readFiles returns the ends of several log files, each below its path.
func (l Logs) readFiles(paths []string) (string, error) {
	var all strings.Builder
	var errs []error
	for _, path := range paths {
		text, err := readEnd(path, l.Since)
		if text != "" {
			fmt.Fprintf(&all, "==> %s\n%s\n", path, text)
		} else if !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	if all.Len() == 0 && errors.Join(errs...) == nil {
		return "", errors.New("no log file has an entry of this time")
	}
	return all.String(), errors.Join(errs...)
}

// supervisorOutputs returns the files to which the supervisors with this configuration write.
func (l Logs) supervisorOutputs() []string {
	pids, err := procfs.ListPIDs()
	if err != nil {
		return nil
	}
	var out []string
	for _, pid := range pids {
		line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		args := strings.Split(string(line), "\x00")
		if err == nil && filepath.Base(args[0]) == "pgvigild" && slices.Contains(args, l.Config) {
			out = append(out, outputOf(pid)...)
		}
	}
	return out
}

// postgresFiles returns the files in which PostgreSQL's log can be: its usual file, the file of a
// running server that pgvigil did not start, and the files of logging_collector.
func (l Logs) postgresFiles() []string {
	var out []string
	if l.PostgresLogs != "" {
		log := filepath.Join(l.PostgresLogs, "postgresql.log")
		out = append(out, log, log+".1")
	}
	if l.DataDir == "" {
		return out
	}
	if text, err := os.ReadFile(filepath.Join(l.DataDir, "postmaster.pid")); err == nil {
		first, _, _ := strings.Cut(string(text), "\n")
		if pid, err := strconv.Atoi(first); err == nil {
			out = append(out, outputOf(pid)...)
		}
	}
	if text, err := os.ReadFile(filepath.Join(l.DataDir, "current_logfiles")); err == nil {
		for line := range strings.Lines(string(text)) {
			_, path, _ := strings.Cut(strings.TrimSpace(line), " ")
			if !filepath.IsAbs(path) {
				path = filepath.Join(l.DataDir, path)
			}
			out = append(out, path)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// outputOf returns the file to which a process writes its errors, if it is a regular file.
func outputOf(pid int) []string {
	path, err := os.Readlink(fmt.Sprintf("/proc/%d/fd/2", pid))
	if err != nil {
		return nil
	}
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return []string{path}
}
