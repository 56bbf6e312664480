// SPDX-License-Identifier: Apache-2.0

// Package daemon assembles pgvigild from its parts: configuration, plugins, loop, REST interface
// and systemd notifications.
package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/daemon/clustersettings"
	"github.com/pgvigil/pgvigil/supervisor/internal/daemon/orphans"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
	"github.com/pgvigil/pgvigil/supervisor/internal/loop"
	"github.com/pgvigil/pgvigil/supervisor/internal/peers"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/notifications"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// eventsFile has the events that this member has recorded, in the state directory.
const eventsFile = "events.json"

// Daemon is one supervisor.
type Daemon struct {
	Config  *config.Config
	Version string
	Log     *slog.Logger
	// Level changes the level of Log. It is nil if the level cannot be changed.
	Level *slog.LevelVar
	// Stop is closed to end the daemon together with PostgreSQL. The daemon hands the leadership
	// over first.
	Stop <-chan struct{}
	// Reload requests a reload with every value that is received. The daemon then reads the
	// configuration again with Load. Both may be nil.
	Reload <-chan os.Signal
	Load   func() (*config.Config, *config.Diagnostics)
	// Accepted is the file for a copy of the configuration that is in force: see AcceptedFile. If it
	// is empty, no copy is made.
	Accepted string

	certificates certificateWarnings
	fencing      fencingProof
	// settings keeps the PostgreSQL parameters for the whole cluster.
	settings *clustersettings.Keeper
	// events records what this member sees around changes of the leader.
	events *events.Recorder
	// orphans ends the sessions that the routers of lost hosts have left.
	orphans *orphans.Sweeper
	// notifications is nil if nobody is to be notified.
	notifications *notifications.Notifier
	// lateAPI is the listener of the REST interface if another process used its address when the
	// daemon started. apiAddressUsed names this process.
	lateAPI        *lateListener
	apiAddressUsed string
}

// Run runs the supervisor until Stop is closed or ctx ends. If ctx ends, PostgreSQL keeps running
// and the leadership stays in force, both for the next process. ExitStatus explains the errors.
func (d *Daemon) Run(ctx context.Context) error {
	if err := prepareDirectories(d.Config); err != nil {
		return err
	}
	if keeper := d.Config.CertificateKeeper(); keeper != nil {
		keeper.RenewAndLog(d.Log) // before the plugins are configured, because they read these files then
	}
	if err := d.checkDismantled(); err != nil {
		return err
	}
	store, err := d.openStore()
	if err != nil {
		return err
	}
	defer store.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go d.fencing.run(ctx, d.Config.RunDir, d.Log) // beside the start of the plugins, so that a restart takes no longer
	policy := d.Config.Policy()
	dog := newWatchdog(d.Config.Watchdog, d.Config.RunDir, policy.RenewEvery(), d.Log)
	dog.Start()
	defer dog.Close()
	policy.Watchdog = dog.ReservedTimeout()
	d.settings = clustersettings.New(filepath.Join(d.Config.StateDir, settingsFile), d.Log)
	d.events = events.New(filepath.Join(d.Config.StateDir, eventsFile), store.Token, d.Log)
	specs := blocks.Specs(d.Config)
	d.addClusterParameters(specs)
	plugins := newConfigurer(d.Log, specs)
	notifier := newNotifier(d.Log, d.Config.Timing.TTL)
	secrets, err := d.readSecrets()
	if err != nil {
		return err
	}
	others, err := d.openPeers(policy, secrets)
	if err != nil {
		return err
	}
	defer others.Close()
	d.notifications = notifications.New(d.Config.Notify, d.events.Records, d.Log)
	d.orphans = orphans.New(plugins.host.Postgres(), d.Log)
	l := d.newLoop(policy, secrets, plugins.host, store, dog, others, notifier)
	d.settings.Connect(parametersPlugin{plugins.host.Plugin(string(pluginhost.KindPostgres)), l.Reapply}, l.DCS, l.Wake)
	d.events.Connect(l.DCS)
	server, err := d.openAPI(ctx, l, plugins.host.Postgres(), notifier)
	if err != nil {
		return err
	}
	defer closeAPI(server)
	return d.runWithPlugins(ctx, specs, l, &reloader{d, plugins, l, dog, notifier})
}

func (d *Daemon) openStore() (*loop.Store, error) {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return nil, fmt.Errorf("boot id: %w", err)
	}
	// Without room for its state, a member cannot vote.
	if err := atomicfile.Reserve(d.Config.StateDir); err != nil {
		d.Log.Warn("no disk space reserved for the state", "error", err)
	}
	return loop.OpenStore(d.Config.RunDir, d.Config.StateDir, strings.TrimSpace(string(boot)))
}

