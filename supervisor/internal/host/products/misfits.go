// SPDX-License-Identifier: Apache-2.0

package products

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/doctor"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
)

// Misfits returns where the router blocks do not fit the packages of this host's distribution.
func (r *Host) Misfits(ctx context.Context) (found []doctor.Finding) {
	p := r.platform
	warn := func(router, change, format string, args ...any) {
		if !r.lacksRouter(router) {
			found = append(found, doctor.Finding{
				ID: "routers.platform_" + router, Topic: "routers", Severity: doctor.Warning,
				Found: fmt.Sprintf(format, args...), Change: change,
			})
		}
	}
	if h, err := r.describeHAProxyAlone(ctx); err == nil {
		if h.Old {
			warn("haproxy", "install a newer HAProxy, such as the one in PGDG's extras, and write haproxy.cfg again",
				"HAProxy is older than %s, so sessions of lost clients keep their locks for hours, and sessions from before a reload can hang",
				platform.CurrentHAProxy)
		}
		if _, err := os.Stat(h.MissingDir()); h.MissingDir() != "" && err != nil {
			warn("haproxy", fmt.Sprintf("write %q into sockets and haproxy_socket, and write haproxy.cfg again", p.HAProxySocket),
				"on %s, nothing creates %s, so HAProxy cannot start", p.Name, h.MissingDir())
		}
	}
	if k, err := r.keepalivedBlock(); err == nil && p.SELinux && !p.OwnPolicy && !strings.HasPrefix(k.TrackFile, "/run/keepalived") {
		warn("keepalived", fmt.Sprintf("write track_file = %q, and write keepalived.conf again", p.TrackFile),
			"on %s, SELinux keeps Keepalived from %s, so no host gets the virtual address", p.Name, filepath.Dir(k.TrackFile))
	}
	if b, err := r.pgbouncerBlock(); err == nil && p.PgBouncerUser != "postgres" {
		if dir, port, _ := b.findConsole(""); strings.HasSuffix(dir, "/run/postgresql") {
			warn("pgbouncer", fmt.Sprintf("write consoles = [%q], and write pgbouncer.ini again", p.PgBouncerConsole(int(port))),
				"on %s, PgBouncer runs as %s and cannot create its socket in %s", p.Name, p.PgBouncerUser, dir)
		}
	}
	return found
}
