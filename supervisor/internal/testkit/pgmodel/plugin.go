// SPDX-License-Identifier: Apache-2.0

package pgmodel

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// Plugin contains what the plugin remembers about PostgreSQL.
type Plugin struct {
	// Standalone is the last standby that the plugin started without an upstream. The plugin also
	// keeps this in a file.
	Standalone *StandaloneStart
	// AnsweredPID is the last postmaster that accepted a session of the plugin.
	AnsweredPID int
}

// Restarted returns what the next process of the plugin knows.
func (p Plugin) Restarted() Plugin {
	if p.Standalone == nil || p.Standalone.NamesChanged {
		return Plugin{}
	}
	return Plugin{Standalone: p.Standalone}
}

// StandaloneStart describes a standby that the plugin started without an upstream. The plugin knows
// where the WAL of such a standby ends, and which synchronous_standby_names each of its processes
// has.
type StandaloneStart struct {
	PID       int
	SyncNames string
	// NamesChanged says that the configured value has changed since.
	NamesChanged bool
}

// StandaloneStartOf returns what the plugin knows about a server that it started without an
// upstream. It returns nil if the plugin did not start the server in this way, or if the server is
// a primary by now.
func (p *Plugin) StandaloneStartOf(s *Server) *StandaloneStart {
	if p.Standalone == nil || p.Standalone.PID != s.PID || !s.Running || s.Primary {
		return nil
	}
	return p.Standalone
}

// Report returns what the plugin reports about a server. session says that the server accepts a
// session of the plugin. Senders, the receiver and the replay of WAL are left to the caller.
func (p *Plugin) Report(s *Server, session bool) *core.Postgres {
	r := &core.Postgres{
		Empty:        !s.Running && !s.Orphans && !s.Killed,
		SystemID:     s.SystemID,
		Timeline:     s.WAL.Timeline(),
		LSN:          s.WAL.End,
		Replayed:     s.WAL.End,
		Launched:     s.Running,
		Upstream:     s.Upstream,
		Restores:     s.Restores,
		Checkpointed: true,
		FellShort:    s.FellShort,
	}
	if s.Primary && !s.FellShort {
		r.Confirmed = s.Confirmed
	}
	switch {
	case !s.Exists:
		r.Status, r.Upstream, r.LSN, r.Replayed = cluster.StatusAbsent, "", 0, 0
	case s.HalfRewound:
		r.Status, r.Role, r.HalfRewound, r.LSN = cluster.StatusUnusable, cluster.RoleStandby, true, 0
	case !s.Running:
		r.Status, r.Role = cluster.StatusCrashed, cluster.RoleStandby
		if s.Clean {
			r.Status = cluster.StatusStopped
		}
		if s.WasOpen || s.Primary {
			r.Role = cluster.RolePrimary
		}
		r.SettingsTooLow = s.EndedByLowSettings && p.AnsweredPID == s.PID
		if !s.EndKnown || s.Orphans || s.Killed {
			r.LSN = 0
		}
	case s.Stopping:
		r.Status, r.PostmasterPID = cluster.StatusStopping, s.PID
	case session:
		p.AnsweredPID = s.PID
		r.Status, r.PostmasterPID, r.Role = cluster.StatusRunning, s.PID, cluster.RoleStandby
		if s.Primary {
			r.Role = cluster.RolePrimary
		}
		if s.Streamed {
			r.Received = s.WAL.End
		}
		r.SyncNames, r.SyncSettled, r.SyncBarrier = s.SyncNames, s.SyncProven, s.SyncBarrier
		r.Lowers = s.HasHigherSettings && !s.Primary && !s.StartedToLead
	default:
		p.reportClosed(s, r)
	}
	return r
}

// reportClosed completes the report about a server that runs and accepts no session of the plugin.
func (p *Plugin) reportClosed(s *Server, r *core.Postgres) {
	r.Status, r.PostmasterPID, r.Replayed = cluster.StatusStarting, s.PID, 0
	if s.Ready {
		r.Status = cluster.StatusRunning
	}
	standalone := p.StandaloneStartOf(s)
	switch {
	case standalone != nil:
		r.Status, r.Role, r.Closed = cluster.StatusStarting, cluster.RoleStandby, true
		r.SyncNames, r.SyncSettled = standalone.SyncNames, !standalone.NamesChanged
	case s.Primary && p.AnsweredPID == s.PID:
		r.Role, r.Closed = cluster.RolePrimary, true
	case s.Primary: // a new plugin process learns the role from the files
		r.Role, r.Closed, r.LSN = cluster.RolePrimary, true, 0
	default: // the files in its data directory say that it is a standby, and name its upstream
		r.Role, r.Closed, r.Restores, r.Timeline, r.LSN = cluster.RoleStandby, s.Ready, false, 0, 0
	}
}
