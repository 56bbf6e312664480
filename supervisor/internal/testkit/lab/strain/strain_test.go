// SPDX-License-Identifier: Apache-2.0

package strain

import (
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

func TestALimitIsStretchedByWhatWasMeasuredSinceTheMark(t *testing.T) {
	g := &Gauge{}
	mark := boottime.Instant(1000)
	g.addMeasurement(measurement{mark - 1, time.Hour}) // measured before the mark, so it does not count
	for i, took := range []time.Duration{2 * quietDuration, 4 * quietDuration} {
		g.addMeasurement(measurement{mark + boottime.Instant(i), took})
	}
	if got := g.StretchLimit(time.Second, mark); got != 3*time.Second {
		t.Errorf("allowed %s, not 3 s", got)
	}
}

// Ensure the slowest two seconds decide about a limit, also in a long test, and that the timeout of
// a client follows the average.
func TestTheSlowestMomentDecides(t *testing.T) {
	g := &Gauge{}
	for i := range 10 * slowestCount {
		took := quietDuration
		if i/slowestCount == 3 {
			took *= 5
		}
		g.addMeasurement(measurement{boottime.Instant(i + 1), took})
	}
	if got := g.StretchLimit(time.Second, 1); got != 5*time.Second {
		t.Errorf("allowed %s, not 5 s", got)
	}
	if got := g.StretchTimeout(time.Second); got != 1400*time.Millisecond {
		t.Errorf("the timeout is %s, not 1.4 s", got)
	}
}

func TestAQuietMachineStretchesNothing(t *testing.T) {
	g := &Gauge{}
	g.addMeasurement(measurement{1, quietDuration / 4})
	for _, mark := range []boottime.Instant{0, 10} {
		if got := g.StretchLimit(time.Second, mark); got != time.Second {
			t.Errorf("allowed %s since %d, not 1 s", got, mark)
		}
	}
}

func TestTheGaugeMeasures(t *testing.T) {
	g := Start(t.Context())
	for end := time.Now().Add(30 * time.Second); ; {
		g.mu.Lock()
		n := len(g.measurements)
		g.mu.Unlock()
		if n >= 2 {
			return
		}
		if time.Now().After(end) {
			t.Fatal("nothing was measured")
		}
		<-time.After(measureInterval / 10)
	}
}
