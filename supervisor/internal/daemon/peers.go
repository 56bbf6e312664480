// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"os"

	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/peers"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// readSecrets reads the secrets that only the supervisors of the cluster know.
func (d *Daemon) readSecrets() ([][]byte, error) {
	secrets, diags := d.Config.ReadSecrets()
	if err := diags.WriteText(os.Stderr, false); err != nil {
		return nil, err
	}
	if diags.HasErrors() {
		return nil, ConfigRefused(diags)
	}
	return secrets, nil
}

// openPeers starts to listen for heartbeats of the other supervisors, at the address of the REST
// interface.
func (d *Daemon) openPeers(policy core.Policy, secrets [][]byte) (*peers.Peers, error) {
	p := peers.New(peers.Config{
		Cluster: d.Config.Cluster.Name, Namespace: d.Config.Cluster.Namespace,
		Name: d.Config.Cluster.Member, Secrets: secrets,
		Listen: d.Config.API.Listen, Interval: policy.HeartbeatInterval(),
		ProbeGrace: policy.ProbeGrace(), Clock: bootNow, Log: d.Log,
	})
	return p, p.Open()
}

// heartbeatCounts returns the heartbeat counters in the form that a snapshot needs.
func heartbeatCounts(p *peers.Peers) status.Heartbeats {
	c := p.Counts()
	out := status.Heartbeats{
		Authenticated: len(p.Secrets) > 0,
		Received:      c.Received,
		Sent:          c.Sent,
		Unsent:        c.Unsent,
		Dropped:       map[string]uint64{},
	}
	for _, f := range peers.Faults() {
		out.Dropped[f.String()] = c.Dropped[f]
	}
	return out
}
