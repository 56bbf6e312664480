// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/pgbin"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// host returns a host with two addresses, PostgreSQL, HAProxy and Keepalived.
func host(t *testing.T) *Host {
	t.Helper()
	bin := t.TempDir()
	for _, name := range []string{"postgres", "initdb", "pg_basebackup", "pg_rewind", "pg_controldata"} {
		if err := plugintest.WriteProgram(filepath.Join(bin, name), []byte("#!/bin/sh\necho 'postgres (PostgreSQL) 17.6'\n")); err != nil {
			t.Fatal(err)
		}
	}
	return &Host{
		Name: "mdw", Postgres: []pgbin.Installation{{Bin: bin, Version: "17.6", Major: 17}},
		Routers: []string{HAProxy, Keepalived}, Platform: platform.EL9,
		Addresses: []Address{
			{"eth0", netip.MustParsePrefix("10.0.0.1/24")}, {"eth1", netip.MustParsePrefix("192.168.1.1/24")},
			{"lo", netip.MustParsePrefix("127.0.0.1/8")},
		},
	}
}

func interview(t *testing.T, answers map[string]string) (*Interview, *strings.Builder) {
	t.Helper()
	said := &strings.Builder{}
	return &Interview{
		Host: host(t), Plan: &Plan{Dir: "/etc/pgvigil", User: "postgres"}, Answers: answers, Out: said,
		HasSecret: func(string) bool { return false },
	}, said
}

// three returns the flags that a script must give for three hosts. They are the same on all hosts.
func three() map[string]string {
	return map[string]string{
		"cluster": "demo", "members": "mdw=10.0.0.1,standby=10.0.0.2, standby1=10.0.0.3",
		"etcd": "embedded", "secrets": "new",
	}
}

func wanted(bin string) *Plan {
	address := netip.MustParseAddr
	return &Plan{
		Cluster: "demo", Member: "mdw", Address: address("10.0.0.1"),
		Members: map[string]netip.Addr{
			"mdw":      address("10.0.0.1"),
			"standby":  address("10.0.0.2"),
			"standby1": address("10.0.0.3"),
		},
		PGBin: bin, DataDir: "/var/lib/pgsql/data", Quorum: true,
		Platform: platform.EL9, Watchdog: "automatic",
		Clients: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}, APIUser: "pgvigil",
		Certificates: made, Dir: "/etc/pgvigil", User: "postgres",
	}
}

func same(t *testing.T, want, got *Plan) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{}), cmpopts.IgnoreUnexported(Plan{})); diff != "" {
		t.Errorf("plan (-want +got):\n%s", diff)
	}
}

// Ensure the same command line works on all hosts: setup finds this host in the list of members by
// its address.
func TestFlagsAlone(t *testing.T) {
	i, said := interview(t, three())
	i.Host.Name = "db17-mdw"
	if err := i.Run(t.Context()); err != nil || said.Len() > 0 {
		t.Fatalf("%v, said %q", err, said)
	}
	same(t, wanted(i.Host.Postgres[0].Bin), i.Plan)
}

// Ensure a person is asked every question, sees what setup has found, and is asked again after a
// wrong answer.
func TestAnsweredByAPerson(t *testing.T) {
	i, said := interview(t, nil)
	i.In = strings.NewReader(strings.Join([]string{
		"", "de mo", "demo", "MDW", "", "10.0.0.9", "", "standby", "mdw=10.0.0.7", "standby=10.0.0.2,standby1=10.0.0.3",
		"", "", "sync", "", "", "", "haproxy,keepalived", "10.0.0.100", "none", "certs",
		"/etc/pki/pgvigil", "", "new", "yes",
	}, "\n") + "\n")
	if err := i.Run(t.Context()); err != nil {
		t.Fatalf("%v, said\n%s", err, said)
	}
	want := wanted(i.Host.Postgres[0].Bin)
	want.Routers, want.VIP, want.APIUser = []string{HAProxy, Keepalived}, netip.MustParseAddr("10.0.0.100"), ""
	want.Certificates = "/etc/pki/pgvigil"
	same(t, want, i.Plan)
	for _, part := range []string{
		"An answer is needed: name of the cluster", `"de mo" cannot be the name of a cluster`,
		"must not have upper-case letters: write mdw", "Name of this member [mdw]: ",
		"Addresses of this host: 10.0.0.1 (eth0), 192.168.1.1 (eth1)\n",
		"no interface of this host has the address 10.0.0.9", `"standby" must have the form NAME=ADDRESS`,
		"this member is mdw=10.0.0.1, but the list of members has mdw=10.0.0.7", "must be quorum or async",
		`must be "made", "none" or an absolute path`,
	} {
		if !strings.Contains(said.String(), part) {
			t.Errorf("not said: %q", part)
		}
	}
	if ok, err := i.Confirm(t.Context(), "Write?"); !ok || err != nil {
		t.Errorf("%v, %v", ok, err)
	}
	if _, err := i.Confirm(t.Context(), "Write?"); !errors.Is(err, io.EOF) {
		t.Errorf("at the end of the input: %v", err)
	}
}

// Ensure an interrupt ends the wait for an answer.
func TestInterruptedInterview(t *testing.T) {
	i, _ := interview(t, nil)
	in, typed := io.Pipe()
	defer typed.Close()
	i.In = in
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := i.Run(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("%v", err)
	}
}

