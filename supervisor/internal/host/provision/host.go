// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"golang.org/x/sys/unix"
)

// addEndOfInstallation plans what pgvigil's package could not do if it came before the account postgres.
func (p *Plan) addEndOfInstallation() {
	if !exists("/usr/lib/tmpfiles.d/pgvigil.conf") || exists(filepath.Dir(platform.EL9.TrackFile)) && !isPublic(platform.ConfigDir) {
		return
	}
	p.AddCommand("give pgvigil's directories and the watchdog to the account postgres", "sh", "-ec",
		`chgrp postgres "$0"; chmod 0750 "$0"; systemd-tmpfiles --create pgvigil.conf
[ ! -S /run/udev/control ] || { udevadm control --reload; udevadm trigger --action=change --sysname-match='watchdog*'; }`,
		platform.ConfigDir)
}

// isPublic reports whether a directory has the group root, and everybody may enter it.
func isPublic(dir string) bool {
	var info unix.Stat_t
	return unix.Stat(dir, &info) == nil && info.Gid == 0 && info.Mode&0o001 != 0
}

// addWatchdog plans the software watchdog of the kernel for a host that has no other watchdog.
func (p *Plan) addWatchdog(ctx context.Context, w config.Watchdog) {
	if w.Mode == config.WatchdogOff || exists(w.Device) || w.Device != "/dev/watchdog" {
		return
	}
	p.addFile(file{path: "/etc/modules-load.d/pgvigil-softdog.conf", content: fixed("# Written by pgvigil setup --apply.\nsoftdog\n")})
	if succeeds(ctx, "systemd-detect-virt", "--quiet", "--container") || !succeeds(ctx, "modprobe", "--dry-run", "softdog") {
		p.Notes = append(p.Notes, "This host has no watchdog, and cannot load softdog.")
		return
	}
	// udev gives the device to the account of the supervisor.
	p.AddCommand("load softdog, which resets this host if it hangs while it leads", "sh", "-c", "modprobe softdog && udevadm settle")
}

// emptyClusterSQL returns the name of a database cluster in which nobody has created anything.
const emptyClusterSQL = `SELECT current_setting('cluster_name') WHERE NOT pg_is_in_recovery() AND NOT EXISTS (
 SELECT FROM (SELECT oid FROM pg_database UNION ALL SELECT oid FROM pg_authid UNION ALL SELECT oid FROM pg_class) o
 WHERE oid >= 16384)`

// addStopOfEmptyCluster plans to stop the database cluster that Debian's package has created at a
// port, if it is still empty. It reports whether there is such a cluster.
func (p *Plan) addStopOfEmptyCluster(ctx context.Context, port string) bool {
	if !exists("/etc/postgresql") {
		return false
	}
	name, err := run(ctx, "runuser", "-u", "postgres", "--", "env", "PGCONNECT_TIMEOUT=2",
		"psql", "-XAtw", "-h", "/run/postgresql", "-p", port, "-d", "postgres", "-c", emptyClusterSQL)
	name = name[strings.LastIndex(name, "\n")+1:] // warnings about the locale come first
	version, isDefault := strings.CutSuffix(name, "/main")
	startFile := "/etc/postgresql/" + name + "/start.conf"
	if err != nil || !isDefault || !exists(startFile) {
		return false
	}
	p.addFile(file{path: startFile, content: fixed("# pgvigil's PostgreSQL has the port of this cluster.\nmanual\n")})
	p.AddCommand("stop the empty database cluster "+name+" of Debian's package, which has port "+port,
		"pg_ctlcluster", version, "main", "stop")
	return true
}
