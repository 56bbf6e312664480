// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// Control is the content of pg_control.
type Control struct {
	// State is the state of the server in the words of pg_controldata, such as "in production".
	State string
	// SystemID is the system identifier of the cluster.
	SystemID uint64
	// Checkpoint is the position of the latest checkpoint. Redo is the position where a recovery
	// from this checkpoint starts.
	Checkpoint, Redo wal.LSN
	// Timeline is the timeline of the latest checkpoint.
	Timeline uint32
	// MinRecovery is the minimum position that recovery must reach, on the timeline
	// MinRecoveryTimeline.
	MinRecovery         wal.LSN
	MinRecoveryTimeline uint32
	// SegmentSize is the size of a WAL segment in bytes.
	SegmentSize uint64
	// MinimumSettings are the smallest values of some parameters with which a standby starts.
	MinimumSettings map[string]int
	// Checksums says whether data pages have checksums. LogHints says whether wal_log_hints was on.
	Checksums, LogHints bool
}

// WasShutDown reports whether the server was shut down properly.
func (c Control) WasShutDown() bool {
	return c.State == "shut down" || c.State == "shut down in recovery"
}

// WasStandby reports whether the last server of the data directory was a standby.
func (c Control) WasStandby() bool {
	return c.State == "shut down in recovery" || c.State == "in archive recovery"
}

// HasUnfinishedRestore reports whether a restore to a point in time has begun in the data directory
// and has not ended. PostgreSQL removes recovery.signal when it opens at that point.
func (c Control) HasUnfinishedRestore(dir string) bool {
	there := func(name string) bool { return pgconf.Exists(dir, name) }
	return there("recovery.signal") && (there("backup_label") || c.WasStandby() && !there("standby.signal"))
}

// LastTimeline returns the newest timeline that pg_control mentions.
func (c Control) LastTimeline() uint32 { return max(c.Timeline, c.MinRecoveryTimeline) }

// ReadControl reads pg_control. It reads the file itself if it knows the layout of this version.
// Otherwise it runs pg_controldata.
func ReadControl(ctx context.Context, c *config.Config, dir string) (Control, error) {
	k, err := readControlFile(dir)
	if errors.Is(err, errLayout) {
		return askControlData(ctx, c, dir)
	}
	return k, err
}

func askControlData(ctx context.Context, c *config.Config, dir string) (Control, error) {
	cmd := c.OS.Command(c.ProgramPath("pg_controldata"), "-D", dir)
	cmd.Env = append(cmd.Env, "LC_ALL=C")
	out, err := process.Output(ctx, cmd)
	if err != nil {
		return Control{}, err
	}
	return parseControl(string(out))
}

func parseControl(text string) (Control, error) {
	if strings.Contains(text, "CRC checksum does not match") {
		return Control{}, errors.New("pg_control is damaged: its checksum does not match")
	}
	f := make(fields)
	for line := range strings.Lines(text) {
		if k, v, ok := strings.Cut(line, ":"); ok {
			f[strings.TrimSpace(k)] = strings.TrimSpace(v)
		}
	}
	var bad error
	c := Control{
		State:               f["Database cluster state"],
		SystemID:            f.parseNumber("Database system identifier", &bad),
		Checkpoint:          f.parseLSN("Latest checkpoint location", &bad),
		Redo:                f.parseLSN("Latest checkpoint's REDO location", &bad),
		Timeline:            uint32(f.parseNumber("Latest checkpoint's TimeLineID", &bad)),
		MinRecovery:         f.parseLSN("Minimum recovery ending location", &bad),
		MinRecoveryTimeline: uint32(f.parseNumber("Min recovery ending loc's timeline", &bad)),
		SegmentSize:         f.parseNumber("Bytes per WAL segment", &bad),
		Checksums:           f["Data page checksum version"] != "0",
		LogHints:            f["wal_log_hints setting"] == "on",
		MinimumSettings:     map[string]int{},
	}
	for name, label := range minimumLabels {
		c.MinimumSettings[name] = int(f.parseNumber(label, &bad))
	}
	if bad == nil && c.SegmentSize == 0 {
		bad = errors.New("pg_control has no segment size")
	}
	return c, bad
}

var minimumLabels = map[string]string{
	"max_connections":           "max_connections setting",
	"max_worker_processes":      "max_worker_processes setting",
	"max_wal_senders":           "max_wal_senders setting",
	"max_prepared_transactions": "max_prepared_xacts setting",
	"max_locks_per_transaction": "max_locks_per_xact setting",
}

type fields map[string]string

func (f fields) parseNumber(label string, bad *error) uint64 {
	n, err := strconv.ParseUint(f[label], 10, 64)
	if err != nil && *bad == nil {
		*bad = fmt.Errorf("pg_control: %s: %w", label, err)
	}
	return n
}

func (f fields) parseLSN(label string, bad *error) wal.LSN {
	l, err := wal.ParseLSN(f[label])
	if err != nil && *bad == nil {
		*bad = fmt.Errorf("pg_control: %s: %w", label, err)
	}
	return l
}
