// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
)

// Postmaster is a running server. The process certainly works in the data directory.
type Postmaster struct {
	// PID is the process ID.
	PID int
	// StartTicks is the start time of the process, in clock ticks since boot.
	StartTicks uint64
	// StartUnix is the start time that the server wrote into postmaster.pid, in Unix seconds.
	StartUnix int64
	// Address is the address for connections from this host.
	Address session.Address
	// Status is the status in postmaster.pid: starting, stopping, ready or standby.
	Status string
}

// Process returns the identity of the process.
func (p Postmaster) Process() procfs.Process {
	return procfs.Process{PID: p.PID, StartTicks: p.StartTicks}
}

const pidFile = "postmaster.pid"

// LastStart returns when a postmaster last started in the data directory. Every postmaster writes
// postmaster.opts before it starts another process. The zero time means that none has started since
// the directory was created or copied.
func LastStart(dir string) time.Time { return pgconf.ModTime(dir, "postmaster.opts") }

// FindPostmaster reads postmaster.pid and checks that this process works in the data directory. It
// returns false if there is no file or no such process.
func FindPostmaster(dir string) (p Postmaster, ok bool, err error) {
	raw, err := os.ReadFile(filepath.Join(dir, pidFile))
	if errors.Is(err, fs.ErrNotExist) {
		return p, false, nil
	}
	if err != nil {
		return p, false, fmt.Errorf("postmaster.pid: %w", err)
	}
	p = parsePIDFile(string(raw))
	if p.PID <= 0 {
		return p, false, nil
	}
	s, err := procfs.ReadStat(p.PID)
	if err != nil {
		return p, false, nil
	}
	p.StartTicks = s.StartTicks
	ok, err = process.IsPostgresIn(p.PID, dir)
	return p, ok, err
}

// parsePIDFile parses postmaster.pid. If PostgreSQL has not written the whole file yet, the PID is
// 0.
func parsePIDFile(text string) Postmaster {
	l := strings.Split(text, "\n")
	var p Postmaster
	if len(l) > 3 {
		p.PID, _ = strconv.Atoi(strings.TrimSpace(l[0]))
		p.StartUnix, _ = strconv.ParseInt(strings.TrimSpace(l[2]), 10, 64)
	}
	if len(l) > 4 {
		port, _ := strconv.ParseUint(strings.TrimSpace(l[3]), 10, 16)
		p.Address = session.Address{SocketDir: strings.TrimSpace(l[4]), Port: uint16(port)}
		if dir := p.Address.SocketDir; dir != "" && !strings.ContainsAny(dir[:1], "/@") {
			p.Address.SocketDir = filepath.Join(strings.TrimSpace(l[1]), dir) // PostgreSQL works in the data directory
		}
	}
	if len(l) > 5 {
		p.Address.Host = strings.TrimSpace(l[5])
	}
	if len(l) > 7 {
		p.Status = strings.TrimSpace(l[7])
	}
	return p
}
