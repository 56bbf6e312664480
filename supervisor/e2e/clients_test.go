// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// documentedTarget returns a target with the connection strings of a section of docs/clients.md. It
// takes the name, and whether there is a pooler, from the lab's own target, and fails if the two
// differ: the soak and the benchmark must use what the page recommends.
func documentedTarget(t *testing.T, c *lab.Cluster, heading string, own apps.Target) apps.Target {
	t.Helper()
	page, err := os.ReadFile("../../docs/clients.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	inLab := strings.NewReplacer("vip", deployment.VIP, "=app", "=postgres", "/app", "/postgres",
		"db1", c.Nodes[0].Address, "db2", c.Nodes[1].Address, "db3", c.Nodes[2].Address)
	target := apps.Target{Name: own.Name, Pooled: own.Pooled, ConnStrings: map[apps.Driver]string{}}
	for _, row := range regexp.MustCompile("(?m)^\\| (\\w+) \\| `(.+)` \\|$").FindAllStringSubmatch(section, -1) {
		target.ConnStrings[apps.Driver(row[1])] = inLab.Replace(row[2])
	}
	if found := regexp.MustCompile(`WithTimeout\(ctx, (\d+)\*time.Second\)`).FindStringSubmatch(section); found != nil {
		if target.PgxDeadline, err = time.ParseDuration(found[1] + "s"); err != nil {
			t.Fatal(err)
		}
	}
	if !reflect.DeepEqual(target, own) {
		t.Fatalf("the section %q has %+v, the lab has %+v", heading, target, own)
	}
	return target
}

// applications are the clients of package apps in a test.
type applications struct{ *apps.Workload }

// startApplications starts clients that write at a low rate, until the test ends.
func startApplications(t *testing.T, c *lab.Cluster, options apps.Options) applications {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	options.Pause = 100 * time.Millisecond
	w, err := apps.Start(ctx, c, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Stop)
	return applications{w}
}

// measure logs and returns what the clients saw. A client hangs if it does not commit within the
// limit.
func (a applications) measure(t *testing.T, limit time.Duration, lost ...*lab.Node) apps.Report {
	t.Helper()
	report, err := a.Measure(t.Context(), limit, lost...)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("applications:%s", report)
	return report
}

// resume fails the test if a client hangs or a session is orphaned. The limit is far below the
// timers of TCP, and long enough for a busy machine.
func (a applications) resume(t *testing.T, lost ...*lab.Node) apps.Report {
	t.Helper()
	report := a.measure(t, time.Minute, lost...)
	for _, r := range report {
		if len(r.Hung)+len(r.Orphans) > 0 {
			t.Errorf("applications do not resume: %s", r)
		}
	}
	return report
}

// verify stops the clients, and fails the test unless the primary has exactly their rows.
func (a applications) verify(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	report, err := a.Verify(ctx)
	if err != nil || report.LostWrites()+len(report.Phantom)+len(a.Ledger.StaleAcks()) > 0 {
		t.Errorf("rows of the applications: %s; acknowledged by a replaced primary: %v (%v)",
			report, a.Ledger.StaleAcks(), err)
	}
}

// TestHostList loses the host of the primary. Clients with the connection strings of docs/clients.md
// resume by themselves. Clients with default settings hang, which also shows that package apps
// notices what the other tests rule out.
func TestHostList(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum"})
	t.Run("documented settings", func(t *testing.T) {
		target := documentedTarget(t, c, "A list of hosts", apps.HostListWithTimeouts(c))
		a := startApplications(t, c, apps.Options{Targets: []apps.Target{target}})
		s := begin(t, c)
		if first := c.Nodes[0]; s.primary != first { // then every new connection tries the lost host
			s.do(s.primary.RequestSwitchover(t.Context(), first))
			s.primary = s.moved()
			s.healthy()
			s.inStep()
		}
		a.resume(t)
		s.do(s.primary.KillHost())
		s.moved()
		if r := a.resume(t, s.primary)[0]; r.FailedStatements < a.Clients {
			t.Errorf("not every client lost its connection: %s", r)
		}
		s.do(s.primary.StartHost())
		s.end()
		a.verify(t)
	})
	t.Run("default settings", func(t *testing.T) {
		a := startApplications(t, c, apps.Options{
			Targets: []apps.Target{apps.HostList(c)}, Clients: 3, IsGreen: func(context.Context) bool { return true },
		})
		s := begin(t, c)
		s.do(a.Reset(t.Context()))
		s.do(s.primary.KillHost())
		s.moved()
		s.moreAcks(50)
		config, err := s.ClientConfigTo(s.leader().Address, 5432, patience)
		s.do(err)
		config.RuntimeParams["application_name"] = "app-0-0-0" // a connection that the client no longer has
		orphan, err := pgx.ConnectConfig(t.Context(), config)
		s.do(err)
		defer orphan.Close(t.Context())
		if r := a.measure(t, 6*time.Second, s.primary)[0]; len(r.Hung) != 3 || len(r.Orphans) != 1 || !r.FalseGreen {
			t.Errorf("want 3 hung clients, 1 orphaned session and green monitoring: %s", r)
		}
		s.eventually("the orphaned session has ended", func() bool { return orphan.Ping(t.Context()) != nil })
		a.verify(t)
	})
}
