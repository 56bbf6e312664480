// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/checker"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/register"
)

const (
	ttl = 5 * time.Second
	// patience is how long a cluster may take to recover by itself on a busy machine.
	patience = 2 * time.Minute
)

// pace contains timeouts that depend on how fast the nodes of a cluster answer.
type pace struct {
	// connect is how long a client waits for a connection before it tries the next node.
	connect time.Duration
	// sample is how long the checker waits for an answer.
	sample time.Duration
	// pause is the time between two writes of a client.
	pause time.Duration
	// answer is how long a client waits for the answer to a write. If it is 0, this is a second.
	answer time.Duration
	// through is the single address to which clients connect. If it is empty, they try one node
	// after the other. If port is 0, it is 5000.
	through string
	port    uint16
}

var usual = pace{connect: 250 * time.Millisecond, sample: 200 * time.Millisecond, pause: 10 * time.Millisecond}

// start starts a healthy cluster. If the test fails, it logs the output of the nodes.
func start(t *testing.T, options lab.Options, prepare ...func(*lab.Cluster)) *lab.Cluster {
	t.Helper()
	options.Bin, options.Netns = binaries(), true
	if options.TTL == 0 {
		options.TTL = ttl
	}
	c, err := lab.New(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { finish(t, c) })
	for _, f := range prepare {
		f(c)
	}
	limit := 2 * patience
	if options.VirtualNodes > 0 {
		limit *= 2
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	if err := c.BringUp(ctx); err != nil {
		t.Fatal(err)
	}
	return c
}

// finish ends the cluster. If the test has failed, it logs the output of the nodes first.
func finish(t *testing.T, c *lab.Cluster) {
	keepLogs(t, c)
	if err := c.Close(); err != nil {
		t.Errorf("close the lab: %v", err)
	}
}

// keepLogs copies the logs to the directory in PGVIGIL_E2E_LOGS, where CI can collect them. Without
// this variable, it logs the last lines of PostgreSQL and of the supervisors if the test has
// failed.
func keepLogs(t *testing.T, c *lab.Cluster) {
	dir := os.Getenv("PGVIGIL_E2E_LOGS")
	for _, n := range c.Nodes {
		if dir != "" {
			copyLogs(t, n, filepath.Join(dir, t.Name(), n.Name))
		} else if t.Failed() {
			for _, path := range []string{n.PostgresLog(), n.SupervisorLog()} {
				text, err := os.ReadFile(path)
				t.Logf("end of %s of %s (%v):\n%s", filepath.Base(path), n.Name, err, text[max(0, len(text)-4000):])
			}
		}
	}
}

func copyLogs(t *testing.T, n *lab.Node, target string) {
	err := os.RemoveAll(target)
	if err == nil {
		err = os.CopyFS(target, os.DirFS(filepath.Dir(n.SupervisorLog())))
	}
	if err != nil {
		t.Logf("logs of %s: %v", n.Name, err)
	}
}

// story is the test of one fault. It begins and ends with a healthy cluster. In between, clients
// write, and a checker watches all servers.
type story struct {
	*testing.T
	*lab.Cluster
	primary  *lab.Node
	standbys []*lab.Node
	book     *ledger.Ledger
	writer   *ledger.Writer
	watch    *checker.Checker
	mark     boottime.Instant
	// struckAt is when the fault was complete. If it is 0, the fault was complete at mark. On a
	// busy machine, injecting a fault takes some time, and the leader may renew its leadership in
	// the meantime.
	struckAt boottime.Instant
	// guests write to one server, whatever its role is. registers is the workload whose history
	// must be linearizable. Both may be nil.
	guests    *ledger.Writer
	registers *register.Workload
	quorum    bool
	late      string // why the fault was not the intended one; only safety is then checked
}

// begin waits until the cluster is healthy, and starts the clients and the checker.
func begin(t *testing.T, c *lab.Cluster) *story {
	t.Helper()
	return beginAt(t, c, usual)
}

// beginAt does the same as begin with other timeouts.
func beginAt(t *testing.T, c *lab.Cluster, speed pace) *story {
	t.Helper()
	speed.connect, speed.sample = machine.StretchTimeout(speed.connect), machine.StretchTimeout(speed.sample)
	s := &story{
		T:       t,
		Cluster: c,
		book:    ledger.New(2, nil),
		watch:   &checker.Checker{SampleTimeout: speed.sample},
		quorum:  c.Durability() == "quorum",
	}
	if s.quorum {
		s.watch.AllowedOverlap = c.TTL()
	}
	s.healthy()
	s.inStep()
	s.do(c.WaitEtcd(t.Context())) // the fault before may have stopped a member of etcd
	s.primary = s.leader()
	s.standbys = c.OtherNodes(s.primary)
	s.startWriter(speed)
	var targets []checker.Target
	for _, n := range c.Nodes {
		targets = append(targets, checker.Target{Name: n.Name, Connect: n.Connect, Epoch: n.LeadingEpoch})
	}
	s.watch.Start(targets...)
	t.Cleanup(s.watch.Stop)
	s.eventually("every node answers the checker", func() bool {
		for _, n := range c.Nodes {
			if s.watch.LastAnswer(n.Name) == 0 {
				return false
			}
		}
		return true
	})
	s.moreAcks(50)
	s.mark = boottime.Now()
	return s
}

func (s *story) startWriter(speed pace) {
	s.Helper()
	config, err := s.ClientConfig(speed.connect)
	if speed.through != "" {
		config, err = s.ClientConfigTo(speed.through, cmp.Or(speed.port, 5000), speed.connect)
	}
	s.do(err)
	s.writer = &ledger.Writer{Config: config, Ledger: s.book, Pause: speed.pause, Timeout: speed.answer}
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	if err := s.writer.Start(ctx); err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() {
		if err := s.writer.Stop(); err != nil {
			s.Error(err)
		}
	})
}

