// SPDX-License-Identifier: Apache-2.0

// Package modelcheck searches everything that can happen to a small cluster with quorum durability,
// within bounds. The search is breadth-first and exhaustive. Every node runs the real core on
// models of the store and of PostgreSQL. Commits, answers, WAL and reports may be late or lost.
// Supervisors, PostgreSQL and hosts may crash. Clocks may show any time at any moment.
//
// # What is checked after every step
//
//   - I1: At most one node opens for writes in an epoch. Two nodes can never acknowledge new
//     commits at the same time.
//   - I2: A node that opens has every commit that was acknowledged in an earlier epoch.
//   - I3: As long as a process of the leader may release commits by a value of
//     synchronous_standby_names, this value covers the cohort in the store.
//   - I4: Each epoch is one greater than the last.
//   - I5: A member whose ballot counts receives no WAL and keeps the WAL that it voted with.
//   - I6: A commit that the leader of an older epoch acknowledges is in the WAL of every later
//     leader that has opened.
//   - I7: Each promotion uses its own timeline number.
//
// # What is modelled
//
// A world (world.go) contains the store, the commits whose senders no longer wait, a ledger of the
// acknowledged commits, and the nodes. Events (event.go) lead from one world to the next. In each
// step, a node calls core.Decide and executes the plan, until nothing changes (node_step.go). There
// is no time (time_abstraction.go).
//
// PostgreSQL may stop accepting connections, and may refuse new settings. In a paused cluster, an
// administrator may start the PostgreSQL of the leader.
//
// The operation engine is not trusted: in some searches, the intent of any node may change at any
// moment (intent.go).
//
// Some searches begin with a damaged disk: PostgreSQL replays less than its member voted with, or
// the files of a crashed primary have lost WAL (damaged_wal.go).
//
// A commit is acknowledged as soon as PostgreSQL may acknowledge it. This finds every violation
// that later acknowledgements would cause.
//
// # What is not modelled
//
// All nodes see member records and history as soon as they are written, because safety does not
// depend on them. A node may read the store late, but then always sees the newest state. Starting,
// following and stopping take no time. A standby streams from primaries only. Promises and the
// deadman are left out. They depend on time, and no acknowledgement depends on them.
//
// # A leader without the DCS
//
// With asynchronous durability, safety depends on promises, and so on time. outage.go has a search of
// its own for this, in which time passes in steps.
package modelcheck
