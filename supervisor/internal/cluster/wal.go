// SPDX-License-Identifier: Apache-2.0

package cluster

import "fmt"

// LSN is a position in the write-ahead log. 0 is "not known".
type LSN uint64

// String prints the usual form, such as "0/3000148".
func (l LSN) String() string { return fmt.Sprintf("%X/%X", uint32(l>>32), uint32(l)) }

// BytesPast returns how many bytes l is ahead of another position. It returns 0 if l is not ahead.
func (l LSN) BytesPast(other LSN) uint64 {
	if l <= other {
		return 0
	}
	return uint64(l - other)
}

// Timeline is a PostgreSQL timeline number. 0 is "not known".
type Timeline uint32

// Position is a place in the WAL of the cluster. Every epoch writes on its own timeline, and its
// number is greater than all before.
type Position struct {
	Timeline Timeline `json:"timeline"`
	LSN      LSN      `json:"lsn"`
}

// Before reports whether p is earlier than q.
func (p Position) Before(q Position) bool {
	return p.Timeline < q.Timeline || p.Timeline == q.Timeline && p.LSN < q.LSN
}

// Lacks reports whether WAL that ends at p lacks some of the WAL up to q. A standby reports a new
// timeline before it has a record of it, and its files do not show such a timeline.
func (p Position) Lacks(q Position) bool { return p.Before(q) && p.LSN < q.LSN }
