// SPDX-License-Identifier: Apache-2.0

package ledger

// Entries returns the writes so far, in one list for each client. The write with the number n is at
// index n - 1. The caller must not change the entries.
func (l *Ledger) Entries() [][]Entry { return l.snapshot() }
