// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// checkDirectories checks the data directory, and the other directories that pgvigil writes to.
func (d *Doctor) checkDirectories(_ context.Context, r *report) {
	if d.Config.Postgres.Kind != "" {
		d.checkDataDir(r)
		checkWritable(r, "data.state_dir", d.Config.StateDir)
		checkWritable(r, "data.run_dir", d.Config.RunDir)
	}
	if e, _ := d.Config.DecodeEmbedded(); e != nil {
		checkPrivateDir(r, "data.etcd", e.DataDir)
	}
}

// checkDataDir checks the data directory and its parent. The parent matters because pgvigil puts
// copies of the data next to the data directory if it may.
func (d *Doctor) checkDataDir(r *report) {
	const id = "data.data_dir"
	dir := d.Config.Server.DataDir
	parent := filepath.Dir(dir)
	place := nearestExisting(parent)
	closed := unix.Access(place, unix.W_OK|unix.X_OK)
	// The advice only creates a directory. Other accounts may need an existing one, such as /opt.
	create := func(missing string) string {
		return "create it: " + phrase.Command("install", "-d", "-o", d.Config.Server.User, "-m", "0700", missing)
	}
	switch {
	case closed != nil && place != parent:
		r.fail(id, create(parent),
			"the directory above data_dir, %s, does not exist, and cannot be created in %s: %v", parent, place, closed)
		return
	case closed != nil && errors.Is(unix.Access(dir, unix.F_OK), fs.ErrNotExist):
		r.fail(id, create(dir), "%s does not exist, and cannot be created in %s: %v", dir, parent, closed)
		return
	}
	var above unix.Stat_t
	if err := unix.Stat(place, &above); err != nil {
		r.fail(id, "", "%s: %v", place, err)
		return
	}
	checkPrivateDir(r, id, dir)
	var own unix.Stat_t
	if unix.Stat(dir, &own) == nil && own.Dev != above.Dev {
		r.warn(id, "mount the file system at "+parent+" or above, and set data_dir to a directory in it",
			"%s is a mount point, so pgvigil cannot replace this directory with a copy", dir)
	}
	if closed == nil {
		checkFreeSpace(r, "data.space", place)
	}
	if unix.Stat(dir, &own) == nil && (own.Dev != above.Dev || closed != nil) {
		checkFreeSpace(r, "data.space", dir)
	}
}

// checkPrivateDir checks a directory that only PostgreSQL or only etcd uses. The directory may not
// exist yet.
func checkPrivateDir(r *report, id, dir string) {
	var st unix.Stat_t
	switch err := unix.Stat(dir, &st); {
	case errors.Is(err, fs.ErrNotExist):
		checkWritable(r, id, dir)
	case err != nil:
		r.fail(id, "", "%s: %v", dir, err)
	case st.Mode&unix.S_IFMT != unix.S_IFDIR:
		r.fail(id, "move this file away", "%s is not a directory", dir)
	case int(st.Uid) != os.Geteuid():
		r.fail(
			id,
			"give it to PostgreSQL's user with chown -R",
			"%s belongs to user id %d, not to %d",
			dir,
			st.Uid,
			os.Geteuid(),
		)
	case st.Mode&0o027 != 0:
		r.fail(
			id,
			phrase.Command("chmod", "0700", dir),
			"the mode of %s is %04o, but PostgreSQL accepts only 0700 and 0750",
			dir,
			st.Mode&0o7777,
		)
	default:
		r.ok(id, "%s, mode %04o", dir, st.Mode&0o7777)
	}
}

// nearestExisting returns dir, or the closest directory above it that exists.
func nearestExisting(dir string) string {
	for unix.Access(dir, unix.F_OK) != nil && dir != "/" {
		dir = filepath.Dir(dir)
	}
	return dir
}

// checkWritable checks whether a directory can be written, or created if it does not exist.
func checkWritable(r *report, id, dir string) {
	place := nearestExisting(dir)
	err := unix.Access(place, unix.W_OK|unix.X_OK)
	switch {
	case err != nil && place == dir:
		r.fail(id, "give it to PostgreSQL's user with chown", "%s cannot be written: %v", dir, err)
	case err != nil:
		r.warn(
			id,
			"if root starts the supervisor, the supervisor creates the directory. The systemd unit creates /run/pgvigil and "+
				"/var/lib/pgvigil. Otherwise create the directory, and give it to PostgreSQL's user",
			"%s does not exist, and cannot be created in %s: %v",
			dir,
			place,
			err,
		)
	case place == dir:
		r.ok(id, "%s can be written", dir)
	default:
		r.ok(id, "%s does not exist yet, and can be created", dir)
	}
}

// A file system with less free space than this gets a warning. The second limit is a share of its
// size.
const minFreeBytes, minFreeShare = 1 << 30, 20 // a twentieth

// checkFreeSpace checks the free space of a file system, and whether it can be written.
func checkFreeSpace(r *report, id, path string) {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		r.fail(id, "", "file system of %s: %v", path, err)
		return
	}
	free, all := st.Bavail*uint64(st.Bsize), st.Blocks*uint64(st.Bsize)
	switch {
	case st.Flags&unix.ST_RDONLY != 0:
		r.fail(id, "mount it for writing. If the kernel made it read-only after a disk error, the kernel's log has this error",
			"the file system of %s is read-only", path)
	case free == 0 || st.Files > 0 && st.Ffree == 0:
		r.fail(
			id,
			"free some space",
			"the file system of %s is full: %d bytes and %d inodes are free",
			path,
			free,
			st.Ffree,
		)
	case free < minFreeBytes || free < all/minFreeShare:
		r.warn(id, "free some space, or enlarge the file system",
			"%.1f GB of %.1f GB are free in the file system of %s", toGigabytes(free), toGigabytes(all), path)
	default:
		r.ok(id, "%.1f GB of %.1f GB are free in the file system of %s", toGigabytes(free), toGigabytes(all), path)
	}
}

func toGigabytes(n uint64) float64 { return float64(n) / (1 << 30) }
