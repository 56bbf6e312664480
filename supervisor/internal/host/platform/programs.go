// SPDX-License-Identifier: Apache-2.0

package platform

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// Version is the version of a product, without its patch level.
type Version struct{ Major, Minor int }

// Before reports whether v is older than another version.
func (v Version) Before(other Version) bool {
	return v.Major < other.Major || v.Major == other.Major && v.Minor < other.Minor
}

func (v Version) String() string { return fmt.Sprintf("%d.%d", v.Major, v.Minor) }

var (
	// CurrentHAProxy is the first version with everything that the rendered configuration needs: a log
	// on standard output, a master socket, times for TCP keepalive, and conditions.
	CurrentHAProxy = Version{2, 4}
	// PgBouncerWithAuthDatabase is the first version that can run auth_query in one database for all.
	PgBouncerWithAuthDatabase = Version{1, 20}
)

// FindProgram returns the path of a server program, or an empty string. The PATH of ordinary users
// often lacks the directories of such programs.
func FindProgram(name string) string {
	for _, dir := range []string{"", "/usr/sbin/", "/usr/local/sbin/"} {
		if path, err := exec.LookPath(dir + name); err == nil {
			return path
		}
	}
	return ""
}

var versionNumber = regexp.MustCompile(`(\d+)\.(\d+)`)

// InstalledVersion asks a program for its version. It returns otherwise if the program does not tell.
func InstalledVersion(ctx context.Context, program, option string, otherwise Version) Version {
	out, _ := exec.CommandContext(ctx, FindProgram(program), option).Output()
	first, _, _ := strings.Cut(string(out), "\n")
	found := versionNumber.FindStringSubmatch(first)
	if found == nil {
		return otherwise
	}
	major, _ := strconv.Atoi(found[1])
	minor, _ := strconv.Atoi(found[2])
	return Version{major, minor}
}

// HasOldHAProxy reports whether the HAProxy of this host is older than CurrentHAProxy. If none is
// installed, it answers for the HAProxy of the distribution.
func (p Platform) HasOldHAProxy(ctx context.Context) bool {
	return InstalledVersion(ctx, "haproxy", "-v", p.HAProxyVersion).Before(CurrentHAProxy)
}

// LauncherPath returns the path of pgvigil-launcher.
func LauncherPath() string { return OwnProgram("pgvigil-launcher") }

// OwnProgram returns the path of a program that only pgvigil itself starts. The program is in the
// directory of this binary, or else where the packages install it.
func OwnProgram(program string) string {
	if self, err := os.Executable(); err == nil {
		beside := filepath.Join(filepath.Dir(self), program)
		if _, err := os.Stat(beside); err == nil {
			return beside
		}
	}
	return filepath.Join("/usr/libexec/pgvigil", program)
}
