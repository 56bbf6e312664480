// SPDX-License-Identifier: Apache-2.0

package roles

import (
	"context"
	"net"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/sdk"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// PlainPasswordWarnings returns a warning for each role whose password a false server can get. The
// programs of PostgreSQL 13 to 15 send the password in plain text to a server that asks for it,
// unless the connection has to use TLS.
func PlainPasswordWarnings(ctx context.Context, c *config.Config) []*pluginv1.Diagnostic {
	const firstSafeVersion = 16_00_00
	version, err := datadir.ProgramVersion(ctx, c)
	if err != nil || version >= firstSafeVersion || isOnlyLocal(c.ListenAddresses) {
		return nil
	}
	var out []*pluginv1.Diagnostic
	warn := func(block string, role config.Account) {
		if role.Password == "" || provesServer(role) {
			return
		}
		out = append(out, sdk.Warnf(sdk.Path(block, "sslmode"), "password not protected",
			"PostgreSQL %d sends the password of %q in plain text to a false server that asks for it. Give PostgreSQL "+
				"a certificate on all members, and then set sslmode to \"require\". A self-signed certificate is enough.",
			version/10000, role.Username))
	}
	warn("replication", c.Replication)
	if c.Rewind != c.Replication {
		warn("rewind", c.Rewind)
	}
	return out
}

// isOnlyLocal reports whether all members run on this host, because PostgreSQL listens on the
// loopback interface only.
func isOnlyLocal(listenAddresses string) bool {
	for host := range strings.SplitSeq(listenAddresses, ",") {
		if ip := net.ParseIP(strings.TrimSpace(host)); ip == nil || !ip.IsLoopback() {
			return false
		}
	}
	return true
}

// provesServer reports whether a server must prove that it is a member before it gets a password.
// With channel binding, the server proves that it knows the password.
func provesServer(role config.Account) bool {
	return role.ChannelBinding == "require" || slices.Contains([]string{"verify-ca", "verify-full"}, role.SSLMode)
}
