// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/render"
)

func (p *Plan) addHAProxy(ctx context.Context, s Site) service {
	h, program := *s.HAProxy, p.program("haproxy", s.Platform)
	if h.ManagedFile != "" {
		p.refuse(`router "haproxy" has a block config_file, which setup does not support: use pgvigil render haproxy`)
	}
	master := h.MasterOption()
	if h.Old {
		master = ""
	}
	unit := p.addUnit(s, "haproxy", fmt.Sprintf(
		"Type=notify\nExecStart=%s -Ws -f %s -p /run/haproxy.stat-%s.pid %s\nExecReload=/bin/kill -USR2 $MAINPID\n"+
			"KillMode=mixed\nSuccessExitStatus=143", program, h.Path(), s.Instance, master))
	if h.TLS != nil && h.TLS.CASource != "" {
		p.addFile(s.haproxyAuthority())
	}
	if dir := h.MissingDir(); dir != "" {
		p.addDirs(s.Instance.Name("pgvigil-haproxy.conf"), "root", dir)
	}
	p.addFile(file{path: h.Path(), content: fixed(h.String()), check: []string{program, "-c", "-f"}, unit: unit})
	if options := s.Platform.HAProxyOptions; s.Instance == "" && !h.Old {
		p.addFile(file{path: options.File, unit: unit, onlyAtStart: true, content: withVariable(options.Name, func(old string) string {
			if strings.Contains(old, master) {
				return old
			}
			return strings.TrimSpace(masterOption.ReplaceAllString(old, "") + " " + master)
		})})
	}
	if state, _ := run(ctx, "getsebool", "haproxy_connect_any"); strings.HasSuffix(state, "--> off") {
		p.AddCommand("let SELinux allow HAProxy all ports (haproxy_connect_any)", "setsebool", "-P", "haproxy_connect_any", "on")
	}
	return service{unit: unit, listens: []string{anyAddress(h.WritePort), anyAddress(h.ReadPort()), anyAddress(h.StatisticsPort())}}
}

var masterOption = regexp.MustCompile(`(-W +)?-S +\S+`)

func (p *Plan) addKeepalived(s Site) service {
	k, program := *s.Keepalived, p.program("keepalived", s.Platform)
	unit := p.addUnit(s, "keepalived", fmt.Sprintf(
		"ExecStart=%s --dont-fork --vrrp --use-file %s --pid /run/keepalived-%[3]s.pid --vrrp_pid /run/keepalived-%[3]s-vrrp.pid\n"+
			"ExecReload=/bin/kill -HUP $MAINPID\nKillMode=mixed", program, k.Path(), s.Instance))
	if !k.PackagedDir() && len(k.Dirs()) > 0 {
		p.addDirs(s.Instance.Name("pgvigil-keepalived.conf"), k.User, k.Dirs()...)
	}
	p.addFile(file{path: k.Path(), content: fixed(k.String()), check: []string{program, "-t", "-f"}, unit: unit})
	return service{unit: unit}
}

// addEndOfKeepalived plans to stop a Keepalived that an earlier run has set up. Nobody would write its
// track file, and the other hosts would not talk to it, so it could keep the virtual address.
func (p *Plan) addEndOfKeepalived(ctx context.Context, s Site) {
	k := render.Keepalived{Cluster: render.Cluster{Instance: s.Instance}}
	text, _ := os.ReadFile(k.Path())
	unit, isOurs := s.Instance.Name("keepalived"), strings.Contains(firstLine(string(text)), fmt.Sprintf("for the cluster %q", s.Config.Cluster.Name))
	if s.Config.Routing != nil && isOurs && (IsRunning(ctx, unit) || isEnabled(ctx, unit)) {
		p.AddCommand("stop and disable "+unit+", because this host must not have the virtual address",
			"systemctl", "disable", "--quiet", "--now", unit)
	}
}

// addDirs plans directories that are created now and at each boot.
func (p *Plan) addDirs(name, owner string, dirs ...string) {
	lines, missing := "", false
	for _, dir := range dirs {
		lines += fmt.Sprintf("d %s 0755 %s %[2]s -\n", dir, owner)
		missing = missing || !exists(dir)
	}
	p.addFile(file{path: "/etc/tmpfiles.d/" + name, content: fixed(lines)})
	if missing {
		p.AddCommand("create "+dirs[len(dirs)-1], "systemd-tmpfiles", "--create", name)
	}
}

// addPgBouncer has no check of the file, because PgBouncer has no command for that.
func (p *Plan) addPgBouncer(s Site) service {
	b, program, account := *s.PgBouncer, p.program("pgbouncer", s.Platform), s.Platform.PgBouncerUser
	unit := p.addUnit(s, "pgbouncer", fmt.Sprintf(
		"Type=notify\nUser=%s\nExecStart=%s %s\nExecReload=/bin/kill -HUP $MAINPID\nKillSignal=SIGINT", account, program, b.Path()))
	p.addFiles(s.pgbouncerCredentials())
	if b.Allowed != nil {
		p.addFile(file{path: b.AccessFile(), content: fixed(b.Access()), unit: unit})
	}
	p.addDatabasesFile(b)
	p.addFile(file{path: b.Path(), content: fixed(b.String()), unit: unit})
	return service{unit: unit, listens: []string{anyAddress(int(b.Port))}}
}

// addDatabasesFile plans an empty file for pgvigil's plugin. PgBouncer does not start without it.
func (p *Plan) addDatabasesFile(b render.PgBouncer) {
	if b.Include == "" || exists(b.Include) {
		return
	}
	if !exists(b.IncludeDir()) {
		p.AddCommand("create "+b.IncludeDir(), "install", "-d", "-m", "0755", "-o", b.User, "-g", b.User, b.IncludeDir())
	}
	p.addFile(file{path: b.Include, content: fixed("")})
}

func (p *Plan) addFiles(files []file) {
	for _, f := range files {
		p.addFile(f)
	}
}
