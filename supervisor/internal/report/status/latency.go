// SPDX-License-Identifier: Apache-2.0

package status

import (
	"math"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// The buckets of a Latency. The first bucket ends at firstBucketEnd. Each other bucket ends at 2^¼
// times the end of the bucket before. The last one ends at about 3.3 s.
const (
	latencyBuckets = 64
	firstBucketEnd = 50_000 // in nanoseconds
	// maxRememberedCalls is the number of calls after which the counts of all buckets are halved.
	// So newer calls count more than older calls.
	maxRememberedCalls = 4096
)

// Latency counts calls by their duration. Its quantiles are exact to about a fifth. The zero
// Latency has no calls.
type Latency struct {
	n      int
	counts [latencyBuckets]int
}

// Add counts a call.
func (l *Latency) Add(took cluster.Span) {
	if l.n >= maxRememberedCalls {
		l.n = 0
		for i := range l.counts {
			l.counts[i] /= 2
			l.n += l.counts[i]
		}
	}
	i := 0
	if took > firstBucketEnd {
		i = min(int(math.Ceil(4*math.Log2(float64(took)/firstBucketEnd))), latencyBuckets-1)
	}
	l.counts[i]++
	l.n++
}

// Count returns how many calls are counted.
func (l *Latency) Count() int { return l.n }

// Quantile returns a duration that a share q of the calls did not exceed. It returns 0 if there are
// no calls.
func (l *Latency) Quantile(q float64) cluster.Span {
	rank := int(math.Ceil(q * float64(l.n)))
	for i, n := range l.counts {
		if rank -= n; n > 0 && rank <= 0 {
			return cluster.Span(firstBucketEnd * math.Exp2(float64(i)/4))
		}
	}
	return 0
}
