// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// wal is a write-ahead log with one byte for each record. A record is the beginning of a timeline
// by a node, or the commit of a client.
type wal string

// recordLen is how far a record moves the LSN.
const recordLen = 10

// openingRecord returns the record that begins a timeline.
func openingRecord(tl cluster.Timeline, by int) wal {
	return wal([]byte{0x80 | byte(tl)<<2 | byte(by)})
}

// commitRecord returns the record of a client's commit. The first commit has the number 0.
func commitRecord(n int) byte { return byte(n + 1) }

// end returns the LSN at the end of the log.
func (w wal) end() cluster.LSN { return cluster.LSN(len(w) * recordLen) }

// timeline returns the timeline of the last record.
func (w wal) timeline() cluster.Timeline {
	for i := len(w) - 1; i >= 0; i-- {
		if w[i]&0x80 != 0 {
			return cluster.Timeline(w[i] & 0x7f >> 2)
		}
	}
	return 0
}

// commits returns the set of commits in the log, with one bit for each commit.
func (w wal) commits() uint8 {
	var set uint8
	for i := range len(w) {
		if w[i]&0x80 == 0 {
			set |= 1 << (w[i] - 1)
		}
	}
	return set
}

// tail returns the records after the beginning of the last timeline.
func (w wal) tail() wal {
	i := len(w)
	for i > 0 && w[i-1]&0x80 == 0 {
		i--
	}
	return w[i:]
}

// hasPrefix reports whether the log begins with another log. If so, the owner of this log can send
// the rest.
func (w wal) hasPrefix(other wal) bool { return strings.HasPrefix(string(w), string(other)) }

// commonPrefix returns the records that two logs have in common.
func commonPrefix(a, b wal) wal {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// String returns a text such as "T1A w1 w2": A began timeline 1, and two commits followed.
func (w wal) String() string {
	var out []string
	for i := range len(w) {
		if w[i]&0x80 != 0 {
			out = append(out, "T"+string('0'+w[i]&0x7f>>2)+names[w[i]&3])
		} else {
			out = append(out, "w"+string('0'+w[i]))
		}
	}
	return strings.Join(out, " ")
}
