// SPDX-License-Identifier: Apache-2.0

package portguard

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/cilium/ebpf/asm"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
)

const member = `
cluster "demo" { member = "mdw" }
api { connect = "10.0.0.1:8008" }
postgres {
  %s
  connect  = "10.0.0.1:5432"
  data_dir = "/srv/data"
  replication { password = "secret" }
}
dcs "etcd" {
  %s
}
`

// Ensure the rules have the ports that the configuration names. The endpoints of etcd may have
// other names for this host than the rest of the configuration, or be other hosts.
func TestPorts(t *testing.T) {
	const embedded = `embedded {
    data_dir      = "/var/lib/pgvigil/etcd"
    listen_client = "http://10.0.0.1:12379"
    listen_peer   = "http://10.0.0.1:12380"
    members       = { mdw = "http://10.0.0.1:12380" }
  }`
	for _, c := range []struct{ postgres, dcs, listen, connect string }{
		{"", embedded, "[5432 8008 12379 12380]", "[12379 12380]"},
		{`listen = "0.0.0.0:5433"`, embedded, "[5433 8008 12379 12380]", "[12379 12380]"},
		{"", `endpoints = ["http://10.0.0.2:2379", "http://10.0.0.1:2379"]`, "[2379 2380 5432 8008]", "[2379 2380]"},
		{"", `endpoints = ["http://mdw.example.com:2379"]`, "[2379 2380 5432 8008]", "[2379 2380]"},
		{"", `endpoints = ["http://10.0.0.2:4001", "http://10.0.0.3:2379"]`, "[2379 2380 4001 5432 8008]", "[2379 2380 4001]"},
		{"", `endpoints = ["http://10.0.0.1:443"]`, "[2380 5432 8008]", "[2380]"},
	} {
		file := filepath.Join(t.TempDir(), "pgvigil.hcl")
		if err := os.WriteFile(file, fmt.Appendf(nil, member, c.postgres, c.dcs), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, diags := config.Load(file)
		if cfg == nil {
			t.Fatal(diags.Err())
		}
		listen, connect, heartbeats := protectedPorts(cfg)
		if fmt.Sprint(heartbeats) != "[8008]" {
			t.Errorf("heartbeats are sent to %v", heartbeats)
		}
		if fmt.Sprint(listen) != c.listen || fmt.Sprint(connect) != c.connect {
			t.Errorf("%s %s: %v %v, want %s %s", c.postgres, c.dcs, listen, connect, c.listen, c.connect)
		}
	}
}

// Ensure the program for kernels before Linux 5.14 needs nothing that they lack.
func TestOldKernels(t *testing.T) {
	r := Rules{Connect: []uint16{2379}, Heartbeats: []uint16{8008}, FirstOrdinary: 1000, Service: 26}
	connect := hook{ports: connectPorts, datagrams: heartbeatPorts}
	old := r.instructions(connect, 0)
	for _, i := range old {
		if i.OpCode.Class() == asm.Jump32Class || i.IsBuiltinCall() && i.Constant == int64(asm.FnGetNetnsCookie) {
			t.Errorf("%v needs a newer kernel", i)
		}
	}
	if more := r.instructions(connect, 1); len(more) == len(old) {
		t.Error("containers with a network of their own are not free")
	}
}

func TestFirstOrdinary(t *testing.T) {
	file := filepath.Join(t.TempDir(), "login.defs")
	for text, want := range map[string]int{
		"": 1000, "#UID_MIN 1\nSYS_UID_MIN 100\nUID_MIN\t\t 500\n": 500, "UID_MIN 0\n": 1000,
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := firstOrdinary(file); got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}

// Ensure the names of different rules differ, and the kernel accepts them.
func TestNames(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range []Rules{
		{Listen: []uint16{5432}, FirstOrdinary: 1000, Service: 26},
		{Listen: []uint16{5433}, FirstOrdinary: 1000, Service: 26},
		{Connect: []uint16{5432}, FirstOrdinary: 1000, Service: 26},
		{Heartbeats: []uint16{5432}, FirstOrdinary: 1000, Service: 26},
		{Listen: []uint16{5432}, FirstOrdinary: 500, Service: 26},
		{Listen: []uint16{5432}, FirstOrdinary: 1000, Service: 27},
	} {
		if name := r.name(); seen[name] || len(name) != 15 {
			t.Errorf("%+v has the name %s", r, name)
		}
		seen[r.name()] = true
	}
}

func TestText(t *testing.T) {
	for want, r := range map[string]Rules{
		"listen on the ports 5432 and 8008":                                                     {Listen: []uint16{5432, 8008}},
		"listen on the ports 2379, 2380, 5432 and 8008, or connect to etcd, or send heartbeats": {Listen: []uint16{2379, 2380, 5432, 8008}, Connect: []uint16{2379}, Heartbeats: []uint16{8008}},
	} {
		if got := r.String(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
