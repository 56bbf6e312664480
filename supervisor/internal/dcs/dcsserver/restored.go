// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

// checkRestored checks that this member may use etcd data without an identity file. The command
// "etcdutl snapshot restore" makes such data. The data must be those of the member at this peer
// URL. All members must have been restored: a cluster that still runs would not accept this one.
func checkRestored(ctx context.Context, c Config) error {
	id, err := readMemberID(filepath.Join(c.DataDir, "member", "wal"))
	if err != nil {
		return fmt.Errorf("log of etcd: %w", err)
	}
	urls, err := readPeerURLs(filepath.Join(c.DataDir, "member", "snap", "db"), id)
	if err != nil {
		return fmt.Errorf("database of etcd: %w", err)
	}
	if !slices.Contains(urls, c.Members[c.Name]) {
		return fmt.Errorf("these are the data of the member at %v, but %s is at %s", urls, c.Name, c.Members[c.Name])
	}
	if placeInCluster(c, askPeers(ctx, c)) == lost {
		return errors.New("the data were restored from a snapshot, but the other members still run with their former data")
	}
	return nil
}

// readMemberID returns the id of the member that wrote a log of etcd.
func readMemberID(dir string) (types.ID, error) {
	snapshots, err := wal.ValidSnapshotEntries(zap.NewNop(), dir)
	if err != nil {
		return 0, err
	}
	start := &walpb.Snapshot{}
	if n := len(snapshots); n > 0 {
		start = snapshots[n-1]
	}
	log, err := wal.OpenForRead(zap.NewNop(), dir, start)
	if err != nil {
		return 0, err
	}
	defer log.Close()
	raw, _, _, err := log.ReadAll()
	if err != nil {
		return 0, err
	}
	var m pb.Metadata
	if err := proto.Unmarshal(raw, &m); err != nil {
		return 0, err
	}
	return types.ID(m.GetNodeID()), nil
}

var errNoMembers = errors.New("it does not name this member; an etcdctl older than 3.5 restores such data, which etcd cannot use")

// readPeerURLs returns the peer URLs of a member from a database of etcd.
func readPeerURLs(path string, id types.ID) ([]string, error) {
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true, Timeout: questionTimeout})
	if err != nil {
		return nil, err
	}
	defer db.Close()
	var m peerEntry
	err = db.View(func(tx *bolt.Tx) error {
		members := tx.Bucket(schema.Members.Name())
		if members == nil {
			return errNoMembers
		}
		raw := members.Get(schema.BackendMemberKey(id))
		if raw == nil {
			return errNoMembers
		}
		return json.Unmarshal(raw, &m)
	})
	return m.PeerURLs, err
}
