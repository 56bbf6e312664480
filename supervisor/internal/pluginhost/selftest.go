// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// SelfTest tries what clients and the next failover need. The result is zero if the plugin cannot
// do that.
func (p *Postgres) SelfTest(ctx context.Context, r core.SelfTestRequest) (core.SelfTest, error) {
	s, err := p.plugin.configuredSession()
	if err != nil {
		return core.SelfTest{}, err
	}
	req := &pluginv1.SelfTestRequest{Self: peerToWire(&r.Self), Leader: r.Leader, Thorough: r.Thorough}
	for _, peer := range r.Peers {
		req.Peers = append(req.Peers, peerToWire(&peer))
	}
	answer, err := pluginv1.NewPostgresClient(s.conn).SelfTest(ctx, req)
	if status.Code(err) == codes.Unimplemented {
		return core.SelfTest{}, nil
	}
	if err != nil {
		return core.SelfTest{}, fmt.Errorf("plugin %s: %s", p.plugin.spec.Name, statusMessage(err))
	}
	out := core.SelfTest{
		PostmasterPID: int(answer.GetPostmasterPid()), Warnings: answer.GetWarnings(),
		Defect:       cluster.Defect{Cause: cluster.DefectCause(answer.GetDefectCause()), Detail: answer.GetDefect()},
		RestartCures: answer.GetRestartCures(), Overloaded: answer.GetOverloaded(),
	}
	for _, c := range answer.GetFailedConnections() {
		failed := cluster.FailedConnection{Name: c.GetName(), Why: c.GetWhy(), Blocked: c.GetBlocked()}
		out.Failed = append(out.Failed, core.FailedSince{FailedConnection: failed})
	}
	return out, nil
}
