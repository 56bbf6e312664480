// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"encoding/json"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// TestPrimaryStartTimeout promotes a member whose promotion never ends. Another member must take
// over after primary_start_timeout.
func TestPrimaryStartTimeout(t *testing.T) {
	t.Parallel()
	const timeout = 5 * time.Second
	s := begin(t, start(t, lab.Options{
		PGBin: newest(t), Durability: "quorum", Cluster: "  primary_start_timeout = \"" + timeout.String() + "\"\n",
	}))
	slow := s.standbys[0]
	s.do(slow.WriteConfig(strings.Replace(slow.DefaultConfig(), "  parameters = {\n",
		"  parameters = {\n    recovery_end_command = \"sleep 600\"\n", 1)))
	s.do(slow.ReloadSupervisor())
	s.eventually("PostgreSQL has the command", func() bool {
		conn, err := slow.ConnectSuperuser(s.Context())
		if err != nil {
			return false
		}
		defer conn.Close(s.Context())
		var command string
		err = conn.QueryRow(s.Context(), "show recovery_end_command").Scan(&command)
		return err == nil && command != ""
	})
	var elected atomic.Bool
	s.do(s.WatchRecords(s.Context(), func(key string, value []byte) {
		var leader record
		if key == "leader" && json.Unmarshal(value, &leader) == nil && leader.Holder == slow.Name {
			elected.Store(true)
		}
	}))
	s.do(s.primary.RequestSwitchover(s.Context(), slow))
	s.eventually(slow.Name+" is elected", elected.Load)
	s.moreAcks(50)
	if s.leader() == slow {
		t.Errorf("%s leads", slow.Name)
	}
	if gap := s.book.LongestGap(s.mark); gap < timeout {
		t.Errorf("clients waited only for %s: the first promotion ended", gap)
	}
	s.waited(2*timeout, s.mark)
	s.end()
}