// healthy waits until one node leads and all others stream from it. Nodes in without are ignored.
func (s *story) healthy(without ...*lab.Node) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	if err := s.WaitHealthy(ctx, without...); err != nil {
		s.Fatal(err)
	}
}

// inStep waits until all nodes are in the cohort and PostgreSQL waits for their acknowledgements.
// With asynchronous durability it does nothing.
func (s *story) inStep() {
	s.Helper()
	if s.quorum {
		s.cohort(1, s.Nodes...)
	}
}

// cohort waits until the cohort in the DCS and the synchronous standbys of PostgreSQL consist of
// these nodes, with this k.
func (s *story) cohort(k int, nodes ...*lab.Node) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	s.do(s.WaitCohort(ctx, k, nodes...))
}

// leader waits until exactly one node says that it is the primary, and returns that node.
func (s *story) leader() *lab.Node {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	primary, err := s.WaitPrimary(ctx)
	if err != nil {
		s.Fatal(err)
	}
	return primary
}

// moved waits until another node than the first primary leads, and returns that node.
func (s *story) moved() *lab.Node {
	s.Helper()
	var now *lab.Node
	s.eventually("another node leads", func() bool {
		ctx, cancel := context.WithTimeout(s.Context(), time.Second)
		defer cancel()
		primary, err := s.Primary(ctx)
		now = primary
		return err == nil && primary != s.primary
	})
	return now
}