func TestUnusableAnswers(t *testing.T) {
	for _, c := range []struct{ flag, answer, want string }{
		{"cluster", "a/b", `--cluster a/b: "a/b" cannot be the name of a cluster`},
		{"member", "MDW", "--member MDW: the name of a member must not have upper-case letters: write mdw"},
		{"member", "standby2", "--address: address at which the other members reach this host"},
		{"member", "standby", "--address is missing, and the value 10.0.0.2 that setup found cannot be used: no interface of this host has the address 10.0.0.2"},
		{"address", "mdw", "--address mdw: ParseAddr"},
		{"address", "192.168.1.1", "this member is mdw=192.168.1.1, but the list of members has mdw=10.0.0.1"},
		{"members", "mdw=10.0.0.1,standby=10.0.0.1", "standby=10.0.0.1 has the same name or address as another member"},
		{"members", "mdw=10.0.0.1,STANDBY=10.0.0.2", "must not have upper-case letters: write standby"},
		{"members", "", "--members : must be"},
		{"pg-bin", "/nowhere", "--pg-bin /nowhere: stat /nowhere/postgres"},
		{"data-dir", "data", "--data-dir data: must be an absolute path"},
		{"durability", "sync", "--durability sync: must be quorum or async"},
		{"etcd", "10.0.0.1:2379", `must be "embedded" or URLs such as http://10.0.0.1:2379`},
		{"etcd", "", `must be "embedded" or URLs`},
		{"clients", "10.0.0.0/24;10.1.0.0/24", "is no network: write networks like 10.0.0.0/24, separated by commas"},
		{"routers", "nginx", "--routers nginx: must be haproxy, keepalived, pgbouncer or none"},
		{"routers", "pgbouncer", "pgbouncer is not installed on this host: install it, or leave it out"},
		{"routers", "keepalived", "--vip: virtual address for Keepalived"},
		{"vip", "10.0.0.100/24", "without a prefix length"},
		{"vip", "10.0.0.2", "is the address of standby"},
		{"vip-members", "mdw,nobody", "nobody is not in --members"},
		{"port-offset", "1", "must be an even number"},
		{"secrets", "secrets", `--secrets secrets: must be "new" or an absolute path`},
		{"api-user", "", "--api-user : must be"},
		{"other-accounts", "none", "--other-accounts none: must be restricted or trusted"},
	} {
		answers := three()
		answers[c.flag] = c.answer
		i, _ := interview(t, answers)
		if err := i.Run(t.Context()); !errors.Is(err, failure.Usage) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("--%s %q: %v\nwant %s", c.flag, c.answer, err, c.want)
		}
	}
}

// Ensure a cluster with one member does not wait for standbys, and does not ask for the secrets of
// another host.
func TestClusterWithOneMember(t *testing.T) {
	answers := map[string]string{"cluster": "demo", "members": "none", "address": "10.0.0.1", "etcd": "embedded"}
	i, _ := interview(t, answers)
	if err := i.Run(t.Context()); err != nil || i.Secrets != NewSecrets || i.Plan.Quorum || len(i.Plan.Members) != 1 {
		t.Errorf("%v, %+v", err, i.Plan)
	}
	answers["durability"] = "quorum"
	i, _ = interview(t, answers)
	if err := i.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "there is no other member") {
		t.Error(err)
	}
}

// Ensure the error for a script names all missing flags at once.
func TestMissingFlags(t *testing.T) {
	i, _ := interview(t, nil)
	err := i.Run(t.Context())
	if !errors.Is(err, failure.Usage) {
		t.Fatal(err)
	}
	for _, flag := range []string{"cluster", "address", "members", "etcd", "secrets"} {
		if !strings.Contains(err.Error(), "\n  --"+flag+": ") {
			t.Errorf("--%s is not named: %v", flag, err)
		}
	}
	if n := strings.Count(err.Error(), "\n"); n != 5 {
		t.Errorf("%d flags: %v", n, err)
	}
}

// Ensure setup does not ask for secrets if the cluster's secret exists. It derives the others.
func TestSecretsInPlace(t *testing.T) {
	for missing, want := range map[string]bool{"": true, apiFile: true, clusterFile: false} {
		answers := three()
		delete(answers, "secrets")
		i, _ := interview(t, answers)
		i.HasSecret = func(name string) bool { return name != missing }
		if err := i.Run(t.Context()); (err == nil) != want {
			t.Errorf("without %q: %v", missing, err)
		}
	}
}

// Ensure the error on a host without PostgreSQL says how to install it.
func TestNoPostgres(t *testing.T) {
	i, _ := interview(t, three())
	i.Host.Postgres, i.Host.MissingPostgres = nil, errors.New("install it")
	if err := i.Run(t.Context()); err == nil || err.Error() != "install it" {
		t.Error(err)
	}
}

func TestDataDir(t *testing.T) {
	for bin, want := range map[string]string{
		"/usr/lib/postgresql/99/bin": "/var/lib/postgresql/99/main", "/usr/pgsql-99/bin": "/var/lib/pgsql/99/data",
		"/usr/bin": "/var/lib/pgsql/data",
	} {
		i := Interview{Host: &Host{Platform: platform.EL9}, Plan: &Plan{PGBin: bin, Cluster: "demo"}}
		if got := i.proposeDataDir(); got != want {
			t.Errorf("%s: %s, want %s", bin, got, want)
		}
	}
}
