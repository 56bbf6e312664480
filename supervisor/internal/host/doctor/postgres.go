// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/pgbin"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
)

// The major versions of PostgreSQL that pgvigil is tested with.
const oldestMajor, newestMajor = 13, 18

// binDir returns the directory of PostgreSQL's programs, or an empty string if there are none.
func (d *Doctor) binDir() string {
	if dir := blocks.Postgres(d.Config).BinDir; dir != "" {
		return dir
	}
	return newestBinDir()
}

func (d *Doctor) checkPostgres(ctx context.Context, r *report) {
	d.checkUnits(r, "/")
	const id = "postgresql.programs"
	dir := d.binDir()
	if dir == "" {
		r.fail(id, "install PostgreSQL, or set bin_dir in the postgres block",
			"PostgreSQL is not in the usual directories of the distributions")
		return
	}
	versions := map[int][]string{}
	for _, program := range pgbin.Programs {
		major, err := majorOf(ctx, filepath.Join(dir, program))
		if err != nil {
			r.fail(id, "install the package that contains this program, or set bin_dir in the postgres block",
				"%s: %v", filepath.Join(dir, program), err)
			return
		}
		versions[major] = append(versions[major], program)
	}
	major, err := majorOf(ctx, filepath.Join(dir, "postgres"))
	switch {
	case err != nil:
		r.fail(id, "", "%v", err)
	case len(versions) > 1:
		r.fail(
			id,
			"install all programs in the same version, or set bin_dir",
			"the programs in %s have different versions: %v",
			dir,
			versions,
		)
	case major < oldestMajor:
		r.fail(
			id,
			"install PostgreSQL "+strconv.Itoa(oldestMajor)+" or newer",
			"PostgreSQL %d in %s is too old",
			major,
			dir,
		)
	case major > newestMajor:
		r.warn(id, "", "PostgreSQL %d in %s is newer than PostgreSQL %d, the latest version that pgvigil was tested with", major, dir, newestMajor)
	default:
		r.ok(id, "PostgreSQL %d in %s: %s", major, dir, strings.Join(pgbin.Programs, ", "))
	}
	d.checkDataVersion(r, major)
}

// checkDataVersion checks whether the data directory and the programs have the same version.
func (d *Doctor) checkDataVersion(r *report, major int) {
	text, err := os.ReadFile(filepath.Join(d.Config.Server.DataDir, "PG_VERSION"))
	if err != nil {
		return // there is no data directory yet, or data says what is wrong with it
	}
	if has := strings.TrimSpace(string(text)); has != strconv.Itoa(major) {
		r.fail("postgresql.version", "set bin_dir to the programs of that version, or upgrade the data with pg_upgrade",
			"the data in %s have version %s, but the programs have version %d", d.Config.Server.DataDir, has, major)
	} else {
		r.ok("postgresql.version", "the data in %s have the same version as the programs", d.Config.Server.DataDir)
	}
}

var versionNumber = regexp.MustCompile(`PostgreSQL\) (\d+)`)

// majorOf asks a program for its major version.
func majorOf(ctx context.Context, program string) (int, error) {
	out, err := exec.CommandContext(ctx, program, "--version").Output()
	if err != nil {
		return 0, err
	}
	found := versionNumber.FindSubmatch(out)
	if found == nil {
		return 0, strconv.ErrSyntax
	}
	return strconv.Atoi(string(found[1]))
}

// newestBinDir finds the newest PostgreSQL. If bin_dir is not set, the plugin chooses it in the
// same way.
func newestBinDir() (best string) {
	var version float64
	for _, pattern := range []string{"/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin"} {
		found, _ := filepath.Glob(pattern)
		for _, dir := range found {
			v, err := strconv.ParseFloat(strings.TrimPrefix(filepath.Base(filepath.Dir(dir)), "pgsql-"), 64)
			if _, missing := os.Stat(filepath.Join(dir, "postgres")); err == nil && missing == nil && v > version {
				best, version = dir, v
			}
		}
	}
	if _, err := os.Stat("/usr/bin/postgres"); best == "" && err == nil {
		return "/usr/bin"
	}
	return best
}
