// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
)

// ErrAlreadyRuns means that this member runs already, with another data directory.
var ErrAlreadyRuns = errors.New("etcd member runs already")

const (
	// replaceTimeout limits how long a member tries to take its old place. After a restart of one
	// of its members, etcd refuses changes of the membership for some seconds.
	replaceTimeout  = time.Minute
	replacePause    = 500 * time.Millisecond
	questionTimeout = 2 * time.Second
	// admissionTimeout limits how long a member waits until all others have seen its addition.
	admissionTimeout = 10 * time.Second
	admissionPause   = 50 * time.Millisecond
)

// joinCluster decides how a member without data starts. If the cluster runs and knows this member,
// the member has lost its data. It must not return under its old identity, because it has forgotten
// what it acknowledged. So it takes its old place as a new member.
func joinCluster(ctx context.Context, c Config, cfg *embed.Config, log *slog.Logger) error {
	switch placeInCluster(c, askPeers(ctx, c)) {
	case founder:
		return nil
	case lost, absent, admitted:
		log.Warn("etcd member has no data, but its cluster runs: joining as a new member", "member", c.Name)
	}
	members, err := takePlace(ctx, c)
	if err != nil {
		return fmt.Errorf("joining the running etcd cluster as %s: %w", c.Name, err)
	}
	awaitAdmission(ctx, c)
	cfg.ClusterState = embed.ClusterStateFlagExisting
	cfg.InitialCluster = initialCluster(members)
	return nil
}

// awaitAdmission waits until all members that answer have seen the addition of this member. etcd
// asks only one of them when it starts, and ends if that member has not seen the addition yet.
func awaitAdmission(ctx context.Context, c Config) {
	ctx, cancel := context.WithTimeout(ctx, admissionTimeout)
	defer cancel()
	late := func(view []peerEntry) bool { return placeInView(c, view) != admitted }
	for slices.ContainsFunc(askPeers(ctx, c), late) {
		if !sleep.WithContext(ctx, admissionPause) {
			return
		}
	}
}

// takePlace adds this member to the running cluster as a new one. It returns the peer URLs of all
// members by name.
func takePlace(ctx context.Context, c Config) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, replaceTimeout)
	defer cancel()
	client, err := othersClient(c)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for {
		members, err := tryPlace(ctx, client, c)
		if err == nil || errors.Is(err, ErrAlreadyRuns) {
			return members, err
		}
		if !sleep.WithContext(ctx, replacePause) {
			return nil, fmt.Errorf("%w (a majority of the other members must be up)", err)
		}
	}
}

// tryPlace does the steps that are still missing: it removes the old member and adds the new one.
func tryPlace(ctx context.Context, client *clientv3.Client, c Config) (map[string]string, error) {
	list, err := client.MemberList(ctx)
	if err != nil {
		return nil, fmt.Errorf("list of members: %w", err)
	}
	old := ownEntry(c, list.Members)
	if old != nil && len(old.ClientURLs) == 0 && old.Name == "" {
		return peerURLs(c, list.Members), nil // an earlier attempt has added this member, but it was never started
	}
	if old != nil {
		if err := removeMember(ctx, client, old); err != nil {
			return nil, err
		}
	}
	added, err := client.MemberAdd(ctx, []string{c.Members[c.Name]})
	if err != nil {
		return nil, fmt.Errorf("addition of the member: %w", err)
	}
	return peerURLs(c, added.Members), nil
}

func removeMember(ctx context.Context, client *clientv3.Client, old *pb.Member) error {
	for _, url := range old.ClientURLs {
		asked, cancel := context.WithTimeout(ctx, questionTimeout)
		st, err := client.Status(asked, url)
		cancel()
		if err == nil && st.Header.MemberId == old.ID {
			return fmt.Errorf("%w: %s answers at %s", ErrAlreadyRuns, old.Name, url)
		}
	}
	_, err := client.MemberRemove(ctx, old.ID)
	if err != nil && !errors.Is(err, rpctypes.ErrMemberNotFound) {
		return fmt.Errorf("removal of the old member: %w", err)
	}
	return nil
}

// ownEntry finds this member by its peer URL. If the member has moved, ownEntry finds it by its
// name.
func ownEntry(c Config, members []*pb.Member) *pb.Member {
	for _, m := range members {
		if m.Name == c.Name || slices.Contains(m.PeerURLs, c.Members[c.Name]) {
			return m
		}
	}
	return nil
}

// peerURLs returns the peer URL of each member by name. The member that was just added has no name
// in etcd yet: it is this member.
func peerURLs(c Config, members []*pb.Member) map[string]string {
	urls := make(map[string]string, len(members))
	for _, m := range members {
		name := m.Name
		if slices.Contains(m.PeerURLs, c.Members[c.Name]) {
			name = c.Name
		}
		urls[name] = m.PeerURLs[0]
	}
	return urls
}

// othersClient returns an etcd client that is connected to all other members.
func othersClient(c Config) (*clientv3.Client, error) {
	cfg := clientv3.Config{Logger: zap.NewNop(), DialTimeout: questionTimeout}
	for name := range c.Members {
		if name != c.Name {
			u := c.clientURL(name)
			cfg.Endpoints = append(cfg.Endpoints, u.String())
		}
	}
	if c.ClientTLS != nil {
		info := c.ClientTLS.transportInfo()
		tls, err := info.ClientConfig()
		if err != nil {
			return nil, fmt.Errorf("client certificate: %w", err)
		}
		cfg.TLS = tls
	}
	return clientv3.New(cfg)
}

func initialCluster(members map[string]string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(members)) {
		parts = append(parts, name+"="+members[name])
	}
	return strings.Join(parts, ",")
}
