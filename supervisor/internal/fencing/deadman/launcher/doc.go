// SPDX-License-Identifier: Apache-2.0

// Package launcher is the parent of PostgreSQL. It forks the postmaster, dies at the armed instant,
// and leaves no descendant behind. The program pgvigil-launcher consists of this package and its
// flags. Package deadman describes what the launcher guarantees and its protocol.
//
// One goroutine forks the postmaster and then makes all decisions. It is locked to its thread for
// the life of the process, because PR_SET_PDEATHSIG acts when the thread that forked ends. Each
// other goroutine only waits for events of one kind, such as a child, a connection, a signal or a
// timer, and reports them.
package launcher
