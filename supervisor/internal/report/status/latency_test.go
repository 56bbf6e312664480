// SPDX-License-Identifier: Apache-2.0

package status

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure quantiles are exact to a fifth, and old outliers are forgotten.
func TestLatencyQuantiles(t *testing.T) {
	var l Latency
	if l.Count() != 0 || l.Quantile(0.5) != 0 {
		t.Error("something of nothing")
	}
	for i := range 1000 {
		l.Add(cluster.Span(i+1) * cluster.Millisecond)
	}
	for q, want := range map[float64]cluster.Span{0.5: 500, 0.9: 900, 0.99: 990, 1: 1000, 0.001: 1} {
		if got := l.Quantile(q); got < want*cluster.Millisecond || got > want*cluster.Millisecond*6/5 {
			t.Errorf("quantile %g: %s, want %d ms", q, got, want)
		}
	}
	for range 10 * maxRememberedCalls {
		l.Add(0)
	}
	if got := l.Quantile(1); got > cluster.Millisecond || l.Count() > maxRememberedCalls {
		t.Errorf("slowest of %d: %s", l.Count(), got)
	}
	l.Add(3600 * cluster.Second)
	if got := l.Quantile(1); got < 2*cluster.Second {
		t.Errorf("slowest: %s", got)
	}
}
