// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

var (
	pgdata        = regexp.MustCompile(`(?m)^\s*Environment="?PGDATA=([^"\s]+)`)
	dataDirectory = regexp.MustCompile(`(?m)^\s*data_directory\s*=?\s*'([^']+)'`)
	startMode     = regexp.MustCompile(`(?m)^\s*(auto|manual|disabled)\b`)
)

// checkUnits checks whether an enabled systemd unit of the distribution starts PostgreSQL in our
// data directory. root is the directory that contains etc.
func (d *Doctor) checkUnits(r *report, root string) {
	const id = "postgresql.unit"
	dir, none := d.Config.Server.DataDir, true
	enabled, _ := filepath.Glob(filepath.Join(root, "etc/systemd/system/*.wants/postgresql*.service"))
	for _, link := range enabled {
		for started, change := range startedDirs(root, link) {
			if sameDir(started, dir) {
				none = false
				r.fail(
					id,
					change,
					"%s is enabled. This unit starts PostgreSQL in %s at boot, but only pgvigil may start this PostgreSQL",
					filepath.Base(link),
					dir,
				)
			}
		}
	}
	if none {
		r.ok(id, "no unit of the distribution starts PostgreSQL in %s", dir)
	}
}

// startedDirs returns the data directories in which an enabled unit starts PostgreSQL, each with
// the command that prevents it. RHEL's unit names the data directory itself. Debian's unit starts
// the cluster that it names, or all clusters that are set to start automatically.
func startedDirs(root, link string) map[string]string {
	unit := filepath.Base(link)
	own := filepath.Join(root, "etc/systemd/system", unit)
	if target, _ := os.Readlink(own); target == "/dev/null" { // masked
		return nil
	}
	disable := "systemctl disable " + unit
	target, _ := os.Readlink(link)
	dir := lastMatch(filepath.Join(root, target), pgdata, "")
	dropIns, _ := filepath.Glob(own + ".d/*.conf")
	for _, file := range dropIns {
		dir = lastMatch(file, pgdata, dir)
	}
	if dir != "" {
		return map[string]string{dir: disable}
	}
	out := map[string]string{}
	name, one := strings.CutPrefix(strings.TrimSuffix(unit, ".service"), "postgresql@")
	if !one {
		name = "*-*"
	}
	clusters, _ := filepath.Glob(filepath.Join(root, "etc/postgresql", strings.Replace(name, "-", "/", 1)))
	for _, cluster := range clusters {
		dir, setting := lastMatch(
			filepath.Join(cluster, "postgresql.conf"),
			dataDirectory,
			"",
		), filepath.Join(
			cluster,
			"start.conf",
		)
		switch mode := lastMatch(setting, startMode, "auto"); {
		case one && mode != "disabled":
			out[dir] = disable
		case !one && mode == "auto":
			out[dir] = "echo manual | " + phrase.Command("runuser", "-u", "postgres", "--", "tee", setting) + "; systemctl daemon-reload"
		}
	}
	return out
}

// lastMatch returns the last match of a pattern in a file, or the value before if there is no
// match.
func lastMatch(file string, wanted *regexp.Regexp, before string) string {
	text, _ := os.ReadFile(file)
	if all := wanted.FindAllSubmatch(text, -1); len(all) > 0 {
		return string(all[len(all)-1][1])
	}
	return before
}

func sameDir(a, b string) bool {
	x, err := os.Stat(a)
	if err != nil {
		return filepath.Clean(a) == b
	}
	y, err := os.Stat(b)
	return err == nil && os.SameFile(x, y)
}

// systemdProperty returns a property of systemd or of a unit. It is empty if there is no systemd.
func systemdProperty(ctx context.Context, name string, unit ...string) string {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	out, _ := exec.CommandContext(ctx, "systemctl", append([]string{"show", "--property=" + name}, unit...)...).Output()
	_, value, _ := strings.Cut(strings.TrimSpace(string(out)), "=")
	return value
}
