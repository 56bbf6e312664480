// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

// EtcdLeader returns the node whose etcd is the leader of the etcd cluster.
func (c *Cluster) EtcdLeader(ctx context.Context) (*Node, error) {
	for _, n := range c.Nodes {
		leads, err := n.leadsEtcd(ctx)
		if err == nil && leads {
			return n, nil
		}
	}
	return nil, errors.New("no etcd member says that it leads")
}

func (n *Node) leadsEtcd(ctx context.Context) (bool, error) {
	endpoint := n.hostPort(n.ports.etcdClient)
	client, err := n.cluster.etcdClient(n)
	if err != nil {
		return false, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	status, err := client.Status(ctx, endpoint)
	if err != nil {
		return false, err
	}
	return status.Leader != 0 && status.Leader == status.Header.MemberId, nil
}

// WaitEtcd waits until the etcd of every node has joined the others and answers. From then on any
// one of them may fail.
func (c *Cluster) WaitEtcd(ctx context.Context) error {
	return c.pollUntilOK(ctx, "wait for all members of etcd", func(ctx context.Context) error {
		for _, n := range c.Nodes {
			if err := n.checkEtcdMembers(ctx); err != nil {
				return fmt.Errorf("etcd of %s: %w", n.Name, err)
			}
		}
		return nil
	})
}

// checkEtcdMembers returns an error unless the node's etcd follows a leader and knows as many
// members as there are nodes. All of them must have joined.
func (n *Node) checkEtcdMembers(ctx context.Context) error {
	client, err := n.cluster.etcdClient(n)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	list, err := client.MemberList(ctx)
	if err != nil {
		return err
	}
	joined := 0
	for _, m := range list.Members {
		if m.Name != "" && !m.IsLearner {
			joined++
		}
	}
	if joined != len(n.cluster.Nodes) || len(list.Members) != joined {
		return fmt.Errorf("%d of %d members have joined", joined, len(list.Members))
	}
	return nil
}

// LeaderTTL returns the TTL in the leader record. Other members wait that long before they replace
// the leader.
func (c *Cluster) LeaderTTL(ctx context.Context) (time.Duration, error) {
	client, err := c.etcdClient(c.Nodes...)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	found, err := client.Get(ctx, "/service/"+c.options.Name+"/leader")
	if err != nil || len(found.Kvs) == 0 {
		return 0, fmt.Errorf("no leader record: %w", err)
	}
	var record struct {
		TTL time.Duration `json:"ttl_ns"`
	}
	err = json.Unmarshal(found.Kvs[0].Value, &record)
	return record.TTL, err
}

// MoveEtcdLeader makes the node's etcd the leader of the etcd cluster. It tries again if there is
// no answer, because an etcd that loses its leadership during the request may not answer.
func (c *Cluster) MoveEtcdLeader(ctx context.Context, to *Node) error {
	return c.pollUntilOK(
		ctx,
		"move etcd's leadership to "+to.Name,
		func(ctx context.Context) error { return c.moveEtcdLeader(ctx, to) },
	)
}

func (c *Cluster) moveEtcdLeader(ctx context.Context, to *Node) error {
	from, err := c.EtcdLeader(ctx)
	if err != nil || from == to {
		return err
	}
	client, err := c.etcdClient(from)
	if err != nil {
		return err
	}
	defer client.Close()
	members, err := client.MemberList(ctx)
	if err != nil {
		return err
	}
	for _, m := range members.Members {
		if m.Name == to.Name {
			_, err := client.MoveLeader(ctx, m.ID)
			return err
		}
	}
	return fmt.Errorf("etcd has no member %s", to.Name)
}

// etcdClient connects to the etcds of the given nodes, as a client outside all nodes does.
func (c *Cluster) etcdClient(nodes ...*Node) (*clientv3.Client, error) {
	var endpoints []string
	for _, n := range nodes {
		endpoints = append(endpoints, n.hostPort(n.ports.etcdClient))
	}
	return clientv3.New(clientv3.Config{
		Endpoints: endpoints, Logger: zap.NewNop(), TLS: c.clientTLS,
		DialOptions: []grpc.DialOption{
			grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
				return c.dial(ctx, "tcp", address)
			}),
		},
	})
}
