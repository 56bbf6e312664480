// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/pgvigil/pgvigil/supervisor/internal/core"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Hindrances returns the reasons against a planned stop of the running primary, such as work that
// the stop would interrupt. It returns nothing if the plugin cannot find that out. One of
// the successors takes over. Without successors, the same member opens again.
func (p *Postgres) Hindrances(ctx context.Context, successors []core.Peer) ([]core.Hindrance, error) {
	s, err := p.plugin.configuredSession()
	if err != nil {
		return nil, err
	}
	req := &pluginv1.HindrancesRequest{InPlace: len(successors) == 0}
	for _, peer := range successors {
		req.Successors = append(req.Successors, peerToWire(&peer))
	}
	answer, err := pluginv1.NewPostgresClient(s.conn).Hindrances(ctx, req)
	if status.Code(err) == codes.Unimplemented {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("plugin %s: %s", p.plugin.spec.Name, statusMessage(err))
	}
	return hindrancesFromWire(answer), nil
}

// Hindrances asks the PostgreSQL plugin what a planned stop of a server that is not adopted yet
// would interrupt or lose. Examine must have succeeded.
func (p *Probe) Hindrances(ctx context.Context) ([]core.Hindrance, error) {
	if !p.Info().HasCapability("postgres.hindrances") {
		return nil, nil
	}
	answer, err := pluginv1.NewPostgresClient(p.session.conn).Hindrances(ctx, &pluginv1.HindrancesRequest{})
	if err != nil {
		return nil, messageError(err)
	}
	return hindrancesFromWire(answer), nil
}

func hindrancesFromWire(r *pluginv1.HindrancesResponse) (out []core.Hindrance) {
	for _, h := range r.GetHindrances() {
		out = append(out, core.Hindrance{What: h.GetWhat(), Severe: h.GetSevere()})
	}
	return out
}
