// SPDX-License-Identifier: Apache-2.0

// Package core decides what a member of the cluster does. Decide gets what the member remembers,
// what it observes, what is configured, and what operations want (Intent). It returns what to
// remember, what to do, and why. The package reads no clock, waits for nothing, logs nothing, and
// imports nothing that could.
//
// # What must always be true
//
// With asynchronous durability, at most one PostgreSQL of the cluster accepts writes at any time,
// and only while its member holds the leadership. Four rules guarantee that:
//
//   - The leader counts the end of its leadership from before it sent its last successful renewal
//     (newHold). Every other member waits for a full TTL after it first saw that renewal
//     (leaseExpiry). Both allow for clocks that run at slightly different speeds. The leader
//     applies a shorter TTL before it writes the shorter TTL into its record (observedTTL,
//     ttlToSay).
//   - A leader gives up its leadership only after PostgreSQL is proven not to be writable
//     (State.Writable and the rules that release).
//   - PostgreSQL becomes writable only by ActPromote. The core decides that only while the
//     leadership is in force and the deadman is armed. From then on PostgreSQL counts as writable
//     until its process is gone (observedWritable).
//   - A PostgreSQL that may be writable without a leadership is killed. These rules are the first
//     section of the table (fenceRules).
//
// A leader that cannot reach the DCS may count on a later end of its leadership, if all members that
// could take over promise to wait as long (failsafe.go).
//
// With quorum durability, at most one PostgreSQL of the cluster acknowledges commits at any time,
// and it has all commits that were acknowledged before. A replaced primary may still accept writes
// until it is fenced, but these writes wait forever. Four rules guarantee that:
//
//   - Every process of PostgreSQL that can acknowledge a commit waits for enough standbys of the
//     cohort (SyncSet.coversCohort). Changes happen step by step (nextCohort, nextSyncSet).
//   - A member votes only if it receives no WAL, lacks nothing and has promised nothing
//     (quorumRules). Until its ballot is withdrawn or the epoch is over, it neither follows a
//     leader nor gives a promise (anotherLeads, answerWithPromise).
//   - The transaction of a takeover compares everything that the takeover is based on: the epoch,
//     the cohort, and either enough ballots or the record of a leader that shut down cleanly
//     (takeoverCompares). PostgreSQL then confirms the position that won (electedWith).
//   - A synchronous standby never claims to have WAL that is not in the leader's history
//     (walEndsBeforeFork).
//
// # What the caller must guarantee
//
//   - Observations may be old, but they are true. A View is a state that the DCS really had. A
//     report about PostgreSQL was true at its instant At or later. An action that is reported as
//     ended has really ended, not later than the reported instant.
//   - State.Durable is stored before the plan is executed.
//   - The actions of a plan are started in order, and each action runs at most once at a time. Any
//     part of a plan may be lost. The next decision repeats what is still necessary.
//   - Decide is called after every event and at the instant that NextWakeup returns.
//
// # Where to look
//
//	observation.go state.go policy.go action.go                  the values
//	intent.go situation.go                                       what operations may want and ask
//	update_state.go update_cohort_state.go                       what an observation proves
//	claim.go                                                     whether another supervisor uses this name
//	decision_input.go condition.go negation.go                   the named conditions
//	rules_*.go                                                   the rules: first section, first rule
//	async_election.go                                            elections when the lease has expired
//	damaged_wal.go                                               WAL that a disk has lost
//	progress.go                                                  time limits that progress extends
//	fork.go                                                      WAL that the leader does not have
//	quorum_election.go cohort.go failure_detector.go heartbeat.go   quorum durability
//	switchover.go handover_record.go poolers.go                  handovers
//	departure.go                                                 members that leave
//	failsafe.go                                  a leader without the DCS
//	disk_stall.go                                a leader whose disk hangs
//	selftest.go defect.go defective_leader.go                    members that cannot serve
//	cluster_memory.go                                            when the DCS has lost the records
//	unreached.go                                                 members without health checks
//	leader_duties.go dcs_transactions.go                         regular work and transactions
//	decide.go next_wakeup.go change_filter.go                    the functions that the loop calls
package core
