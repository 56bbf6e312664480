// SPDX-License-Identifier: Apache-2.0

package config

import (
	"maps"
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// Policy returns the configuration as the core needs it. The daemon must set Self.Instance,
// Self.Token and Self.Version.
func (c *Config) Policy() core.Policy {
	return core.Policy{
		Self: core.Self{
			Name:       c.Cluster.Member,
			API:        c.API.Connect,
			Host:       c.Server.Host,
			Port:       c.Server.Port,
			NoFailover: c.Tags.NoFailover,
			Priority:   c.Tags.FailoverPriority,
			Tags:       c.Tags.publishedTags(),
		},
		TTL:             cluster.Span(c.Timing.TTL),
		DriftPPM:        c.Timing.DriftPPM,
		Quorum:          c.Durability == DurabilityQuorum,
		Failsafe:        c.Failsafe,
		SyncStandbys:    c.Quorum.SyncStandbys,
		MinSync:         c.Quorum.MinSync,
		PreferOtherZone: c.Quorum.PreferOtherZone,
		SuspectAfter:    cluster.Span(c.Quorum.SuspectAfter),
		MaximumLag:      c.MaximumLagOnFailover,
		StopPatience:    cluster.Span(c.Timing.PrimaryStopTimeout),
		StartTimeout:    cluster.Span(c.Timing.PrimaryStartTimeout),
		Reclone:         c.Server.RemoveDataOnRewindFailure,
	}
}

// publishedTags returns the tags that other members can read. Tags with their default value are
// left out.
func (t Tags) publishedTags() map[string]string {
	out := maps.Clone(t.Custom)
	if out == nil {
		out = map[string]string{}
	}
	for name, on := range map[string]bool{"nofailover": t.NoFailover, "noloadbalance": t.NoLoadBalance, "clonefrom": t.CloneFrom, "nosync": t.NoSync} {
		if on {
			out[name] = "true"
		}
	}
	if t.FailoverPriority > 1 {
		out["failover_priority"] = strconv.Itoa(t.FailoverPriority)
	}
	return out
}
