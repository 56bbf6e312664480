// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost"
)

// giveBack gives the leader key of Patroni to the member of Patroni on this host. From then on, the
// supervisors change nothing.
func (a *App) giveBack(ctx context.Context, file string) error {
	source, err := patroni.Load(file, a.Environ)
	if err != nil {
		return usageErrorf("configuration of Patroni: %w", err)
	}
	cfg, _, err := a.loadConfig(nil)
	if err != nil {
		return err
	}
	prefix := dcs.PatroniPrefix(cfg.Cluster.Namespace, cfg.Cluster.Name)
	if prefix != source.KeyPrefix() {
		return usageErrorf("%s is for the cluster %s of Patroni, and pgvigil did not take over that cluster", file, source.KeyPrefix())
	}
	client, s, err := a.clientWithStatus(ctx)
	if err != nil {
		return err
	}
	if why := hindersReturn(s, cfg.Cluster.Member); why != "" {
		return codedErrorf(ExitRefused, "%s", why)
	}
	_, name := source.Cluster()
	err = a.withPlugin(ctx, cfg, pluginhost.KindDCS, func(ctx context.Context, p *pluginhost.Probe, body []byte) error {
		if found, err := p.Configure(ctx, body); err != nil || pluginhost.HasErrors(found) {
			return errors.Join(err, errors.New("the plugin for the DCS does not accept its block"))
		}
		return passLeaderKey(ctx, p, cfg, prefix, name)
	})
	if err != nil {
		return codedErrorf(ExitDCS, "the cluster was not given back: %w", err)
	}
	if err := awaitReturn(ctx, client); err != nil {
		return err
	}
	_, err = fmt.Fprintf(a.Out, "Patroni may lead the cluster again, as member %s. Now stop pgvigil on this host, and start Patroni:\n"+
		"  systemctl disable --now pgvigil\n  systemctl enable --now patroni\nThen do the same on the other hosts.\n", makePrintable(name))
	return wrapOutput(err)
}

// hindersReturn returns why the cluster cannot be given back now. It is empty if nothing hinders
// that.
func hindersReturn(s *api.Status, member string) string {
	switch {
	case !s.Cluster.Paused:
		return "the cluster is not paused: run pgvigil pause first"
	case s.Cluster.Leader != member:
		return fmt.Sprintf("%q is the leader: run this command on the host of the leader", s.Cluster.Leader)
	}
	for _, m := range s.Members {
		if m.Stale || m.Name != member && m.Role != "replica" {
			return fmt.Sprintf("%s is no running standby: repair this member, or remove it with pgvigil forget", m.Name)
		}
	}
	return ""
}

// passLeaderKey writes a member of Patroni into Patroni's leader key. The key must still belong to
// pgvigil, and the cluster must have the same leader and the same pause as before.
func passLeaderKey(ctx context.Context, p *pluginhost.Probe, cfg *config.Config, prefix, name string) error {
	own := cfg.Cluster.Namespace + "/" + cfg.Cluster.Name + "/"
	records, err := p.Read(ctx, own, cluster.KeyEpoch, cluster.KeyConfig)
	if err != nil {
		return err
	}
	keys, err := p.Read(ctx, prefix, dcs.PatroniLeader)
	if err != nil {
		return err
	}
	var compares []cluster.Compare
	for _, kv := range append(records.Keys, keys.Keys...) {
		switch kv.Key {
		case prefix + dcs.PatroniLeader:
			if string(kv.Value) != dcs.PatroniLockHolder {
				return fmt.Errorf("%s names %q, so Patroni leads already", kv.Key, kv.Value)
			}
			compares = append(compares, cluster.Compare{Key: kv.Key, Rev: kv.Rev})
		case own + cluster.KeyEpoch, own + cluster.KeyConfig:
			compares = append(compares, cluster.Compare{Key: kv.Key, Rev: kv.Rev})
		}
	}
	const needed = 3
	if len(compares) != needed {
		return fmt.Errorf("the DCS has no leader key of Patroni, %s%s", prefix, dcs.PatroniLeader)
	}
	return p.Commit(ctx, compares, []dcsdata.KeyValue{
		{Key: prefix + dcs.PatroniLeader, Value: []byte(name)},
		{Key: prefix + dcs.PatroniMembers + dcs.PatroniLockHolder},
		{Key: prefix + dcs.PatroniMembers + name},
	})
}

// awaitReturn waits until the supervisor of this host knows that Patroni may lead. Before that, a
// stop of the supervisor would also stop PostgreSQL.
func awaitReturn(ctx context.Context, client *client) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	for {
		s, err := client.fetchStatus(ctx)
		if err == nil && s.Decision.Section == core.PatroniSection {
			return nil
		}
		if !sleep.WithContext(ctx, 100*time.Millisecond) {
			return codedErrorf(ExitTimeout, "the supervisor still leads: wait until pgvigil why shows that Patroni leads, and do not stop pgvigil before")
		}
	}
}
