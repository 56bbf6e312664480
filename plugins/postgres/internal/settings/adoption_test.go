// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"slices"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// Ensure the missing lines of a pg_hba.conf are found. The word "all" does not include replication.
func TestMissingAccessLines(t *testing.T) {
	c := &config.Config{}
	c.Replication.Username, c.Rewind.Username = "replicator", "postgres"
	const replication, rewind = "host replication replicator all scram-sha-256", "host postgres postgres all scram-sha-256"
	for _, x := range []struct {
		rules session.Rows
		want  []string
	}{
		{nil, []string{replication, rewind}},
		{session.Rows{{"all", "all"}}, []string{replication}},
		{session.Rows{{"replication", "byhand replicator"}, {"app", "all"}}, []string{rewind}},
		{session.Rows{{"all replication", "all"}}, nil},
	} {
		if got := missingAccessLines(c, x.rules); !slices.Equal(got, x.want) {
			t.Errorf("%q: %q, want %q", x.rules, got, x.want)
		}
	}
}
