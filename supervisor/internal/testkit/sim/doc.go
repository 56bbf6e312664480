// SPDX-License-Identifier: Apache-2.0

// Package sim simulates whole clusters under faults. Every host runs the real core on models of
// everything else. The seed determines everything that happens: the package reads no clock, waits
// for nothing and starts nothing. So a schedule that failed fails again, and can be reduced to the
// faults that matter.
//
// Package pgmodel contains the model of PostgreSQL. In this package, every process of PostgreSQL
// acts at its own time: it reads new settings, sends WAL, or acknowledges commits. In the
// transcripts of package core, the same model does everything at once.
//
//	world.go host.go network.go                  true time, and hosts with their own clocks
//	supervisor.go heartbeats.go                  the loop around the core
//	store.go                                     the DCS
//	postgres.go postgres_reports.go deadman.go   the processes of PostgreSQL, its reports, its launcher
//	plugin_calls.go start_and_stop.go            calls of the plugin
//	promotion.go change_settings.go              more of these calls
//	data_directory.go                            calls that replace or change data
//	replication.go walreceiver.go                WAL streaming
//	client_commits.go sync_standby_names.go      commits that wait for standbys
//	stubborn.go closed.go lower.go               a PostgreSQL that is difficult to work with
//	defect.go                                    a member that cannot serve
//	disk_stall.go                                a disk that hangs
//	pause.go                                     a standby that ends in a paused cluster
//	fault_kind.go fault.go triggered_faults.go   the faults, and when they hit a host
//	disk_rollback.go lost_records.go             faults that lose data
//	operator_requests.go                         requests of operators
//	planned_work.go                              restarts of PostgreSQL, and operations that begin later
//	schedule.go quorum_schedule.go               which faults a seed draws
//	failsafe_schedule.go                         the same for leaders that go on without the DCS
//	*invariants.go acknowledged_commits.go       what must never happen
//	scenario.go search.go                        scenarios: played, reduced, printed, searched
//	mutant.go                                    deliberate mistakes that the judge must catch
//	testdata                                     schedules that once violated an invariant
package sim
