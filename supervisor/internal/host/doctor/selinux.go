// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
)

// copiedFileTypes lists the SELinux types of files that were copied or unpacked by hand. systemd
// may not run such files.
var copiedFileTypes = []string{"unlabeled_t", "default_t", "user_home_t", "admin_home_t", "user_tmp_t", "tmp_t"}

// checkSELinux checks whether the programs have SELinux labels with which systemd and pgvigild may
// run them. It does nothing if SELinux does not enforce its rules.
func (d *Doctor) checkSELinux(_ context.Context, r *report) {
	if enforce, _ := os.ReadFile("/sys/fs/selinux/enforce"); strings.TrimSpace(string(enforce)) != "1" {
		return
	}
	programs := []string{"/usr/bin/pgvigild", platform.LauncherPath()}
	for _, block := range d.Config.Plugins() {
		programs = append(programs, block.Command)
	}
	checkLabels(r, programs, labelOf)
}

func checkLabels(r *report, programs []string, label func(path string) (string, error)) {
	const id = "kernel.selinux"
	well := true
	for _, path := range programs {
		said, err := label(path)
		fields := strings.Split(said, ":")
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue // others tell
		case err != nil:
			r.fail(id, "restorecon -Fv "+path, "SELinux is enforcing, and %s has no label: %v", path, err)
		case len(fields) < 3 || slices.Contains(copiedFileTypes, fields[2]):
			r.fail(
				id,
				"restorecon -Fv "+path,
				"SELinux is enforcing, and %s has the label %s, so systemd may not run this program",
				path,
				said,
			)
		default:
			continue
		}
		well = false
	}
	if well {
		r.ok(id, "SELinux is enforcing, and the programs have the right labels")
	}
}

// labelOf returns the SELinux label of a file, "user:role:type:level".
func labelOf(path string) (string, error) {
	label := make([]byte, 256)
	n, err := unix.Getxattr(path, "security.selinux", label)
	if err != nil {
		return "", err
	}
	return string(bytes.TrimRight(label[:n], "\x00")), nil
}
