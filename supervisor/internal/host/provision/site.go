// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/render"
)

// Site describes what one host runs for one cluster.
type Site struct {
	Config   *config.Config
	Platform platform.Platform
	Instance platform.Instance
	// These are nil if the host does not use the product.
	Embedded   *config.Embedded
	Etcd       *render.Etcd
	HAProxy    *render.HAProxy
	Keepalived *render.Keepalived
	PgBouncer  *render.PgBouncer
	Firewalld  *render.Firewalld
	// Interface is the network interface that has this host's address.
	Interface string
	// Logins contains the users that must be in PgBouncer's file of users.
	Logins []Login
}

// Login is a user with its password, or with the file that contains the password.
type Login struct{ User, Password, PasswordFile string }

// SupervisorUnit returns the unit of the supervisor.
func (s Site) SupervisorUnit() string { return s.Instance.Unit("pgvigil") }

// DCSUnit returns the unit of the embedded etcd.
func (s Site) DCSUnit() string { return s.Instance.Unit("pgvigil-dcs") }

// TickleUnit returns the unit that ends the old connections of the virtual address.
func (s Site) TickleUnit() string { return s.Instance.Unit("pgvigil-tickle") }

// AddReloadIfEdited appends a reload of the supervisor if its files are newer than its start and than
// the last reload by setup.
func (p *Plan) AddReloadIfEdited(ctx context.Context, s Site) {
	unit, dir := s.SupervisorUnit(), s.Instance.ConfigDir()
	stamp := filepath.Join(markDir, unit+".loaded")
	loaded := lastChange(stamp, filepath.Join(s.Config.RunDir, api.SocketFile))
	files, _ := filepath.Glob(dir + "/conf.d/*.hcl")
	if !IsRunning(ctx, unit) || !lastChange(append(files, dir+"/pgvigil.hcl")...).After(loaded) {
		return
	}
	p.Add("reload "+unit, func(ctx context.Context) (string, error) {
		if err := Systemctl(ctx, "reload", unit); err != nil {
			return "", err
		}
		return "", errors.Join(os.MkdirAll(markDir, 0o700), os.WriteFile(stamp, []byte("\n"), 0o600))
	})
}

// lastChange returns when the newest of some files was written.
func lastChange(paths ...string) (last time.Time) {
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	return last
}

// AddSite appends the steps for everything but pgvigil's own files. All files are written and checked
// before the first unit changes.
func (p *Plan) AddSite(ctx context.Context, s Site) {
	var services []service
	p.addEndOfInstallation()
	if s.Embedded != nil {
		services = append(services, service{unit: s.DCSUnit(), listens: hostsOf(s.Embedded.ListenClient, s.Embedded.ListenPeer)})
	}
	ownEtcd := s.Etcd != nil && p.mayConfigureEtcd(s)
	if ownEtcd {
		services = append(services, p.addEtcd(s))
	}
	if s.HAProxy != nil {
		services = append(services, p.addHAProxy(ctx, s))
	}
	if s.PgBouncer != nil {
		services = append(services, p.addPgBouncer(s))
	}
	if s.Keepalived != nil {
		services = append(services, p.addKeepalived(s))
	} else {
		p.addEndOfKeepalived(ctx, s)
	}
	p.addWatchdog(ctx, s.Config.Watchdog)
	p.addFirewall(ctx, s)
	if s.Instance != "" && len(p.Steps) > 0 {
		p.AddCommand("let systemd read the units again", "systemctl", "daemon-reload")
	}
	supervisor := service{unit: s.SupervisorUnit(), listens: []string{s.Config.API.Listen}, queued: ownEtcd, supervisor: true}
	adopts := exists(filepath.Join(s.Config.Server.DataDir, "postmaster.pid"))
	if port := strconv.Itoa(int(s.Config.Server.Port)); !adopts && !p.addStopOfEmptyCluster(ctx, port) {
		supervisor.listens = append(supervisor.listens, ":"+port)
	}
	for _, unit := range append(services, supervisor) {
		p.addService(ctx, unit)
	}
	if s.Keepalived != nil && p.needOf(supervisor.unit) != "" && IsRunning(ctx, supervisor.unit) {
		p.addRefresh(service{unit: s.TickleUnit()}, restart)
	}
}

// hostsOf returns host:port of valid URLs.
func hostsOf(urls ...string) (addresses []string) {
	for _, text := range urls {
		if u, err := url.Parse(text); err == nil {
			addresses = append(addresses, u.Host)
		}
	}
	return addresses
}

func anyAddress(port int) string { return net.JoinHostPort("", strconv.Itoa(port)) }

// addUnit plans the unit of a product for a further cluster. The first cluster uses the unit of the
// product's package.
func (p *Plan) addUnit(s Site, product, settings string) (unit string) {
	unit = s.Instance.Name(product)
	if s.Instance != "" {
		p.addFile(file{
			path: "/etc/systemd/system/" + unit + ".service", unit: unit, onlyAtStart: true,
			content: fixed(fmt.Sprintf(unitText, product, s.Instance, settings)),
		})
	}
	return unit
}

const unitText = `# Written by pgvigil setup --apply.
[Unit]
Description=%s for the cluster %s of pgvigil
Wants=network-online.target
After=network-online.target

[Service]
%s
Restart=on-failure

[Install]
WantedBy=multi-user.target
`
