// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"context"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Ensure pgvigil forget waits until the cluster has noticed that a supervisor has ended, and does
// not wait for a supervisor that answers.
func TestForget(t *testing.T) {
	asked := 0
	operator := func(context.Context, operation.Request) (cluster.Operation, error) {
		if asked++; asked == 1 {
			return cluster.Operation{}, &cluster.Refusal{Reason: "the supervisor of standby is running"}
		}
		return cluster.Operation{}, nil
	}
	source := published(nil)
	endpoint := serve(t, source, operator)
	for _, c := range []struct {
		api  string
		code int
		says string
	}{
		{plugintest.FreeAddress(t), cli.ExitOK, "standby was removed from the cluster"},
		{strings.TrimPrefix(endpoint, "http://"), cli.ExitRefused, "the supervisor of standby is running"},
	} {
		asked = 0
		source.Publish(primaryWith(func(s *status.Snapshot) { s.View.Members[1].Value.API = c.api }))
		got := shell{}.run(t, "forget", "standby", "--endpoint", endpoint)
		if got.code != c.code || !strings.Contains(got.out+got.err, c.says) {
			t.Errorf("supervisor at %s: got %d %q %q", c.api, got.code, got.out, got.err)
		}
	}
}
