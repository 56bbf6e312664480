// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/proto/handshake"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
)

// checkPlugin starts a second process of a plugin, next to that of a running supervisor. The plugin
// validates its block and checks its product.
func (d *Doctor) checkPlugin(ctx context.Context, r *report, block config.PluginBlock) {
	id := "plugins." + block.Name
	probe := blocks.NewProbe(d.Config, block)
	defer func() {
		if err := probe.Close(); err != nil {
			r.warn(id, "", "%v", err)
		}
	}()
	if err := probe.Open(ctx); err != nil {
		r.fail(id, "check plugin_dir, or command in the plugin block",
			"the plugin for %s does not work: %s: %v", block, block.Command, err)
		return
	}
	r.ok(id, "%s %s, protocol %d, %s", block.Name, probe.Info().Version, handshake.ProtocolVersion, block.Command)
	body, _, diags, err := blocks.Check(ctx, d.Config, block, probe)
	addDiagnostics(r, diags)
	switch {
	case err != nil:
		r.fail(id, "", "%v", err)
	case diags.HasErrors():
	case pluginhost.Kind(block.Kind) == pluginhost.KindDCS:
		d.checkDCS(ctx, r, probe.Probe, block, body)
	case pluginhost.Kind(block.Kind) == pluginhost.KindRouter:
		d.checkRouter(ctx, r, probe.Probe, block, body)
	}
	if body != nil {
		checkPluginSecrets(r, block, body)
	}
}

// checkRouter reports what the supervisor's plugin says about its product. If no supervisor runs,
// it reports what the doctor's own plugin process finds.
func (d *Doctor) checkRouter(
	ctx context.Context,
	r *report,
	probe *pluginhost.Probe,
	block config.PluginBlock,
	body []byte,
) {
	id := "routers." + block.Name
	if s := d.status(); s != nil {
		if n := slices.IndexFunc(s.Plugins, func(p api.Plugin) bool { return p.Name == block.Name }); n >= 0 {
			addHealth(r, id, s.Plugins[n].Healthy, s.Plugins[n].Message)
		} else {
			r.fail(id, "systemctl restart pgvigil", "the running supervisor was started without %s", block)
		}
		if probe.CanExamine() {
			found, _, _, _ := probe.Examine(ctx, body) // the supervisor has reported the health
			addAdvice(r, id, found)
		}
		return
	}
	if !probe.CanExamine() {
		r.note(id, "", "the plugin can only report problems while the supervisor runs, because it lacks the capability router.examine")
		return
	}
	found, healthy, message, err := probe.Examine(ctx, body)
	addAdvice(r, id, found)
	for _, f := range found {
		if f.Severity == pluginhost.SeverityError { // the warnings have been told as those of Validate
			r.fail(id, f.Detail, "%s", f.Summary)
		}
	}
	switch {
	case err != nil:
		r.fail(id, "", "%v", err)
	case !pluginhost.HasErrors(found):
		addHealth(r, id, healthy, message)
	}
}

// addAdvice adds the warnings of a plugin about its product, such as a file to render again. Warnings
// about attributes have been told as those of Validate.
func addAdvice(r *report, id string, found []pluginhost.Diagnostic) {
	for _, f := range found {
		if f.Severity == pluginhost.SeverityWarning && len(f.Path) == 0 {
			r.warn(id+".render", f.Detail, "%s", f.Summary)
		}
	}
}

// addHealth adds what a plugin says about its product. The message itself says what to change.
func addHealth(r *report, id string, healthy bool, message string) {
	if healthy {
		r.ok(id, "%s", cmp.Or(message, "healthy"))
		return
	}
	r.fail(id, "", "%s", message)
}

// readCount is how many reads of an endpoint are timed. readTimeout is the time limit for all reads
// of one endpoint.
const (
	readCount   = 7
	readTimeout = 3 * time.Second
)