// do fails the test if a step returned an error.
func (s *story) do(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// moreAcks waits until n more writes were acknowledged.
func (s *story) moreAcks(n int) {
	s.Helper()
	want := s.book.Totals().Acknowledged + n
	s.eventually("more acknowledged writes", func() bool { return s.book.Totals().Acknowledged >= want })
}

func (s *story) eventually(what string, done func() bool) {
	s.Helper()
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(patience)
	for !done() {
		select {
		case <-ticker.C:
		case <-deadline:
			s.Fatalf("not within %s: %s", patience, what)
		}
	}
}

// waited fails the test if clients had to wait longer than the limit since an instant. The limit is
// for a quiet machine, and is longer on a slow one.
func (s *story) waited(limit time.Duration, since boottime.Instant) {
	s.Helper()
	gap, allowed := s.book.LongestGap(since), machine.StretchLimit(limit, since)
	s.Logf("clients had to wait for %s; the limit is %s, and %s on a quiet machine", gap, allowed, limit)
	if gap > allowed {
		s.Errorf("clients had to wait too long: for %s, more than %s", gap, allowed)
	}
}

// always fails the test if a condition does not hold all the time.
func (s *story) always(what string, during time.Duration, holds func() bool) {
	s.Helper()
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	end := time.After(during)
	for {
		if !holds() {
			s.Fatalf("not all the time: %s", what)
		}
		select {
		case <-ticker.C:
		case <-end:
			return
		}
	}
}

// pass waits for some time while the cluster runs.
func (s *story) pass(d time.Duration) {
	select {
	case <-time.After(d):
	case <-s.Context().Done():
	}
}

// passed waits until the given time has passed since mark.
func (s *story) passed(d time.Duration) { s.pass(s.mark.Add(d).Sub(boottime.Now())) }

// end waits until the cluster is healthy and compares the ledger with the rows of every server. It
// ignores the nodes in without, which stay down. It returns the report about the writes.
func (s *story) end(without ...*lab.Node) ledger.Report {
	s.Helper()
	s.healthy(without...)
	if len(without) == 0 {
		s.inStep()
	}
	s.moreAcks(50)
	gap := s.book.LongestGap(s.mark)
	s.stopWriting()
	report := s.verify(without)
	s.watch.Stop()
	s.Logf(
		"gap %s; %s; two writable, one of them replaced, for %s",
		gap.Round(time.Millisecond),
		report,
		s.watch.LongestOverlap(),
	)
	for _, sentence := range s.watch.Violations() {
		s.Error(sentence)
	}
	for _, entry := range s.book.StaleAcks() {
		s.Errorf("acknowledged by a replaced primary after the newer one's first acknowledgement: %s", entry)
	}
	if s.quorum && report.LostWrites() > 0 {
		s.Errorf("%d acknowledged writes lost: %v", report.LostWrites(), report.Discarded)
	}
	s.linearizable()
	for _, entry := range report.Missing {
		s.Errorf("acknowledged on the surviving line, and missing: %s", entry)
	}
	for _, row := range report.Phantom {
		s.Errorf("row that nobody may have written: %s", row)
	}
	return report
}

func (s *story) stopWriting() {
	s.Helper()
	if s.guests != nil {
		s.do(s.guests.Stop())
	}
	s.do(s.writer.Stop())
}

// verify compares the ledger with the rows of the primary, and the rows of the standbys with those
// of the primary. It ignores the nodes in without.
func (s *story) verify(without []*lab.Node) ledger.Report {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	primary := s.leader()
	conn, err := primary.ConnectSuperuser(ctx)
	s.do(err)
	defer conn.Close(ctx)
	report, err := s.book.Verify(ctx, conn)
	s.do(err)
	want, err := ledger.ReadDigest(ctx, conn)
	s.do(err)
	position, err := ledger.ReadWALPosition(ctx, conn)
	s.do(err)
	for _, n := range s.OtherNodes(primary) {
		if slices.Contains(without, n) {
			continue
		}
		if got := s.replica(ctx, n, position); got != want {
			s.Errorf("rows of %s: %+v, of the primary: %+v", n.Name, got, want)
		}
	}
	return report
}

func (s *story) replica(ctx context.Context, n *lab.Node, position string) ledger.Digest {
	s.Helper()
	conn, err := n.ConnectSuperuser(ctx)
	s.do(err)
	defer conn.Close(ctx)
	s.do(ledger.AwaitReplay(ctx, conn, position))
	digest, err := ledger.ReadDigest(ctx, conn)
	s.do(err)
	return digest
}
