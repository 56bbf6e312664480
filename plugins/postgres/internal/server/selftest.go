// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/selftest"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// SelfTest implements the service.
func (s *Server) SelfTest(ctx context.Context, req *pluginv1.SelfTestRequest) (*pluginv1.SelfTestResponse, error) {
	if !s.testing.TryLock() {
		return nil, refusedErrorf("the last self-test has not ended")
	}
	defer s.testing.Unlock()
	self, err := parsePeer(req.GetSelf())
	if err != nil {
		return nil, err
	}
	subject := selftest.Subject{
		Config: s.settings.Config(), Self: self, Leader: req.GetLeader(), Thorough: req.GetThorough(),
		SessionsWork: func(ctx context.Context) bool { return s.observer.RefreshWithin(ctx, 500*time.Millisecond) },
	}
	for _, p := range req.GetPeers() {
		peer, err := parsePeer(p)
		if err != nil {
			return nil, err
		}
		subject.Peers = append(subject.Peers, peer)
	}
	server, running, err := datadir.FindPostmaster(subject.Config.DataDir)
	if err != nil || !running || server.Status != "ready" {
		return &pluginv1.SelfTestResponse{}, toStatus(err)
	}
	subject.Server = server
	result, err := s.tester.Run(ctx, subject)
	return result, toStatus(err)
}
