// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckHostIsFree(t *testing.T) {
	for _, c := range []struct{ file, vip, secrets, want string }{
		{"lost+found", "", NewSecrets, "<nil>"},
		{"ada", "", "", "has other files than a database"},
		{"PG_VERSION", "", NewSecrets, "follow docs/adopt.md"},
		{"PG_VERSION", "", "", "<nil>"}, // a host that returns to its cluster
		{"lost+found", "10.0.0.255", "", "the first or the last address of 10.0.0.0/24"},
		{"lost+found", "127.0.0.77", NewSecrets, "has this address already"},
		{"lost+found", "127.0.0.77", "", "<nil>"}, // the other hosts of this cluster have it
	} {
		i := Interview{Host: host(t), Plan: example(), Secrets: c.secrets}
		i.Plan.DataDir = t.TempDir()
		i.Plan.VIP, _ = netip.ParseAddr(c.vip)
		if err := os.WriteFile(filepath.Join(i.Plan.DataDir, c.file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(i.CheckHostIsFree(t.Context())); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