// runWithPlugins starts the plugins, runs the loop, and ends the plugins.
func (d *Daemon) runWithPlugins(ctx context.Context, specs []pluginhost.Spec, l *loop.Loop, r *reloader) error {
	if err := checkInstalled(specs); err != nil {
		return err
	}
	if err := r.plugins.host.Open(ctx); err != nil {
		return fmt.Errorf("plugins: %w", err)
	}
	defer r.plugins.host.Close()
	return d.runLoop(ctx, l, r)
}

// runLoop configures the plugins and runs the loop.
func (d *Daemon) runLoop(ctx context.Context, l *loop.Loop, r *reloader) error {
	ctx, cancel := context.WithCancel(ctx)
	defer r.plugins.waitForEnd()
	defer cancel()
	if err := d.configurePlugins(ctx, r.plugins); err != nil {
		return err
	}
	d.keepAccepted(d.Config)
	d.noteFiles(d.Config, r.plugins)
	r.plugins.running.Go(func() { d.settings.Run(ctx) })
	r.plugins.running.Go(func() { d.events.Run(ctx) })
	r.plugins.running.Go(func() { d.orphans.Run(ctx) })
	r.plugins.running.Go(func() {
		select {
		case <-d.Stop:
			r.systemd.notifyStopping()
			l.Stop()
		case <-ctx.Done():
			r.systemd.notifyStopping()
		}
	})
	r.plugins.running.Go(func() { r.handleReloads(ctx) })
	if keeper := d.Config.CertificateKeeper(); keeper != nil {
		r.plugins.running.Go(func() { keeper.Run(ctx, d.Log) })
	}
	r.plugins.running.Go(func() { d.certificates.watch(ctx, d.Config, d.Log) })
	r.plugins.running.Go(func() { d.notifications.Run(ctx) })
	err := l.Run(ctx)
	switch {
	case errors.Is(err, context.Canceled):
		return nil
	case errors.Is(err, loop.ErrDeparts):
		r.systemd.notifyStopping() // the loop makes no progress any more
		return d.leaveCluster(ctx, l)
	}
	return err
}

// configurePlugins sends every plugin its configuration for the first time, and prints the
// diagnostics.
func (d *Daemon) configurePlugins(ctx context.Context, c *configurer) error {
	diags, err := c.applyConfig(ctx, d.Config)
	if len(diags.List) > 0 {
		if err := diags.WriteText(os.Stderr, false); err != nil {
			return err
		}
	}
	if err == nil && diags.HasErrors() {
		err = ConfigRefused(diags)
	}
	return err
}

func (d *Daemon) newLoop(
	policy core.Policy,
	secrets dcs.Seals,
	host *pluginhost.Host,
	store *loop.Store,
	dog loop.Watchdog,
	p *peers.Peers,
	n *notifier,
) *loop.Loop {
	policy.Self.Instance, policy.Self.Token, policy.Self.Version = store.Instance, store.Token, d.Version
	policy.Routers = len(d.Config.Routers) > 0
	name, namespace := d.Config.Cluster.Name, d.Config.Cluster.Namespace
	client := dcs.New(dcs.Config{
		Store: host.DCS(), Prefix: namespace + "/" + name + "/", PatroniPrefix: cluster.PatroniPrefix(namespace, name),
		Self: policy.Self, Seals: secrets, DemandSeals: store.DemandSeals, Sealed: store.Sealed, FirstStart: store.New,
		EventsChanged: d.events.RecordsChanged, PatroniRuns: d.patroniRuns, Clock: bootNow, Log: d.Log,
	}, policy.TTL)
	return loop.New(loop.Config{
		Cluster: name, Namespace: namespace, Policy: policy,
		DCS: client, Postgres: host.Postgres(), Routers: listRouters(host),
		Fencer:   fencerAdapter{&deadman.Client{RunDir: d.Config.RunDir, DataDir: d.Config.Server.DataDir}},
		Watchdog: dog, Peers: p, FencingProof: d.fencing.result,
		Plugins:    func() []status.Plugin { return pluginStatus(host) },
		Heartbeats: func() status.Heartbeats { return heartbeatCounts(p) },
		Notes: func() cluster.Notes {
			return cluster.Notes{Warnings: d.warnings(), Notified: d.notifications.Notified(), Settings: d.settings.Published()}
		},
		SelfTest: host.Postgres().SelfTest, Clock: bootNow, Store: store, Log: d.Log,
		Ticked: func(s *status.Snapshot) {
			n.onTick(s)
			d.notifications.OnTick(s)
			d.settings.OnTick(s)
			d.events.OnTick(s)
			if policy.Routers {
				d.orphans.OnTick(s)
			}
		},
	})
}
