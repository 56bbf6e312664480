// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// publicDirs are the directories in which ordinary accounts usually have files.
var publicDirs = []string{"/tmp", "/var/tmp", "/home"}

// checkSharedDisks checks whether ordinary accounts can fill the disks that the cluster needs.
// PostgreSQL and etcd end if their disk is full.
func (d *Doctor) checkSharedDisks(r *report) {
	places := []string{d.Config.StateDir}
	if d.Config.Postgres.Kind != "" {
		places = append(places, d.Config.Server.DataDir)
	}
	if e, _ := d.Config.DecodeEmbedded(); e != nil {
		places = append(places, e.DataDir)
	}
	reportSharedDisks(r, places, publicDirs)
}

// reportSharedDisks reports each disk once that has both a place of the cluster and a public
// directory.
func reportSharedDisks(r *report, places, public []string) {
	reported := map[uint64]bool{}
	for _, place := range places {
		disk := diskOf(place)
		shared := slices.DeleteFunc(onDisk(disk, public), func(dir string) bool { _, err := os.Stat(dir); return err != nil })
		if len(shared) == 0 || reported[disk] {
			continue
		}
		reported[disk] = true
		r.note("disk.accounts",
			"if you do not trust all accounts of this host, use a disk on which they cannot write",
			"the file system of %s also has %s, so ordinary accounts of this host can fill it",
			strings.Join(onDisk(disk, places), ", "), strings.Join(shared, ", "))
	}
}

// onDisk returns the directories that are on a disk.
func onDisk(disk uint64, dirs []string) []string {
	return slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool { return diskOf(dir) != disk })
}

// diskOf returns the number of the file system of a directory. If the directory does not exist yet,
// it is that of the directory above. It is 0 if there is none.
func diskOf(dir string) uint64 {
	var st unix.Stat_t
	for unix.Stat(dir, &st) != nil {
		if dir == filepath.Dir(dir) {
			return 0
		}
		dir = filepath.Dir(dir)
	}
	return st.Dev
}
