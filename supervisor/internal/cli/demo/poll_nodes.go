// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// askTimeout is how long a supervisor may take to answer.
const askTimeout = 300 * time.Millisecond

// decisionsKept is the number of decisions in a snapshot.
const decisionsKept = 40

// answer is what one supervisor answers.
type answer struct {
	status *api.Status
	why    *api.Why
}

// takeSnapshot takes a snapshot. A supervisor that does not answer in time is shown without an
// answer.
func (s *demoCluster) takeSnapshot(ctx context.Context) snapshot {
	answers := s.askSupervisors(ctx)
	snap := snapshot{at: time.Now(), violations: s.violations()}
	s.lookAtWrites(&snap)
	for i, n := range s.Nodes {
		snap.nodes = append(snap.nodes, s.lookAtNode(n, answers[i].status))
		snap.decisions = append(snap.decisions, notableDecisions(decisionsOf(answers[i].why))...)
	}
	snap.decisions = newestDecisions(snap.decisions, decisionsKept)
	lookAtCluster(&snap, answers)
	return snap
}

func (s *demoCluster) lookAtWrites(snap *snapshot) {
	totals := s.book.Totals()
	snap.acknowledged, snap.unknown, snap.failed = totals.Acknowledged, totals.Unknown, totals.Failed
	s.mu.Lock()
	mark := s.mark
	s.mu.Unlock()
	last := s.book.LastAck()
	if mark == 0 || last == 0 {
		return
	}
	snap.gap, snap.quiet = s.book.LongestGap(mark), boottime.Now().Sub(last)
}

// lookAtCluster takes the epoch and the leader from the node that knows the newest epoch. It takes
// the lags of the standbys from the leader.
func lookAtCluster(snap *snapshot, answers []answer) {
	var lags map[string]uint64
	for _, a := range answers {
		if a.status == nil {
			continue
		}
		if epoch := uint64(a.status.Cluster.Epoch); epoch >= snap.epoch {
			snap.epoch, snap.leader = epoch, a.status.Cluster.Leader
		}
		if a.status.Self.Hold.Valid {
			lags = lagsOf(a.status.Self.Postgres)
		}
	}
	for i := range snap.nodes {
		if lag, ok := lags[snap.nodes[i].name]; ok {
			snap.nodes[i].lag = &lag
		}
	}
}

// lagsOf returns how many bytes of the primary's WAL each standby has not flushed, by one report of
// the primary.
func lagsOf(p *api.Postgres) map[string]uint64 {
	lags := make(map[string]uint64)
	if p == nil {
		return lags
	}
	end, ok := api.ParseLSN(p.LSN)
	for _, sender := range p.Senders {
		if flushed, known := api.ParseLSN(sender.Flush); ok && known {
			lags[sender.Member] = end - min(end, flushed)
		}
	}
	return lags
}

func (s *demoCluster) lookAtNode(n *lab.Node, status *api.Status) nodeView {
	v := nodeView{name: n.Name, address: n.PostgresAddress()}
	s.mu.Lock()
	v.supervisor, v.etcd = n.SupervisorPID() != 0, n.EtcdPID() != 0
	s.mu.Unlock()
	_, err := n.PostmasterPID()
	v.postgres = err == nil
	if status == nil {
		return v
	}
	v.answers = true
	for _, m := range status.Members {
		if m.Name == n.Name {
			v.role, v.state = m.Role, m.State
		}
	}
	if job := status.Self.Job; job != nil {
		v.job = describeJob(job)
	}
	if p := status.Self.Postgres; p != nil {
		v.timeline, v.lsn = uint32(p.Timeline), p.LSN
	}
	return v
}

// describeJob describes a job in a few words.
func describeJob(job *api.Job) string {
	if job.Total > 0 {
		return fmt.Sprintf("%s %d%%", job.Kind, min(100, job.Done*100/job.Total))
	}
	return job.Kind
}

func decisionsOf(why *api.Why) []decision {
	if why == nil {
		return nil
	}
	var all []decision
	for _, d := range why.Recent {
		at, err := time.Parse(time.RFC3339Nano, d.At)
		if err != nil {
			continue
		}
		all = append(all, decision{at: at, node: why.Member, rule: d.Rule, sentence: d.Sentence, plan: d.Plan})
	}
	return all
}

// askSupervisors asks all supervisors at the same time.
func (s *demoCluster) askSupervisors(ctx context.Context) []answer {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	answers := make([]answer, len(s.Nodes))
	var group sync.WaitGroup
	for i, n := range s.Nodes {
		group.Go(func() {
			answers[i].status = getDocument[api.Status](ctx, n, "/v1/status")
			answers[i].why = getDocument[api.Why](ctx, n, "/v1/why")
		})
	}
	group.Wait()
	return answers
}

// getDocument reads a document from a node's API. It returns nil if there is no answer, or if the
// answer cannot be read.
func getDocument[T any](ctx context.Context, n *lab.Node, path string) *T {
	code, body, err := n.Get(ctx, path)
	if err != nil || code != http.StatusOK {
		return nil
	}
	document := new(T)
	if json.Unmarshal(body, document) != nil {
		return nil
	}
	return document
}
