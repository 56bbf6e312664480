// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"net/netip"
	"strconv"
	"strings"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// EndSessions implements the service. If it ended a session that waits for a standby, other sessions
// would see a commit that a failover can still lose.
func (s *Server) EndSessions(ctx context.Context, req *pluginv1.EndSessionsRequest) (*pluginv1.EndSessionsResponse, error) {
	var clients []string
	for _, text := range req.GetClientAddresses() {
		a, err := netip.ParseAddr(text)
		if err != nil || a.Zone() != "" {
			return nil, invalidErrorf("client address %q is no IP address without a zone", text)
		}
		clients = append(clients, a.String())
	}
	i, err := s.spare.Connect(ctx, s.settings.Config())
	if err != nil {
		return nil, toStatus(err)
	}
	defer i.Close()
	row, err := i.QueryRow(ctx, `SELECT
 count(*) FILTER (WHERE CASE WHEN wait_event = 'SyncRep' THEN false ELSE pg_terminate_backend(pid) END),
 count(*) FILTER (WHERE wait_event = 'SyncRep')
FROM pg_stat_get_activity(NULL)
WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()
 AND client_addr = ANY ('{`+strings.Join(clients, ",")+`}'::inet[])`)
	if err != nil {
		return nil, toStatus(err)
	}
	ended, endedErr := strconv.ParseUint(row[0], 10, 32)
	left, leftErr := strconv.ParseUint(row[1], 10, 32)
	return &pluginv1.EndSessionsResponse{Ended: uint32(ended), Left: uint32(left)}, toStatus(errors.Join(endedErr, leftErr))
}
