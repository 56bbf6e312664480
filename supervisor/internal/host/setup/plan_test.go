// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// example returns a plan that uses an existing etcd.
func example() *Plan {
	address := netip.MustParseAddr
	return &Plan{
		Cluster: "demo", Member: "mdw", Address: address("10.0.0.1"),
		Members: map[string]netip.Addr{
			"mdw":          address("10.0.0.1"),
			"standby":      address("10.0.0.2"),
			"standby1.dc2": address("10.0.0.3"),
		},
		PGBin: "/usr/pgsql-17/bin", DataDir: "/var/lib/pgsql/17/data", SocketDir: "/run/postgresql", Quorum: true,
		Endpoints: []string{"http://10.0.0.11:2379", "http://10.0.0.12:2379", "http://10.0.0.13:2379"},
		Clients:   []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}, Platform: platform.Debian, Watchdog: "automatic",
		APIUser: "pgvigil", Certificates: made, Dir: "/etc/pgvigil", User: "postgres",
	}
}

func TestGolden(t *testing.T) {
	for name, change := range map[string]func(*Plan){
		"etcd":     func(*Plan) {},
		"embedded": func(p *Plan) { p.Endpoints = nil },
		"routers": func(p *Plan) {
			p.Routers, p.VIP = []string{HAProxy, Keepalived, PgBouncer}, netip.MustParseAddr("10.0.0.100")
		},
		"second_on_el": func(p *Plan) {
			p.Routers, p.VIP = []string{HAProxy, Keepalived, PgBouncer}, netip.MustParseAddr("10.0.0.100")
			p.Apply, p.PortOffset, p.Endpoints, p.VIPMembers = true, 10, nil, []string{"mdw", "standby"}
			p.Clients, p.Platform = []netip.Prefix{netip.MustParsePrefix("10.1.0.0/24")}, platform.EL9.For(p.Instance())
		},
		"alone": func(p *Plan) { // an IPv6 address, and the settings that the other cases do not use
			p.Address, p.Clients[0] = netip.MustParseAddr("fd00::1"), netip.MustParsePrefix("fd00::/64")
			p.Members = map[string]netip.Addr{"mdw": p.Address}
			p.Endpoints, p.Quorum, p.APIUser, p.SocketDir, p.Routers, p.Certificates = nil, false, "", "", []string{PgBouncer}, none
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := example()
			change(p)
			golden.Compare(t, filepath.Join("testdata", name+".hcl"), string(p.HCL()))
			cfg, diags := config.Load(filepath.Join("testdata", name+".hcl"))
			if cfg == nil {
				t.Fatal(diags.Err())
			}
			e, diags := cfg.DecodeEmbedded()
			if diags.HasErrors() || (e != nil) != p.Embedded() || cfg.Cluster.Member != "mdw" || cfg.API.Connect != p.At(8008) ||
				cfg.Server.Host != p.Address.String() ||
				(cfg.Durability == config.DurabilityQuorum) != p.Quorum ||
				len(cfg.Routers) != len(p.Routers) {
				t.Errorf("%+v: %v", cfg, diags.Err())
			}
		})
	}
}

// Ensure the example with an embedded etcd is the same as what setup writes on three hosts.
func TestExample(t *testing.T) {
	p := example()
	p.Endpoints = nil
	p.Members = map[string]netip.Addr{}
	for i, name := range []string{"mdw", "standby", "standby1"} {
		p.Members[name] = netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)})
	}
	for name, address := range p.Members {
		p.Member, p.Address = name, address
		golden.Compare(t, filepath.Join("../../../../contrib/examples/embedded-dcs", name+".hcl"), string(p.HCL()))
	}
}

// Ensure every text from the user stays a plain string in HCL.
func TestNothingEscapes(t *testing.T) {
	p := example()
	p.DataDir = "/x/\"\n${file(\"/etc/passwd\")}%{ if true }\\"
	path := filepath.Join(t.TempDir(), "pgvigil.hcl")
	if err := os.WriteFile(path, p.HCL(), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, diags := config.Load(path)
	if cfg == nil || cfg.Server.DataDir != p.DataDir {
		t.Errorf("%+v, %v", cfg, diags.Err())
	}
}
