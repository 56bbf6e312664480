// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"time"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// blockedAfter is how long a router must pass no clients before it counts as blocked. When a virtual
// address moves, its new host has then reported this before the old one reports the loss.
const blockedAfter = 2*healthInterval - time.Second

// takeDetails records what an answer to Health says about the servers of a DCS, or about the
// clients of a router.
func (s *Status) takeDetails(answer *pluginv1.HealthResponse, now time.Time) {
	s.Servers, s.ServersAnswering = int(answer.GetServers()), int(answer.GetServersAnswering())
	s.Voters = nil
	for _, v := range answer.GetVoters() {
		s.Voters = append(s.Voters, dcsdata.Voter{
			Name: v.GetName(), Hosts: v.GetHosts(), Answers: v.GetAnswers(), Silent: v.Answers != nil && !v.GetAnswers(),
		})
	}
	switch {
	case answer == nil || answer.PassesClients == nil || answer.GetPassesClients():
		s.blockedSince = time.Time{}
	case s.blockedSince.IsZero():
		s.blockedSince = now
	}
	s.Blocked = !s.blockedSince.IsZero() && now.Sub(s.blockedSince) >= blockedAfter
	switch {
	case !answer.GetPassesClients():
		s.passingSince = time.Time{}
	case s.passingSince.IsZero():
		s.passingSince = now
	}
	s.Passing = !s.passingSince.IsZero() && now.Sub(s.passingSince) >= blockedAfter
}
