// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/watchdog"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// checkLimit limits the time of each check.
const checkLimit = 20 * time.Second

// topics lists the topics in the order of the report.
var topics = []string{
	"configuration", "user", "supervisor", "plugins", "postgresql", "data", "secrets", "ports",
	"dcs", "watchdog", "disk", "time",
	"kernel", "routers",
}

// Doctor checks one host.
type Doctor struct {
	// Config is a valid configuration. Diagnostics is what was found when it was read.
	Config      *config.Config
	Diagnostics *config.Diagnostics
	// AccountError is set if root could not become the user of the postgres block. It is nil if
	// that worked, or if another user than root runs this process.
	AccountError error
	// Status asks the supervisor of this host for its status.
	Status func(context.Context) (*api.Status, error)

	// kernel answers questions about the watchdog.
	kernel watchdog.Kernel
	// status returns the status of this host's supervisor, or nil if none runs here.
	status func() *api.Status
}

// check is one part of the examination. It may be abandoned when its context ends.
type check struct {
	name string
	run  func(context.Context, *report)
}

// Run makes all checks at the same time. A check that does not end in time becomes an error in the
// findings.
func (d *Doctor) Run(ctx context.Context) []Finding {
	if d.kernel == nil {
		d.kernel = watchdog.Linux{}
	}
	asked := &report{}
	d.status = sync.OnceValue(func() *api.Status { return d.askSupervisor(ctx, asked) })
	checks := []check{
		{"supervisor", func(_ context.Context, r *report) {
			d.status()
			r.list = asked.copyFindings()
		}},
		{
			"user",
			d.checkUser,
		}, {"data", d.checkDirectories}, {"secrets", d.checkSecrets}, {"ports", d.checkPorts}, {"disk", d.checkDisk}, {"time", d.checkClocks},
		{"kernel", d.checkSysctl}, {"kernel.selinux", d.checkSELinux}, {"routers.tickle", d.checkTickle},
	}
	if d.Config.Postgres.Kind != "" {
		checks = append(
			checks,
			check{
				"plugins.launcher",
				d.checkLauncher,
			},
			check{"postgresql", d.checkPostgres},
			check{"watchdog", d.checkWatchdog},
		)
	} else {
		asked.note("configuration.postgres", "if PostgreSQL will run on this host, add a postgres block",
			"there is no postgres block, so this host can run a member of the embedded etcd, but no supervisor")
	}
	for _, block := range d.Config.Plugins() {
		ask := func(ctx context.Context, r *report) { d.checkPlugin(ctx, r, block) }
		checks = append(checks, check{"plugins." + block.Name, ask})
	}
	found := make([][]Finding, len(checks))
	var all sync.WaitGroup
	for i, c := range checks {
		all.Go(func() { found[i] = c.runWithin(ctx, checkLimit) })
	}
	all.Wait()
	return sortFindings(append(slices.Concat(found...), FromDiagnostics(d.Diagnostics)...))
}

// runWithin runs a check and returns its findings. If the check takes longer than the limit,
// runWithin returns what has been found so far.
func (c check) runWithin(ctx context.Context, limit time.Duration) []Finding {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r, done := &report{}, make(chan struct{})
	go func() {
		defer close(done)
		c.run(ctx, r)
	}()
	select {
	case <-done:
		return r.copyFindings()
	case <-ctx.Done():
	}
	select {
	case <-done: // a check that minds its context says itself what took so long
	case <-time.After(time.Second):
		r.fail(c.name, "find out what hangs: a file system, a name server or a device",
			"this check has not ended within %s", limit)
	}
	return r.copyFindings()
}

// sortFindings sorts the findings by topic. If nothing is wrong with the configuration, it adds a
// finding that says so.
func sortFindings(all []Finding) []Finding {
	if !slices.ContainsFunc(all, func(f Finding) bool { return f.Topic == "configuration" && f.Severity != Note }) {
		all = append(all, Finding{ID: "configuration.valid", Topic: "configuration", Severity: OK,
			Found: "the configuration is valid, and each plugin that answers accepts its block"})
	}
	slices.SortStableFunc(
		all,
		func(a, b Finding) int { return slices.Index(topics, a.Topic) - slices.Index(topics, b.Topic) },
	)
	return all
}

// FromDiagnostics converts the diagnostics of a configuration to findings.
func FromDiagnostics(diags *config.Diagnostics) []Finding {
	r := &report{}
	addDiagnostics(r, diags)
	return r.list
}

func addDiagnostics(r *report, diags *config.Diagnostics) {
	if diags == nil {
		return
	}
	for _, d := range diags.List {
		severity := Warning
		if d.Severity == config.Error {
			severity = Error
		}
		text := d.Summary
		if place := d.Range.String(); place != "" {
			text = place + ": " + text
		}
		r.add(severity, "configuration.diagnostic", d.Detail, text)
	}
}

// askSupervisor asks the supervisor of this host for its status. It returns nil if the answer comes
// from another cluster or member.
func (d *Doctor) askSupervisor(ctx context.Context, r *report) *api.Status {
	const id = "supervisor.api"
	if d.Config.Postgres.Kind == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	s, err := d.Status(ctx)
	c := d.Config.Cluster
	switch {
	case err != nil:
		r.note(id, "", "no supervisor answers on this host: %v", err)
		return nil
	case s.Cluster.Name != c.Name || s.Self.Name != c.Member:
		r.fail(
			id,
			"set api.connect to the address of this host's supervisor, or correct the names of the cluster and the member",
			"the supervisor at %s is member %q of cluster %q, not member %q of cluster %q",
			d.Config.API.Connect,
			s.Self.Name,
			s.Cluster.Name,
			c.Member,
			c.Name,
		)
		return nil
	case s.Cluster.Leader == "":
		r.warn(
			id,
			"run pgvigil why to see what the supervisor waits for",
			"the supervisor runs (version %s), but the cluster has no leader",
			s.Self.Version,
		)
	default:
		r.ok(id, "the supervisor runs (version %s), and %s leads the cluster", s.Self.Version, s.Cluster.Leader)
	}
	// The doctor runs outside the sandbox of the unit, so a proof of its own would say nothing.
	if s.Self.CannotFence != "" {
		r.fail("supervisor.fencing", "remove the cause. If you change the unit, also restart pgvigil", "%s", s.Self.CannotFence)
	}
	return s
}

func (d *Doctor) checkLauncher(_ context.Context, r *report) {
	path := platform.LauncherPath()
	switch info, err := os.Stat(path); {
	case err != nil:
		r.fail("plugins.launcher", "install the package of pgvigil again, or put the launcher into the directory of pgvigil",
			"PostgreSQL's launcher is missing: %v", err)
	case !info.Mode().IsRegular() || info.Mode()&0o111 == 0 || info.Mode()&0o022 != 0:
		r.fail("plugins.launcher", phrase.Command("chmod", "755", path),
			"%s must be executable, and only its owner may have write permission. Its mode is %s", path, info.Mode())
	default:
		r.ok("plugins.launcher", "%s", path)
	}
}

// formatMilliseconds formats a duration in milliseconds, so that people can compare durations.
func formatMilliseconds(d time.Duration) string { return fmt.Sprintf("%.1f ms", d.Seconds()*1000) }
