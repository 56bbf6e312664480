// SPDX-License-Identifier: Apache-2.0

// Package deadman ends PostgreSQL when the supervisor no longer confirms that PostgreSQL may run.
//
// The parent process of PostgreSQL is pgvigil-launcher (package launcher). This small process keeps
// running when the supervisor or a plugin ends. While this member leads, the supervisor sets a
// deadline in the launcher and postpones it with every renewal. The deadline is an instant of
// CLOCK_BOOTTIME. If the supervisor does not postpone the deadline in time, PostgreSQL is killed,
// even if the launcher hangs. [Client] is the supervisor's side. Its method Fence works even if the
// launcher hangs or has ended.
//
// # The promise
//
// The deadline is the instant T:
//
//   - If the launcher works, it begins to end PostgreSQL at T − [SoftLead]: it sends SIGQUIT, and
//     then SIGKILL to all descendants. Normally all processes have ended before T.
//   - If the launcher is stopped or hangs, the kernel kills it at T with a POSIX timer. The death
//     of the launcher makes the kernel send SIGQUIT to the postmaster (PR_SET_PDEATHSIG). A stopped
//     postmaster also gets SIGCONT, because its process group has become orphaned. The postmaster
//     then ends its backends. All processes have ended at about T + 100 ms.
//
// # Files in the run directory
//
//	launcher.sock       stream socket, mode 0600, for the same user and root only
//	launcher.json       [launcherfiles.Record]: the running processes; written before PostgreSQL is forked, and again after
//	launcher.exit.json  [Exit]: how PostgreSQL ended; written when no descendant is left, removed by the next launcher
//	launcher.lock       locked while a launcher runs; never removed
//	launcher.start      what a launcher started by systemd must run; the launcher first removes this file
//
// # Line protocol
//
// A command is one line, and its answer is one line of JSON ([Reply]). A connection may carry any
// number of commands. A command may contain the instant at which it was issued. The launcher
// refuses an arm or disarm that was issued before the last one that it applied. So a command that
// waited in the socket of a stopped launcher cannot undo a later command.
//
//	arm <at_ns> [issued_ns]   set the deadline; an instant in the past ends PostgreSQL at once
//	disarm [issued_ns]        remove the deadline
//	status                    return [Status]
//	kill [grace_ms]           send SIGQUIT to the postmaster, and SIGKILL to all processes after grace (default 200)
//	wait                      wait until no process is left
//
// The launcher answers kill and wait when no process is left. The answer contains the [Exit].
// Before the launcher answers, it writes launcher.exit.json and removes the socket.
package deadman
