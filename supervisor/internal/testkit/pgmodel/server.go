// SPDX-License-Identifier: Apache-2.0

// Package pgmodel is a model of PostgreSQL. It says what a start, a promotion, a rewind and a copy
// change, and what the plugin of PostgreSQL reports. The simulator and the transcripts of package
// core use all of the model. The model checker uses only the reports, because its own states must
// be small.
//
// The model contains no time and no chance. Its users decide when something happens, and which WAL
// reaches a standby.
package pgmodel

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Server is a PostgreSQL with its data directory. All of its WAL is flushed.
type Server struct {
	// Exists says that there is a data directory. The following fields describe the directory.
	Exists   bool
	SystemID uint64
	WAL      WAL
	// WasOpen says that the control file is that of a primary.
	WasOpen bool
	// Clean says that the last shutdown was clean.
	Clean bool
	// UnreadableFrom is the position after which PostgreSQL cannot replay the WAL, although it has
	// received and acknowledged more. It is 0 if the WAL is intact.
	UnreadableFrom cluster.LSN
	// FellShort says that a promotion replayed less than it claimed. ForkedShort says that this
	// promotion began a new timeline. Confirmed is the claim of a promotion that did not fall short.
	FellShort, ForkedShort bool
	Confirmed              cluster.LSN
	// HalfRewound says that a rewind was interrupted, so only a clone can repair the data.
	HalfRewound bool
	// EndKnown says that the plugin can read the end of the WAL on disk.
	EndKnown bool
	// Upstream is the member that primary_conninfo names. Restores says that restore_command is
	// set, so that the server also reads WAL from an archive.
	Upstream string
	Restores bool

	// PID is the process ID of the postmaster. A stopped server keeps the last one.
	PID     int
	Running bool
	Primary bool
	// Streamed says that the server has received WAL since its start.
	Streamed bool
	// Ready says that the server accepts connections. LoginsLocked says that a standby has replayed
	// a lock that keeps every login waiting.
	Ready, LoginsLocked bool
	Stopping            bool
	// Orphans says that backends have outlived their postmaster. Such backends of a primary can
	// still commit.
	Orphans bool
	// DiskHangs says that nothing can be written to the disk. Killed says that processes were
	// killed and wait for this disk. They execute nothing more, but they do not end before the disk
	// works.
	DiskHangs, Killed bool

	// SyncNames is synchronous_standby_names as new sessions see it. SyncProven says that the
	// plugin has proved that every process uses the configured value. SyncBarrier is a position in
	// the WAL that the plugin read after the proof.
	SyncNames   string
	SyncProven  bool
	SyncBarrier cluster.LSN

	// HasHigherSettings says that the server has a greater value of a setting such as
	// max_connections than the configuration asks for. StartedToLead says that the server was
	// started to be promoted next. Such a start lowers the setting.
	HasHigherSettings, StartedToLead bool
	// EndedByLowSettings says that a standby has ended because its primary has higher settings.
	EndedByLowSettings bool
}

// NewServer returns a server with a new database system, as initdb creates it. The serial number
// distinguishes its WAL from the WAL of other database systems.
func NewServer(pid int, systemID uint64, serial int) Server {
	return Server{
		Exists:   true,
		EndKnown: true,
		PID:      pid,
		SystemID: systemID,
		WAL:      WAL{[]Branch{{Timeline: 1, Serial: serial}}, 100},
	}
}

// CopyOf returns a server whose data directory is a copy of another server's.
func CopyOf(source *Server, pid int) Server {
	return Server{Exists: true, EndKnown: true, PID: pid, SystemID: source.SystemID, WAL: source.WAL}
}

// IsStartable reports whether the server is stopped and its data directory can be used to start or
// to rewind it.
func (s *Server) IsStartable() bool {
	return s.Exists && !s.HalfRewound && !s.Running && !s.Orphans && !s.Killed
}

// IsWritable reports whether any process of the server can still acknowledge a commit.
func (s *Server) IsWritable() bool { return (s.Running || s.Orphans) && s.Primary }

// AcceptsSessions reports whether the server accepts new sessions.
func (s *Server) AcceptsSessions() bool { return s.Running && s.Ready && !s.LoginsLocked }

// Start starts the server as a standby. An empty upstream means that the standby receives no WAL.
// The server is not yet ready.
func (s *Server) Start(upstream, syncNames string, toLead bool) {
	s.PID++
	s.Running, s.Primary, s.Ready, s.LoginsLocked, s.Stopping = true, false, false, false, false
	s.EndedByLowSettings, s.Clean, s.Streamed = false, false, false
	s.Restores, s.StartedToLead = false, toLead
	s.Follow(upstream)
	s.SyncNames, s.SyncProven, s.SyncBarrier = syncNames, false, 0
}

// BecomeReady lets a standby accept connections.
func (s *Server) BecomeReady() { s.Ready, s.WasOpen = true, false }

// StartByHand starts a stopped server as an administrator does with pg_ctl. A former primary is a
// primary again, on the same timeline. The server reads the settings in its files.
func (s *Server) StartByHand() {
	s.PID++
	s.Running, s.Ready, s.Primary = true, true, s.WasOpen
	s.LoginsLocked, s.EndedByLowSettings, s.Clean = false, false, false
	s.SyncProven, s.SyncBarrier = false, 0
}

// Promote makes a standby a primary. The number of its new timeline is greater than reserved. The
// serial number distinguishes timelines with the same number.
func (s *Server) Promote(reserved cluster.Timeline, serial int) {
	s.DropUnreadable()
	next := Branch{max(s.WAL.Timeline(), reserved) + 1, serial, s.WAL.End}
	s.WAL.Branches = append(slices.Clone(s.WAL.Branches), next)
	s.WAL.End += 10
	s.Primary, s.Ready, s.LoginsLocked, s.Upstream, s.Restores = true, true, false, "", false
	s.HasHigherSettings = s.HasHigherSettings && !s.StartedToLead
}

// Kill ends all processes of the server.
func (s *Server) Kill() {
	s.Killed = s.Killed || s.DiskHangs && (s.Running || s.Orphans)
	s.WasOpen = s.WasOpen || s.Primary
	s.Running, s.Ready, s.Primary, s.Orphans, s.Stopping, s.LoginsLocked = false, false, false, false, false, false
	s.SyncProven, s.SyncBarrier, s.EndKnown = false, 0, true
}

// SetDisk says whether the disk hangs. When the disk works again, the killed processes end.
func (s *Server) SetDisk(hangs bool) { s.DiskHangs, s.Killed = hangs, s.Killed && hangs }

// Rewind takes the data of a stopped server back to a checkpoint before the fork from the source's
// history. sinceCheckpoint is the WAL between the checkpoint and the fork. The server lacks the
// commits in it, even acknowledged ones, until it has received them again.
func (s *Server) Rewind(source WAL, sinceCheckpoint cluster.LSN) {
	if !source.Contains(s.WAL) {
		fork := source.ForkWith(s.WAL)
		s.WAL = source.UpTo(fork - min(fork-1, sinceCheckpoint))
	}
	s.WasOpen, s.FellShort, s.ForkedShort = false, false, false
	if s.UnreadableFrom >= s.WAL.End {
		s.UnreadableFrom = 0
	}
}
