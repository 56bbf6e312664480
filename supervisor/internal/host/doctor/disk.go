// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// flushCount is how many small writes are timed. flushBytes is the size of each, a page of WAL.
const (
	flushCount = 50
	flushBytes = 8192
	// slowMedian and slowWorst are the limits that a disk for a database should stay below.
	slowMedian, slowWorst = 10 * time.Millisecond, 200 * time.Millisecond
)

// checkDisk measures how long the disks need to store a small write safely. It does so next to the
// data directory and to etcd's directory.
func (d *Doctor) checkDisk(ctx context.Context, r *report) {
	places := []string{filepath.Dir(d.Config.Server.DataDir), d.Config.StateDir}
	if d.Config.Postgres.Kind == "" {
		places = nil
	}
	if e, _ := d.Config.DecodeEmbedded(); e != nil {
		places = append(places, e.DataDir, filepath.Dir(e.DataDir))
	}
	d.checkSharedDisks(r)
	timed := map[uint64]bool{}
	for _, dir := range places {
		var st unix.Stat_t
		if unix.Stat(dir, &st) != nil || timed[st.Dev] || unix.Access(dir, unix.W_OK|unix.X_OK) != nil {
			continue
		}
		timed[st.Dev] = true
		timeDisk(ctx, r, dir)
	}
	if len(timed) == 0 && len(places) > 0 {
		r.note("disk.sync", "run the doctor again when these directories exist",
			"the speed of the disk was not measured, because none of %v can be written", places)
	}
}

func timeDisk(ctx context.Context, r *report, dir string) {
	const id = "disk.sync"
	took, err := timeFlushes(ctx, dir)
	if err != nil {
		r.fail(id, "", "a file in %s could not be flushed to disk: %v", dir, err)
		return
	}
	median, worst := took[len(took)/2], took[len(took)-1]
	text := fmt.Sprintf("%s: %d writes of 8 kB, each flushed to disk: median %s, slowest %s",
		dir, len(took), formatMilliseconds(median), formatMilliseconds(worst))
	if median > slowMedian || worst > slowWorst {
		r.warn(
			id,
			"use a disk whose write cache survives a power loss. Every commit waits for such a write. If etcd is on this "+
				"disk, every renewal of the leadership waits too",
			"%s",
			text,
		)
		return
	}
	r.ok(id, "%s", text)
}

// timeFlushes writes and flushes a file piece by piece. It returns the time of each piece, the
// shortest first. The file is removed right after it was created, and is written without a name.
func timeFlushes(ctx context.Context, dir string) ([]time.Duration, error) {
	f, err := os.CreateTemp(dir, ".pgvigil-doctor-*")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if err := os.Remove(f.Name()); err != nil {
		return nil, err
	}
	var took []time.Duration
	page := make([]byte, flushBytes)
	for range flushCount {
		begun := time.Now()
		if _, err := f.Write(page); err != nil {
			return nil, err
		}
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			return nil, err
		}
		if took = append(took, time.Since(begun)); ctx.Err() != nil {
			break // what there is by now says enough
		}
	}
	slices.Sort(took)
	return took, nil
}
