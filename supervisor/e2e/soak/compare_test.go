// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// writesOf returns the writes of one client, with one letter for each outcome.
func writesOf(outcomes string) (entries []ledger.Entry) {
	for i, outcome := range []byte(outcomes) {
		entries = append(entries, ledger.Entry{Seq: int64(i + 1), Outcome: ledger.Outcome(outcome)})
	}
	return entries
}

func rowsOf(numbers ...int64) rowSet {
	rows := rowSet{}
	for _, seq := range numbers {
		rows[row{Seq: seq}] = true
	}
	return rows
}

func TestCompareRows(t *testing.T) {
	writes := [][]ledger.Entry{writesOf("aufa")}
	for name, c := range map[string]struct {
		server, primary rowSet
		want            string
	}{
		"unknown write nowhere":      {rowsOf(1, 4), rowsOf(1, 4), ""},
		"unknown write everywhere":   {rowsOf(1, 2, 4), rowsOf(1, 2, 4), ""},
		"lost on the server":         {rowsOf(4), rowsOf(1, 4), "acknowledged rows that are missing: 1"},
		"lost everywhere":            {rowsOf(), rowsOf(), "acknowledged rows that are missing: 2"},
		"failed write is there":      {rowsOf(1, 3, 4), rowsOf(1, 3, 4), "rows whose insert failed: 1"},
		"row of an abandoned leader": {rowsOf(1, 2, 4), rowsOf(1, 4), "rows that the primary lacks: 1"},
		"unknown write was skipped":  {rowsOf(1, 4), rowsOf(1, 2, 4), "unacknowledged rows of the primary that are missing: 1"},
	} {
		err := compareRows(writes, c.server, c.primary)
		if (err == nil) != (c.want == "") || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestWritesAfterTheLastAckAreNotJudged(t *testing.T) {
	for outcomes, want := range map[string]int{"": 0, "uf": 0, "auauu": 3, "ua": 2} {
		if got := len(upToLastAck(writesOf(outcomes))); got != want {
			t.Errorf("%q: %d writes are judged, want %d", outcomes, got, want)
		}
	}
}

// TestFindHoles follows a history that skips timeline 3, and in which timelines 4 and 5 begin in
// the same segment. Files of other timelines, partial files and unfinished uploads do not fill a
// hole.
func TestFindHoles(t *testing.T) {
	h, err := parseHistory(5, "2\t0/FFF00128\tno recovery target specified\n\n# comment\n4\t0/FFF00400\tnone\n")
	if err != nil {
		t.Fatal(err)
	}
	listing := `17-1
		17-1/0000000200000000/000000020000000000000FFE-1a.zst
		17-1/0000000200000000/000000020000000000000FFF-2b.zst
		17-1/0000000500000000/000000050000000000000FFF.partial-3c.zst
		17-1/0000000500000001/000000050000000100000000-4d.zst.pgbackrest.tmp
		17-1/0000000500000001/000000050000000100000001-5e.zst`
	want := []string{"000000050000000000000FFF", "000000050000000100000000"}
	if got := findHoles(listing, h, 0xFFE, 0x1001); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
