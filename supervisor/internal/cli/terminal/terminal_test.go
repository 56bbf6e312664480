// SPDX-License-Identifier: Apache-2.0

package terminal

import (
	"testing"
	"time"
)

const interval = 250 * time.Millisecond

var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func TestWriteRate(t *testing.T) {
	var p Rate
	at, count := start, 0
	for _, writes := range []int{0, 100, 100, 50, 0, 1, 100} {
		at, count = at.Add(interval), count+writes
		p.Add(at, count)
	}
	if got := p.Bars(8); got != "  ██▄ ▁█" {
		t.Errorf("line: %q", got)
	}
	if got := p.PerSecond(); got != 151 {
		t.Errorf("rate: %v, want that of the last second", got)
	}
	if got := p.Bars(3); got != " ▁█" {
		t.Errorf("narrow line: %q", got)
	}
}

func TestRateForgets(t *testing.T) {
	var p Rate
	for i := range 2 * ratesKept {
		p.Add(start.Add(time.Duration(i)*interval), i)
	}
	if len(p.rates) != ratesKept {
		t.Errorf("%d rates kept", len(p.rates))
	}
}

func TestNoColor(t *testing.T) {
	for entry, want := range map[string]bool{"NO_COLOR=yes": true, "NO_COLOR=0": true, "NO_COLOR=": false, "COLOR=1": false} {
		if got := noColor([]string{entry}); got != want {
			t.Errorf("%s: %v", entry, got)
		}
	}
}
