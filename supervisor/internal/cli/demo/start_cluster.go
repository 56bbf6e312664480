// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// bootPatience is how long a new cluster may take to become healthy.
const bootPatience = 75 * time.Second

// startCluster starts the nodes and reports what they do until they form a healthy cluster. It then
// starts the writers and the watch for two primaries.
func (s *demoCluster) startCluster(ctx context.Context, t *printer) error {
	ctx, cancel := context.WithTimeoutCause(ctx, bootPatience, fmt.Errorf("not within %s", bootPatience))
	defer cancel()
	t.say("starting etcd on %s", addressRange(s.Nodes))
	if err := s.startOnEach((*lab.Node).StartEtcd); err != nil {
		return err
	}
	t.say("starting the supervisors: the first supervisor creates the database, and the others copy it")
	if err := s.startOnEach((*lab.Node).StartSupervisor); err != nil {
		return err
	}
	if err := s.reportProgress(ctx, t, func(ctx context.Context) error { return s.WaitHealthy(ctx) }); err != nil {
		return err
	}
	if err := s.CreateLabRole(ctx); err != nil {
		return err
	}
	if err := s.startWriters(ctx); err != nil {
		return err
	}
	s.startPrimaryWatch()
	s.setMark()
	t.say("the cluster is healthy, and %d clients write to it", clients)
	return nil
}

func addressRange(nodes []*lab.Node) string {
	if len(nodes) == 0 {
		return "no node"
	}
	return nodes[0].Address + " to " + nodes[len(nodes)-1].Address
}

func (s *demoCluster) startOnEach(do func(*lab.Node) error) error {
	return s.runExclusively(func() error {
		for _, n := range s.Nodes {
			if err := do(n); err != nil {
				return err
			}
		}
		return nil
	})
}

// reportProgress reports what is new on each node until wait returns. It gives up if one of the
// processes has ended.
func (s *demoCluster) reportProgress(ctx context.Context, t *printer, wait func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	done := make(chan error, 1)
	go func() { done <- wait(ctx) }()
	ticker := time.NewTicker(150 * time.Millisecond)
	defer ticker.Stop()
	said := make(map[string]string)
	for {
		select {
		case err := <-done:
			return err
		case <-ticker.C:
			snap := s.takeSnapshot(ctx)
			printNews(t, said, snap)
			cancelIfEnded(cancel, snap)
		}
	}
}

func printNews(t *printer, said map[string]string, snap snapshot) {
	for _, n := range snap.nodes {
		if text := describeActivity(n); text != "" && text != said[n.name] {
			said[n.name] = text
			t.say("%s: %s", n.name, text)
		}
	}
}

// describeActivity describes what a node does. It leaves out percentages, because otherwise each
// new percentage would be reported.
func describeActivity(n nodeView) string {
	job, _, _ := strings.Cut(n.job, " ")
	switch {
	case job == "bootstrap":
		return "initdb…"
	case job == "clone":
		return "pg_basebackup…"
	case job != "":
		return job + "…"
	case n.role == "":
		return ""
	}
	return n.role + ", " + n.state
}

// cancelIfEnded stops the waiting if a process of the cluster has ended by itself.
func cancelIfEnded(cancel context.CancelCauseFunc, snap snapshot) {
	for _, n := range snap.nodes {
		switch {
		case !n.etcd:
			cancel(errors.New("etcd of " + n.name + " has ended"))
		case !n.supervisor:
			cancel(errors.New("the supervisor of " + n.name + " has ended"))
		}
	}
}
