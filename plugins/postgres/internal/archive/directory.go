// SPDX-License-Identifier: Apache-2.0

package archive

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

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// The marks of a WAL file are empty files in pg_wal/archive_status, with these suffixes.
const (
	markReady = ".ready"
	markDone  = ".done"
	// markMissing is pgvigil's own mark, which PostgreSQL ignores. It says that the archive may lack
	// a segment, and that this member cannot supply the segment.
	markMissing = ".missing"
)

// Directory is a pg_wal directory, with the history that it follows.
type Directory struct {
	// Path is the path of pg_wal.
	Path string
	// Owner is the account of PostgreSQL.
	Owner process.Account
	// SystemID is the system identifier of the cluster.
	SystemID uint64
	// SegmentSize is the size of a segment in bytes.
	SegmentSize uint64
	// Timeline is the newest timeline, and History has its ancestors.
	Timeline uint32
	History  wal.History
}

// listing contains the sorted names of the WAL files and of their marks.
type listing struct{ files, marks []string }

func (l listing) hasFile(name string) bool {
	_, found := slices.BinarySearch(l.files, name)
	return found
}

func (l listing) hasMark(name, mark string) bool {
	_, found := slices.BinarySearch(l.marks, name+mark)
	return found
}

// marked returns the names that have a mark.
func (l listing) marked(mark string) (names []string) {
	for _, m := range l.marks {
		if name, ok := strings.CutSuffix(m, mark); ok {
			names = append(names, name)
		}
	}
	return names
}

// list reads the marks first. PostgreSQL removes a file before its mark, so a file that it removes
// meanwhile never seems to lack its mark.
func (d Directory) list() (l listing, err error) {
	if l.marks, err = readNames(d.markPath("", "")); err == nil {
		l.files, err = readNames(d.Path)
	}
	return l, err
}

func readNames(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("list of WAL files: %w", err)
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

func (d Directory) markPath(name, mark string) string {
	return filepath.Join(d.Path, "archive_status", name+mark)
}

// setMark and removeMark do not flush the directory. After a crash, PostgreSQL becomes a primary
// only by another promotion, and a mark that was lost at worst archives a file twice.
func (d Directory) setMark(name, mark string) error {
	f, err := os.OpenFile(d.markPath(name, mark), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("archive status: %w", err)
	}
	return errors.Join(d.Owner.TakeFile(f), f.Close())
}

func (d Directory) removeMark(name, mark string) error {
	if err := pgconf.RemoveIfExists(d.markPath(name, mark)); err != nil {
		return fmt.Errorf("archive status: %w", err)
	}
	return nil
}

func (d Directory) markArchived(name string) error {
	return errors.Join(d.setMark(name, markDone), d.removeMark(name, markReady))
}

// segmentName returns the name of the file that a restore reads for a segment. The segment in which
// a timeline begins belongs to that timeline.
func (d Directory) segmentName(segment uint64) string {
	for _, s := range d.History {
		if segment < s.End.SegmentNumber(d.SegmentSize) {
			return wal.SegmentName(s.Timeline, segment, d.SegmentSize)
		}
	}
	return wal.SegmentName(d.Timeline, segment, d.SegmentSize)
}

// segmentOf returns the number of a segment, or false if the name is not that of a segment.
func (d Directory) segmentOf(name string) (uint64, bool) {
	_, segment, ok := wal.ParseSegmentName(name, d.SegmentSize)
	return segment, ok
}

// timelineOf returns the timeline of a file that PostgreSQL archives, or false for other names.
func timelineOf(name string) (uint32, bool) {
	const digits, segmentDigits = 8, 24
	archived := len(name) == segmentDigits || isHistory(name) ||
		strings.HasSuffix(name, ".partial") || strings.HasSuffix(name, ".backup")
	tli, err := strconv.ParseUint(name[:min(digits, len(name))], 16, 32)
	return uint32(tli), archived && err == nil
}

func isHistory(name string) bool { return strings.HasSuffix(name, ".history") }

// HasSegment reports whether the directory has a segment of its history.
func (d Directory) HasSegment(segment uint64) bool {
	_, err := os.Stat(filepath.Join(d.Path, d.segmentName(segment)))
	return !errors.Is(err, fs.ErrNotExist)
}

// checkSegment returns an error if the file of a segment in dir is damaged.
func (d Directory) checkSegment(dir string, segment uint64) error {
	r := wal.Reader{Dir: dir, SegmentSize: d.SegmentSize, Timeline: d.Timeline, History: d.History}
	defer r.Close()
	return r.CheckSegment(segment)
}

// ReadDirectory describes pg_wal with the newest timeline that the server can reach. It also returns
// the content of pg_control.
func ReadDirectory(ctx context.Context, c *config.Config) (Directory, datadir.Control, error) {
	k, err := datadir.ReadControl(ctx, c, c.DataDir)
	if err != nil {
		return Directory{}, k, err
	}
	d := Directory{Path: c.WALDir(), Owner: c.OS, SystemID: k.SystemID, SegmentSize: k.SegmentSize}
	d.Timeline, d.History, err = datadir.RecoveryTimeline(d.Path, k)
	return d, k, err
}
