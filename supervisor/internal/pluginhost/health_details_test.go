// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"reflect"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// TestBlockedRouter ensures that a router counts as blocked or passing only after three checks in a row.
func TestBlockedRouter(t *testing.T) {
	var s Status
	no, yes := proto.Bool(false), proto.Bool(true)
	for i, passes := range []*bool{nil, no, no, yes, no, no, nil, no, no, no, yes, yes, yes, no} {
		s.takeDetails(&pluginv1.HealthResponse{PassesClients: passes}, time.Unix(1, 0).Add(time.Duration(i)*healthInterval))
		if s.Blocked != (i == 9) || s.Passing != (i == 12) {
			t.Errorf("after check %d, blocked is %t and passing is %t", i, s.Blocked, s.Passing)
		}
	}
}

func TestVoters(t *testing.T) {
	var s Status
	s.takeDetails(&pluginv1.HealthResponse{Voters: []*pluginv1.DCSVoter{
		{Name: "a", Answers: proto.Bool(true)}, {Name: "b", Answers: proto.Bool(false)}, {Hosts: []string{"c"}},
	}}, time.Now())
	want := []dcsdata.Voter{{Name: "a", Answers: true}, {Name: "b", Silent: true}, {Hosts: []string{"c"}}}
	if !reflect.DeepEqual(s.Voters, want) {
		t.Errorf("got %+v", s.Voters)
	}
}
