// SPDX-License-Identifier: Apache-2.0

package roles

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgtest"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
)

// Ensure there is a warning for each role whose password a false server could get.
func TestPlainPasswordWarnings(t *testing.T) {
	account, err := process.LookupAccount("postgres")
	if err != nil {
		t.Fatal(err)
	}
	plain := config.Account{Username: "r", Password: "p", SSLMode: "prefer"}
	bound := config.Account{Username: "r", Password: "p", SSLMode: "require", ChannelBinding: "require"}
	verified := config.Account{Username: "r", Password: "p", SSLMode: "verify-full"}
	certificate := config.Account{Username: "r", SSLCert: "c", SSLMode: "prefer"}
	for _, bin := range pgtest.BinDirs(t) {
		for _, x := range []struct {
			listen              string
			replication, rewind config.Account
			want                string
		}{
			{"10.0.0.1,127.0.0.1", plain, plain, "replication"}, {"*", bound, plain, "rewind"},
			{"10.0.0.1", verified, certificate, ""}, {"127.0.0.1", plain, plain, ""},
		} {
			c := &config.Config{BinDir: bin, OS: account, ListenAddresses: x.listen,
				Replication: x.replication, Rewind: x.rewind}
			version, err := datadir.ProgramVersion(t.Context(), c)
			if err != nil {
				t.Fatal(err)
			}
			if version >= 160000 {
				x.want = ""
			}
			var got []string
			for _, d := range PlainPasswordWarnings(t.Context(), c) {
				got = append(got, d.GetPath()[0])
			}
			if strings.Join(got, " ") != x.want {
				t.Errorf("version %d, %+v: %v, want %q", version, x, got, x.want)
			}
		}
	}
}
