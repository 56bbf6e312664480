// SPDX-License-Identifier: Apache-2.0

package server

import (
	"time"

	"google.golang.org/grpc"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/observe"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Observe implements the service.
func (s *Server) Observe(req *pluginv1.ObserveRequest, out grpc.ServerStreamingServer[pluginv1.ObserveResponse]) error {
	interval := time.Duration(req.GetIntervalNs())
	if interval <= 0 {
		return invalidErrorf("interval must be greater than 0")
	}
	defer s.observer.Subscribe(interval)()
	// The last state may be old. If the server does not answer at once, it is reported nevertheless.
	if !s.observer.RefreshWithin(out.Context(), firstMessageLimit) && out.Context().Err() != nil {
		return out.Context().Err()
	}
	var sent *observe.Snapshot
	for last := range s.observer.Snapshots(out.Context()) {
		if isDue(sent, last, interval) {
			if err := out.Send(last.State); err != nil {
				return err
			}
			sent = last
		}
	}
	return out.Context().Err()
}

// firstMessageLimit is how long the first message of a stream may wait for a fresh observation.
const firstMessageLimit = 100 * time.Millisecond

// isDue reports whether an observation must be sent, because something changed or because the
// interval is over. The observer looks once in each interval, but a little early or late. So isDue
// returns true when most of the interval has passed.
func isDue(sent, last *observe.Snapshot, interval time.Duration) bool {
	switch {
	case last == nil || last == sent:
		return false
	case sent == nil || last.Generation != sent.Generation:
		return true
	}
	return last.At.Sub(sent.At) >= interval*7/10
}
