// SPDX-License-Identifier: Apache-2.0

package timetext

import (
	"testing"
	"time"
)

func TestTimes(t *testing.T) {
	now := time.Date(2027, 1, 4, 23, 30, 0, 0, time.FixedZone("", -5*3600)) // 04:30 UTC on 5 January
	for text, want := range map[string]string{
		"2027-01-05T02:00+01:00":        "2027-01-05 01:00:00",
		"2027-01-05T02:00+0100":         "2027-01-05 01:00:00",
		"2027-01-05 02:00:00+01":        "2027-01-05 01:00:00",
		"2027-01-05 02:00:07.123456+01": "2027-01-05 01:00:07",
		"2027-01-05 02:00:00 +05:30":    "2027-01-04 20:30:00",
		"2027-01-05T02:00:07,5+01:00":   "2027-01-05 01:00:07",
		"2027-01-05 02:00 UTC":          "2027-01-05 02:00:00",
		"2027-01-05T02:00:00Z":          "2027-01-05 02:00:00",
		" 2027-01-05 2:00 ":             "2027-01-05 07:00:00",
		"23:45":                         "2027-01-05 04:45:00",
		"23:30":                         "2027-01-06 04:30:00",
		"02:00:30":                      "2027-01-05 07:00:30",
		"02:00 UTC":                     "2027-01-06 02:00:00",
		"05:00 UTC":                     "2027-01-05 05:00:00",
		"19:00+14":                      "2027-01-05 05:00:00",
	} {
		if at, ok := ParseTimeOrClock(text, now); !ok || at.UTC().Format(time.DateTime) != want {
			t.Errorf("%q: %s, %t; want %s", text, at.UTC(), ok, want)
		}
	}
	for _, text := range []string{"", " ", "2am", "25:00", "2027-01-05", "2027-02-30 02:00", "2027-01-05 02:00 IST", "05.01.2027 02:00"} {
		if at, ok := ParseTimeOrClock(text, now); ok {
			t.Errorf("%q is read as %s", text, at)
		}
	}
	if at, ok := ParseTime("2027-01-05 02:00", nil); ok {
		t.Errorf("a time without a zone is read as %s", at)
	}
}

func TestDurations(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1m30s": 90 * time.Second, "-5s": -5 * time.Second, "0": 0, "1min": time.Minute, " 10 s ": 10 * time.Second,
		"400 ms": 400 * time.Millisecond, "1.5d": 36 * time.Hour, "1 hour 30 minutes": 90 * time.Minute,
		"01:30:00": 90 * time.Minute, "1 day 02:00:05": 26*time.Hour + 5*time.Second, "2 weeks": 14 * 24 * time.Hour,
	} {
		if got, err := ParseDuration(text); got != want || err != nil {
			t.Errorf("%q: %s, %v; want %s", text, got, err, want)
		}
	}
	// "1M" could be a month, and "01:30" could be 90 seconds.
	for _, text := range []string{"", "30", "soon", "1M", "1 month", "01:30", "1h 30", "-1 day", "200000d", "100000d 100000d"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q is read as %s", text, got)
		}
	}
}
