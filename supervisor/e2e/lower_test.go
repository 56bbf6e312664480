// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// TestFewerConnections lowers max_connections step by step: it makes a switchover and then restarts
// the standbys. TestRestart does the same with one command.
func TestFewerConnections(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum"})
	live(t, c, fault{play: fewerConnections, lossless: true})
}

func fewerConnections(s *story) {
	s.do(s.SetPostgresConfig(map[string]string{"max_connections": "40"}))
	s.eventually("pgvigil list says what to do", func() bool {
		told, err := s.primary.RunPgvigil("list")
		return err == nil && strings.Count(told, "to lower max_connections: pgvigil restart --pending") == len(s.Nodes)
	})
	switchover(s)
	if got := s.connections(s.leader()); got != "40" {
		s.Errorf("max_connections is %s after the switchover", got)
	}
	s.healthy()
	s.eventually("the standbys have only to be restarted", func() bool {
		told, err := s.primary.RunPgvigil("list")
		return err == nil && !strings.Contains(told, "to lower") && strings.Contains(told, "restart pending")
	})
	for _, n := range s.OtherNodes(s.leader()) {
		s.do(n.TerminateSupervisor(patience))
		s.do(n.StartSupervisor())
		s.healthy()
		if got := s.connections(n); got != "40" {
			s.Errorf("max_connections of standby %s is %s after its restart", n.Name, got)
		}
	}
	s.eventually("nothing is pending", func() bool {
		told, err := s.primary.RunPgvigil("list")
		return err == nil && !strings.Contains(told, "max_connections")
	})
}

// TestChangesInPause changes the leader of a paused cluster twice, while one host is down. Commits
// wait for the only standby. After the failover, the new primary has a higher max_connections than
// this standby, so that the standby must restart. After the switchover, the old primary must become
// the standby.
func TestChangesInPause(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum"})
	live(t, c, fault{play: changesInPause, lossless: true})
}

func changesInPause(s *story) {
	next, left := s.standbys[0], s.standbys[1]
	s.do(s.SetPostgresConfig(map[string]string{"max_connections": "70"}))
	s.do(next.TerminateSupervisor(patience))
	s.do(next.StartSupervisor())
	s.healthy()
	if more, same := s.connections(next), s.connections(left); more != "70" || same == "70" {
		s.Fatalf("max_connections is %s and %s", more, same)
	}
	_, err := next.RunPgvigil("pause")
	s.do(err)
	s.do(s.MoveEtcdLeader(s.Context(), s.primary)) // the failover is requested while etcd elects another one
	s.do(s.primary.KillHost())
	_, err = next.RunPgvigil("failover", "--candidate", next.Name, "--yes")
	s.do(err)
	s.eventually("the standby has the settings of the new primary", func() bool {
		value, err := maxConnections(s.Context(), left)
		return err == nil && value == "70"
	})
	s.moreAcks(50)
	s.do(next.RequestSwitchover(s.Context(), left))
	s.eventually("the other standby leads", func() bool {
		now, err := s.Cluster.Primary(s.Context())
		return err == nil && now == left
	})
	s.moreAcks(50)
	_, err = next.RunPgvigil("resume")
	s.do(err)
	s.do(s.primary.StartHost())
}

func (s *story) connections(n *lab.Node) string {
	s.Helper()
	value, err := maxConnections(s.Context(), n)
	s.do(err)
	return value
}

func maxConnections(ctx context.Context, n *lab.Node) (value string, err error) {
	return showSetting(ctx, n, "max_connections")
}

// showSetting returns the value with which PostgreSQL of a node runs.
func showSetting(ctx context.Context, n *lab.Node, name string) (value string, err error) {
	conn, err := n.ConnectSuperuser(ctx)
	if err != nil {
		return "", err
	}
	defer conn.Close(ctx)
	err = conn.QueryRow(ctx, "show "+name).Scan(&value)
	return value, err
}
