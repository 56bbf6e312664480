// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Ensure etcd's leader leaves the host of the primary.
func TestLeaderAvoidsPrimaryHost(t *testing.T) {
	t.Parallel()
	const moved = "etcd leader has left the host of the primary"
	s := newSite(t, 3)
	for i := range 3 {
		s.configs[i].Supervisor = fmt.Sprint("host", i)
		s.start(i)
	}
	clients := []*clientv3.Client{s.serves(0), s.serves(1), s.serves(2)}
	first := -1
	s.eventually("a transfer", func() bool {
		if first >= 0 && strings.Contains(s.logged(first), "leadership transfer starting") {
			return strings.Contains(s.logged(first), moved)
		}
		for i, client := range clients { // a busy machine may cause another election
			status, err := client.Status(t.Context(), s.configs[i].ListenClient)
			if err != nil || status.Leader != status.Header.MemberId || i == first {
				continue
			}
			if _, err := client.Put(t.Context(), "/service/demo/leader", fmt.Sprintf(`{"holder":"host%d"}`, i)); err == nil {
				first = i
			}
		}
		return false
	})
	if s.leader() == first {
		t.Errorf("member %d is still the leader", first)
	}
}
