// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// patroniTTL is the ttl in the configurations of Patroni.
const patroniTTL = 30 * time.Second

// TestImportedCluster starts a cluster from configurations that pgvigil import patroni converted.
func TestImportedCluster(t *testing.T) {
	t.Parallel()
	options := lab.Options{PGBin: newest(t), Durability: "quorum", TTL: patroniTTL}
	c := start(t, options, func(c *lab.Cluster) {
		if _, err := deployment.DeployPatroni(c, "", deployment.RecommendedPace()); err != nil {
			t.Fatal(err)
		}
		for _, n := range c.Nodes {
			if err := n.StartEtcd(); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.WaitEtcd(t.Context()); err != nil { // etcd has read its part of the old configuration
			t.Fatal(err)
		}
		for _, n := range c.Nodes {
			imported(t, c, n, "    ttl: 30", "    ttl: 30\n    synchronous_mode: quorum\n    synchronous_mode_strict: true")
		}
	})
	s := begin(t, c)
	s.do(s.primary.RequestSwitchover(s.Context(), nil))
	s.primary = s.moved()
	s.end()
}

// TestImportedSamples ensures that PostgreSQL accepts the settings of the converted samples.
func TestImportedSamples(t *testing.T) {
	everyVersion(t, func(t *testing.T, pgBin string) {
		for _, name := range []string{"guide", "role", "second-site"} {
			text, err := os.ReadFile("../internal/config/patroni/testdata/" + name + ".yml")
			if err != nil {
				t.Fatal(err)
			}
			dir := t.TempDir()
			file := filepath.Join(dir, "patroni.yml")
			local := strings.ReplaceAll(string(text), "/usr/lib/postgresql/15/bin", pgBin)
			if err := os.WriteFile(file, []byte(local), 0o600); err != nil {
				t.Fatal(err)
			}
			c := exec.Command(filepath.Join(programs(t), "pgvigil"), "import", "patroni", file, "--config", dir)
			said, _ := c.CombinedOutput()
			incomplete := c.ProcessState.ExitCode() == 3
			if !c.ProcessState.Success() && !incomplete || strings.Contains(string(said), "PostgreSQL refuses") {
				t.Errorf("%s: %s\n%s", name, c.ProcessState, said)
			}
		}
	})
}

// imported replaces the configuration of a node by the converted configuration of Patroni. before
// and after change the configuration of Patroni.
func imported(t *testing.T, c *lab.Cluster, n *lab.Node, before, after string) {
	t.Helper()
	login := fmt.Sprintf("restapi: {authentication: {username: lab, password: %q}, ", c.Password())
	changePatroni(t, n, "restapi: {", login, before, after)
	convert(t, n, "")
	// The lab reads the records of the cluster in the usual namespace.
	useConverted(t, n, `"/patroni/pgvigil"`, `"/service"`)
}

// changePatroni replaces texts in the configuration of Patroni.
func changePatroni(t *testing.T, n *lab.Node, oldnew ...string) {
	t.Helper()
	file := filepath.Join(n.Dir(), "patroni.yml")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.WriteFile(file, strings.NewReplacer(oldnew...).Replace(string(text))); err != nil {
		t.Fatal(err)
	}
}

// useConverted adds the directories of the lab to a converted configuration, and replaces texts.
func useConverted(t *testing.T, n *lab.Node, oldnew ...string) {
	t.Helper()
	hcl, err := os.ReadFile(n.ConfigFile())
	if err != nil {
		t.Fatal(err)
	}
	places := fmt.Sprintf("run_dir = %q\nstate_dir = %q\n", filepath.Join(n.Dir(), "run"), filepath.Join(n.Dir(), "state"))
	if err := n.WriteConfig(places + strings.NewReplacer(oldnew...).Replace(string(hcl))); err != nil {
		t.Fatal(err)
	}
}

// convert runs pgvigil import patroni on a node, as the user of its processes.
func convert(t *testing.T, n *lab.Node, options string) {
	t.Helper()
	const form = "%s/pgvigil import patroni %s/patroni.yml --force --config %[2]s %s"
	if err := n.Run(t.Context(), fmt.Sprintf(form, programs(t), n.Dir(), options)); err != nil {
		t.Fatal(err)
	}
}

// programs returns the absolute path of the directory with pgvigil's programs.
func programs(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs(binaries())
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// startPatroni starts a cluster of Patroni with the usual programs around it. oldnew are texts to
// replace in the configuration of Patroni.
func startPatroni(t *testing.T, nodes int, pace deployment.Pace, oldnew ...string) *deployment.Deployment {
	t.Helper()
	c, err := lab.New(lab.Options{PGBin: newest(t), Bin: binaries(), Netns: true, Nodes: nodes})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { finish(t, c) })
	d, err := deployment.DeployPatroni(c, patroniLauncher(t), pace)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	for _, n := range c.Nodes {
		changePatroni(t, n, append(oldnew, "  pg_hba:\n", "  pg_hba:\n  - local all postgres peer\n")...)
	}
	if err := d.BringUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	return d
}

// patroniLauncher returns the program that starts Patroni.
func patroniLauncher(t *testing.T) string {
	t.Helper()
	launcher := os.Getenv("PGVIGIL_TEST_PATRONI")
	if launcher == "" {
		t.Fatal("PGVIGIL_TEST_PATRONI must name Patroni: the second line of contrib/lab/postgres17.sh --patroni")
	}
	return launcher
}

// TestImportRunning imports from a running Patroni whose settings were changed after its first
// start. With the result, pgvigil then takes over the running PostgreSQL.
func TestImportRunning(t *testing.T) {
	t.Parallel()
	d := startPatroni(t, 1, deployment.RecommendedPace())
	c, n := d.Cluster, d.Nodes[0]
	const change = `{"pause": true, "ttl": 45, "synchronous_mode": "quorum", "postgresql": {"parameters": {"work_mem": "7MB"}}}`
	// For a moment, Patroni answers with its old configuration.
	const patch = `curl -fsS -X PATCH -d '%s' http://%s/config &&
		until curl -fsS http://%[2]s/config | grep -q '"ttl": 45'; do sleep 0.1; done`
	if err := n.Run(t.Context(), fmt.Sprintf(patch, change, n.APIAddress())); err != nil {
		t.Fatal(err)
	}
	conn, err := n.ConnectSuperuser(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	for _, sql := range []string{"alter system set random_page_cost = 1.5", "select pg_reload_conf()"} {
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	convert(t, n, "--running")
	hcl, err := os.ReadFile(n.ConfigFile())
	if err != nil {
		t.Fatal(err)
	}
	words := strings.Join(strings.Fields(string(hcl)), " ")
	for _, want := range []string{
		`ttl = "45s"`, `durability = "quorum"`, `work_mem = "7MB"`, `random_page_cost = "1.5"`,
		`"host replication replicator 10.99.0.0/24 scram-sha-256"`,
	} {
		if !strings.Contains(words, want) {
			t.Errorf("no %s in\n%s", want, hcl)
		}
	}

	before, err := n.PostmasterPID()
	if err != nil {
		t.Fatal(err)
	}
	if err := d.KillProgram(n, "patroni"); err != nil {
		t.Fatal(err)
	}
	useConverted(t, n)
	if err := n.StartSupervisor(); err != nil {
		t.Fatal(err)
	}
	if err := c.WaitHealthy(t.Context()); err != nil {
		t.Fatal(err)
	}
	if now, err := n.PostmasterPID(); now != before {
		t.Errorf("PostgreSQL was restarted: process %d, before %d, %v", now, before, err)
	}
	var memory string
	if err := conn.QueryRow(t.Context(), "show work_mem").Scan(&memory); err != nil || memory != "7MB" {
		t.Errorf("work_mem %s, %v", memory, err)
	}
}
