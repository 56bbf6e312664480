// SPDX-License-Identifier: Apache-2.0

package api

import (
	"net/http"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// patroniCluster is the document of the cluster's members in Patroni's format.
type patroniCluster struct {
	Members []patroniMember `json:"members"`
	Scope   string          `json:"scope"`
	Pause   bool            `json:"pause,omitempty"`
	// Quorum does not exist in Patroni's document.
	Quorum *Quorum `json:"quorum,omitempty"`
}

// patroniMember is one member in this document. A lag is a number of bytes, or "unknown". A leader
// has no lag.
type patroniMember struct {
	Name           string            `json:"name"`
	Role           string            `json:"role"`
	State          string            `json:"state"`
	APIURL         string            `json:"api_url"`
	Host           string            `json:"host"`
	Port           uint16            `json:"port"`
	Timeline       cluster.Timeline  `json:"timeline,omitempty"`
	PendingRestart bool              `json:"pending_restart,omitempty"`
	Tags           map[string]string `json:"tags,omitempty"`
	ReceiveLSN     string            `json:"receive_lsn,omitempty"`
	ReceiveLag     any               `json:"receive_lag,omitempty"`
	ReplayLSN      string            `json:"replay_lsn,omitempty"`
	ReplayLag      any               `json:"replay_lag,omitempty"`
	LSN            string            `json:"lsn,omitempty"`
	Lag            any               `json:"lag,omitempty"`
}

func (s *Server) serveCluster(w http.ResponseWriter, _ *http.Request) {
	s.writePrepared(w, func(v *view) []byte { return v.clusterJSON() })
}

func (v *view) patroniClusterDocument() patroniCluster {
	doc := patroniCluster{Members: []patroniMember{}, Scope: v.Cluster, Pause: v.isPaused()}
	if v.View == nil {
		return doc
	}
	doc.Quorum = v.describeQuorum()
	for _, m := range v.View.Members {
		doc.Members = append(doc.Members, v.patroniMember(m.Value))
	}
	return doc
}

func (v *view) patroniMember(m cluster.Member) patroniMember {
	out := patroniMember{
		Name: m.Name, Role: "replica", State: v.memberState(m), APIURL: v.apiURL(m) + "/patroni",
		Host: m.Host, Port: m.Port,
		Timeline: m.Timeline, PendingRestart: len(m.PendingRestart) > 0, Tags: m.Tags,
	}
	switch c := v.Cohort(); {
	case m.Name == v.leaderName():
		out.Role = "leader"
		return out
	case v.isSyncStandby(m.Name) && c.K == len(c.Members)-1:
		out.Role = "sync_standby"
	case v.isSyncStandby(m.Name):
		out.Role = "quorum_standby"
	}
	if m.Role != cluster.RoleStandby || m.Status != cluster.StatusRunning || v.isStale(m.Name) {
		out.Lag = "unknown"
		return out
	}
	out.ReceiveLSN, out.ReplayLSN, out.LSN = m.LSN.String(), m.Replayed.String(), m.LSN.String()
	out.ReceiveLag, out.ReplayLag = v.BytesBehind(m.LSN), v.BytesBehind(m.Replayed)
	out.Lag = out.ReplayLag
	return out
}

// apiURL returns the base URL of a member's REST interface, such as "http://10.0.0.1:8008".
func (v *view) apiURL(m cluster.Member) string { return v.scheme + "://" + m.API }

// memberState returns the state that the member itself reported. It returns "unknown" if the
// member's supervisor seems to be dead.
func (v *view) memberState(m cluster.Member) string {
	state := patroniState(m.Status, m.Job)
	switch {
	case v.isStale(m.Name):
		return "unknown"
	case state == string(cluster.StatusRunning) && m.Role == cluster.RoleStandby && m.Streaming:
		return "streaming"
	case state == string(cluster.StatusRunning) && m.Stalled:
		return "stalled"
	}
	return state
}

// patroniHistory returns the history in Patroni's format. Each row contains the timeline that
// ended, its last position, the reason, the time, and the new leader.
func (v *view) patroniHistory() [][5]any {
	rows := [][5]any{}
	if v.View == nil {
		return rows
	}
	before := cluster.Timeline(0)
	for _, h := range v.View.History {
		if before != 0 {
			rows = append(
				rows,
				[5]any{before, h.Value.SwitchLSN, h.Value.Reason, formatWallClock(h.Value.At), h.Value.Leader},
			)
		}
		before = h.Value.Timeline
	}
	return rows
}

// formatWallClock formats a time in Unix nanoseconds for people.
func formatWallClock(unixNano int64) string {
	if unixNano == 0 {
		return ""
	}
	return time.Unix(0, unixNano).UTC().Format(time.RFC3339Nano)
}

// patroniConfig contains the settings that can be read at run time. Some of them can also be
// changed.
type patroniConfig struct {
	Pause      bool               `json:"pause"`
	TTL        float64            `json:"ttl"`
	MaximumLag uint64             `json:"maximum_lag_on_failover"`
	PostgreSQL *patroniPostgreSQL `json:"postgresql,omitempty"`
}

// patroniPostgreSQL contains the PostgreSQL parameters for the whole cluster.
type patroniPostgreSQL struct {
	Parameters map[string]string `json:"parameters"`
}

func (s *Server) describeConfiguration(v *view) patroniConfig {
	c := patroniConfig{Pause: v.isPaused(), TTL: toSeconds(v.TTL), MaximumLag: v.MaximumLag}
	if v.View == nil {
		return c
	}
	if parameters := v.View.Settings.Value.InForce().Parameters; len(parameters) > 0 {
		c.PostgreSQL = &patroniPostgreSQL{parameters}
	}
	return c
}

func toSeconds(d cluster.Span) float64 { return float64(d/cluster.Millisecond) / 1000 }
