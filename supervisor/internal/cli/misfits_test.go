// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
)

// Ensure render says what to change if a configuration with Debian's paths is used on EL.
func TestDebianPathsOnEL(t *testing.T) {
	file := withRouters(t, `
router "keepalived" { vip = "10.0.0.100" }
router "pgbouncer" { consoles = ["host=/run/postgresql user=pgvigil"] }
routing { members = { mdw = "10.0.0.1" } }
`)
	for command, want := range map[string]string{
		"keepalived --interface eth0": `write track_file = "/run/keepalived-pgvigil/vrrp"`,
		"pgbouncer":                   `write consoles = ["host=127.0.0.1 port=6432 user=pgvigil"]`,
	} {
		for _, on := range []platform.Platform{platform.EL9, platform.Debian} {
			var out, said strings.Builder
			app := &cli.App{Out: &out, Err: &said, Getenv: func(string) string { return "" }, Platform: &on}
			code := app.Run(t.Context(), append([]string{"render", "-c", file}, strings.Fields(command)...))
			if code != cli.ExitOK || strings.Contains(said.String(), want) != on.SELinux {
				t.Errorf("render %s on %s: exit %d, said %q", command, on.Name, code, &said)
			}
		}
	}
}
