// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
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
	prefix := cluster.PatroniPrefix(cfg.Cluster.Namespace, cfg.Cluster.Name)
	if prefix != source.KeyPrefix() {
		return usageErrorf("%s is for the cluster %s of Patroni, and pgvigil did not take over that cluster", file, source.KeyPrefix())
	}
	client, s, err := a.connectWithStatus(ctx)
	if err != nil {
		return err
	}
	if s.Self.Name != cfg.Cluster.Member { // FILE describes this host, so no other member may act on it
		if client, err = client.ForMember(s, cfg.Cluster.Member); err != nil {
			return err
		}
	}
	_, name := source.Cluster()
	if err := client.Send(ctx, http.MethodPost, api.GiveBackPath, map[string]string{"member": name}, new(api.Accepted)); err != nil {
		return fmt.Errorf("the cluster was not given back: %w", err)
	}
	if err := awaitReturn(ctx, client); err != nil {
		return err
	}
	_, err = fmt.Fprintf(a.Out, "Patroni may lead the cluster again, as member %s. Now stop pgvigil on this host, and start Patroni:\n"+
		"  systemctl disable --now pgvigil\n  systemctl enable --now patroni\nThen do the same on the other hosts.\n", makePrintable(name))
	return wrapOutput(err)
}

const returnTimeout = 10 * time.Second

// awaitReturn waits until the supervisor of this host knows that Patroni may lead. Before that, a
// stop of the supervisor would also stop PostgreSQL.
func awaitReturn(ctx context.Context, client *rest.Client) error {
	ctx, cancel := context.WithTimeout(ctx, returnTimeout)
	defer cancel()
	for {
		s, err := client.Status(ctx)
		if err == nil && s.Decision.Section == core.PatroniSection {
			return nil
		}
		if !sleep.WithContext(ctx, 100*time.Millisecond) {
			return codedErrorf(ExitTimeout, "the supervisor still leads: wait until pgvigil why shows that Patroni leads, and do not stop pgvigil before")
		}
	}
}
