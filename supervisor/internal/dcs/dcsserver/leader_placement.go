// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"context"
	"encoding/json"
	"log/slog"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

const (
	// placementInterval is the time between two looks at the cluster's leader.
	placementInterval = 2 * time.Second
	// looksBeforeTransfer is how often in a row this host must have both leaders. etcd drops writes
	// during a transfer, so none may happen while a new primary opens and its standbys follow.
	looksBeforeTransfer = 5
	// pauseAfterFailedTransfer keeps a member that cannot take over from blocking writes again and again.
	pauseAfterFailedTransfer = 5 * time.Minute
)

// avoidPrimaryHost hands etcd's leadership to another member while this host has the primary.
// Otherwise the loss of this host would need two elections, one after the other.
func avoidPrimaryHost(ctx context.Context, server *etcdserver.EtcdServer, c Config, log *slog.Logger) {
	if len(c.Members) < 3 {
		return // etcd does not survive the loss of a host anyway
	}
	for looks := 0; sleep.WithContext(ctx, placementInterval); {
		if looks++; server.Leader() != server.MemberID() || !hasPrimary(ctx, server, c) {
			looks = 0
		}
		if looks < looksBeforeTransfer {
			continue
		}
		looks = 0
		// Despite its name, this only chooses the member that has been connected longest.
		if err := server.TryTransferLeadershipOnShutdown(); err != nil {
			log.Warn("etcd leader stays on the host of the primary", "error", err)
			sleep.WithContext(ctx, pauseAfterFailedTransfer)
			continue
		}
		log.Info("etcd leader has left the host of the primary")
	}
}

// hasPrimary reports whether this host's supervisor leads, and is not about to hand over. The seal of
// the record is not checked, because a forged record could only move etcd's leader.
func hasPrimary(ctx context.Context, server *etcdserver.EtcdServer, c Config) bool {
	key := c.Namespace + "/" + c.Cluster + "/" + cluster.KeyLeader
	found, err := server.Range(ctx, &etcdserverpb.RangeRequest{Key: []byte(key), Serializable: true})
	if err != nil || len(found.Kvs) == 0 {
		return false
	}
	var leader cluster.Leader
	return json.Unmarshal(found.Kvs[0].Value, &leader) == nil &&
		leader.Holder == c.Supervisor && !leader.Released && leader.Handover == ""
}
