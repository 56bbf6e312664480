// SPDX-License-Identifier: Apache-2.0

package cluster

import "fmt"

// Instant is a point in time on this host's CLOCK_BOOTTIME, in nanoseconds. It keeps its meaning
// when the supervisor restarts, but not when the host does, and it means nothing on another host. 0
// is "never".
type Instant int64

// Span is a length of time in nanoseconds.
type Span int64

// Units of Span.
const (
	Millisecond Span = 1_000_000
	Second           = 1000 * Millisecond
)

// Add returns the instant d later.
func (i Instant) Add(d Span) Instant { return i + Instant(d) }

// Sub returns how much later i is than j.
func (i Instant) Sub(j Instant) Span { return Span(i - j) }

// String prints seconds with three decimals, such as "3.250s".
func (d Span) String() string {
	sign := ""
	if d < 0 {
		sign, d = "-", -d
	}
	return fmt.Sprintf("%s%d.%03ds", sign, d/Second, d%Second/Millisecond)
}

// LongerByDrift returns d × (1 + ppm/10⁶). If this member waits that long on its own clock, at
// least d has passed on the clock of any other member.
func (d Span) LongerByDrift(ppm int64) Span { return d + Span(int64(d)/1_000_000*ppm) }

// ShorterByDrift returns d × (1 − ppm/10⁶). If this member stops after that time on its own clock,
// at most d has passed on the clock of any other member.
func (d Span) ShorterByDrift(ppm int64) Span { return d - Span(int64(d)/1_000_000*ppm) }

func (d Span) Seconds() float64 { return float64(d) / float64(Second) }
