// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"
	"strings"
)

// DifferingSettings names settings that should be the same on every host but differ from the
// leader's. With such settings the time that a failover takes, and whether it may lose commits,
// would change with each new leader. It returns "" when there are none.
func DifferingSettings(s State, o Observation, p Policy) string {
	return gatherFacts(s, o, p).differingSettings()
}

func (f *facts) differingSettings() string {
	if !f.view.Leader.Exists() || f.leader.Released || f.leader.Holder == f.p.Self.Name {
		return ""
	}
	var all []string
	if f.leader.TTL != f.p.TTL {
		all = append(all, fmt.Sprintf("ttl is %gs here and %gs at the leader", f.p.TTL.Seconds(), f.leader.TTL.Seconds()))
	}
	// A standby that streams does so from an open primary. Such a primary has already written its
	// cohort if it has quorum durability.
	if own, leaders := durabilityName(f.p.Quorum), durabilityName(hasQuorumDurability(f.o.View)); own != leaders &&
		f.streamsFromLeader() {
		all = append(all, fmt.Sprintf("durability is %q here and %q at the leader", own, leaders))
	}
	if len(all) == 0 {
		return ""
	}
	return "settings that must be the same on every host differ: " + strings.Join(all, "; ")
}

func durabilityName(quorum bool) string {
	if quorum {
		return "quorum"
	}
	return "async"
}
