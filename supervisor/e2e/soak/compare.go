// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// row is a row of the ledger's table.
type row struct {
	Client int
	Seq    int64
}

type rowSet map[row]bool

// upToLastAck returns the writes of one client up to its last acknowledged one.
func upToLastAck(entries []ledger.Entry) []ledger.Entry {
	for len(entries) > 0 && entries[len(entries)-1].Outcome != ledger.Acknowledged {
		entries = entries[:len(entries)-1]
	}
	return entries
}

// compareRows returns an error that says how the rows of a server contradict the writes or the rows
// of the primary. A write with an unknown outcome may be there or not, but the same everywhere.
func compareRows(writes [][]ledger.Entry, server, primary rowSet) error {
	var lost, refused, extra, lacking []ledger.Entry
	for _, entries := range writes {
		for _, e := range entries {
			key := row{e.Client, e.Seq}
			switch {
			case !server[key] && e.Outcome == ledger.Acknowledged:
				lost = append(lost, e)
			case server[key] && e.Outcome == ledger.Failed:
				refused = append(refused, e)
			case server[key] && !primary[key]:
				extra = append(extra, e)
			case !server[key] && primary[key]:
				lacking = append(lacking, e)
			}
		}
	}
	var complaints []string
	complain := func(what string, entries []ledger.Entry) {
		if len(entries) > 0 {
			complaints = append(complaints,
				fmt.Sprintf("%s: %d (client/number at timeline:LSN: %v)", what, len(entries), entries[:min(3, len(entries))]))
		}
	}
	complain("acknowledged rows that are missing", lost)
	complain("rows whose insert failed", refused)
	complain("rows that the primary lacks", extra)
	complain("unacknowledged rows of the primary that are missing", lacking)
	if len(complaints) == 0 {
		return nil
	}
	return fmt.Errorf("%s", strings.Join(complaints, "; "))
}