// checkDCS reads from each endpoint of the DCS, and reports how long that takes.
func (d *Doctor) checkDCS(
	ctx context.Context,
	r *report,
	probe *pluginhost.Probe,
	block config.PluginBlock,
	body []byte,
) {
	if !probe.CanExamine() {
		r.note("dcs.reach", "",
			"the DCS was not checked, because the plugin %s lacks the capability dcs.examine",
			block.Name)
		return
	}
	all := d.dcsEndpoints(body)
	reached := 0
	for _, endpoint := range all {
		took, keys, err := d.timeReads(ctx, probe, endpoint, body)
		if err != nil {
			r.warn("dcs.endpoint", "check that it runs, and that the firewall, TLS and the login allow access from this host",
				"%s cannot be read: %v", endpoint, err)
			continue
		}
		if reached++; reached == 1 && d.Config.Postgres.Kind != "" {
			d.checkIdentity(ctx, r, keys)
		}
		if reached == 1 {
			d.checkDCSSpace(ctx, r, probe, block, withOneEndpoint(body, endpoint))
		}
		d.judgeReadTimes(r, endpoint, took)
	}
	if majority := len(all)/2 + 1; reached < majority {
		r.fail("dcs.reach", "start the other endpoints. Without a majority, the cluster cannot have a leader",
			"%d of %d endpoints can be read, but %d are needed", reached, len(all), majority)
	}
}

// judgeReadTimes compares the times of reads with the TTL, because renewals of the lease take about
// as long.
func (d *Doctor) judgeReadTimes(r *report, endpoint string, took []time.Duration) {
	median, worst, ttl := took[len(took)/2], took[len(took)-1], d.Config.Timing.TTL
	change := "use a faster network or faster disks for the DCS, or set a longer ttl"
	switch {
	case median > ttl/100:
		r.warn(
			"dcs.endpoint",
			change,
			"%s: reads take %s (median of %d). This is more than a hundredth of ttl, which is %s",
			endpoint,
			formatMilliseconds(median),
			len(took),
			ttl,
		)
	case worst > ttl/20:
		r.warn("dcs.endpoint", change,
			"%s: a read took %s. This is more than a twentieth of ttl, which is %s. The median is %s",
			endpoint, formatMilliseconds(worst), ttl, formatMilliseconds(median))
	default:
		r.ok(
			"dcs.endpoint",
			"%s: reads take %s (median of %d), and the slowest took %s",
			endpoint,
			formatMilliseconds(median),
			len(took),
			formatMilliseconds(worst),
		)
	}
}

// timeReads measures how long it takes to read the cluster's keys through one endpoint. The plugin
// gets only this endpoint. The times are sorted, the shortest first.
func (d *Doctor) timeReads(
	ctx context.Context, probe *pluginhost.Probe, endpoint string, body []byte,
) (took []time.Duration, keys []dcsdata.KeyValue, err error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if _, _, _, err := probe.Examine(ctx, withOneEndpoint(body, endpoint)); err != nil {
		return nil, nil, err
	}
	for range readCount {
		begun := time.Now()
		view, err := probe.Read(ctx, d.keyPrefix(), cluster.AllKeys()...)
		if err != nil {
			return nil, nil, err
		}
		took, keys = append(took, time.Since(begun)), view.Keys
	}
	slices.Sort(took)
	return took, keys, nil
}

// dcsEndpoints returns the endpoints in the body of a dcs block, or those of the embedded etcd. If
// there are none, it returns unnamedEndpoint for the whole DCS.
func (d *Doctor) dcsEndpoints(body []byte) []string {
	var b struct{ Endpoints []string }
	if err := json.Unmarshal(body, &b); err == nil && len(b.Endpoints) > 0 {
		return b.Endpoints
	}
	if e, _ := d.Config.DecodeEmbedded(); e != nil {
		return e.Endpoints
	}
	return []string{unnamedEndpoint}
}

// unnamedEndpoint stands for a DCS whose configuration names no endpoints.
const unnamedEndpoint = "the DCS"

// withOneEndpoint returns the body with a single endpoint.
func withOneEndpoint(body []byte, endpoint string) []byte {
	all := map[string]any{}
	if endpoint == unnamedEndpoint || json.Unmarshal(body, &all) != nil {
		return body
	}
	all["endpoints"] = []string{endpoint}
	out, err := json.Marshal(all)
	if err != nil {
		return body
	}
	return out
}
