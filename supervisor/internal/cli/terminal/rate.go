// SPDX-License-Identifier: Apache-2.0

package terminal

import (
	"strings"
	"time"
)

// Rate contains how fast a number grew lately, such as the number of acknowledged writes.
type Rate struct {
	at    time.Time
	count int
	rates []float64
}

// ratesKept is the number of rates that are remembered. It is more than a line is wide.
const ratesKept = 240

// averagedRates is the number of rates for the average.
const averagedRates = 4

// Add takes the number at the given time.
func (p *Rate) Add(at time.Time, count int) {
	if passed := at.Sub(p.at); !p.at.IsZero() && passed > 0 {
		p.rates = append(p.rates, float64(count-p.count)/passed.Seconds())
		p.rates = p.rates[max(0, len(p.rates)-ratesKept):]
	}
	p.at, p.count = at, count
}

// PerSecond returns the average of the last times.
func (p *Rate) PerSecond() float64 {
	last := p.rates[max(0, len(p.rates)-averagedRates):]
	if len(last) == 0 {
		return 0
	}
	sum := 0.0
	for _, r := range last {
		sum += r
	}
	return sum / float64(len(last))
}

var bars = []rune(" ▁▂▃▄▅▆▇█")

// Bars draws the last rates, as many as there is room for, with the newest at the right. A blank
// means that the number did not grow.
func (p *Rate) Bars(width int) string {
	last := p.rates[max(0, len(p.rates)-width):]
	top := 1.0
	for _, r := range last {
		top = max(top, r)
	}
	var text strings.Builder
	text.WriteString(strings.Repeat(" ", width-len(last)))
	for _, r := range last {
		text.WriteRune(bars[barHeight(r, top)])
	}
	return text.String()
}

// barHeight returns the height of a bar, from 0 to 8. It is 0 only if the number did not grow.
func barHeight(rate, top float64) int {
	if rate <= 0 {
		return 0
	}
	return min(8, 1+int(rate/top*7.5))
}
