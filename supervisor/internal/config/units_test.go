// SPDX-License-Identifier: Apache-2.0

package config

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestSizes(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "1024": 1024, "1B": 1, "1kB": 1 << 10, "16MB": 16 << 20, "16 MB": 16 << 20,
		"1.5GB": 3 << 29, "2TB": 2 << 40,
	} {
		if got, complaint := parseSize(text); got != want || complaint != "" {
			t.Errorf("%q = %d, want %d (%s)", text, got, want, complaint)
		}
	}
	for _, text := range []string{"", "MB", "-1", "1KB", "1mb", "1MiB", "1 2", "99999999TB", "1e3"} {
		if got, complaint := parseSize(text); complaint == "" {
			t.Errorf("%q = %d", text, got)
		}
	}
}

func TestSizesReadBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Int64Range(0, 1<<50).Draw(t, "n")
		if got, complaint := parseSize(FormatSize(n)); got != n || complaint != "" {
			t.Fatalf("%d is written %s and read %d", n, FormatSize(n), got)
		}
	})
}

// Ensure each suggested duration is valid.
func TestDurationHints(t *testing.T) {
	for text, want := range map[string]time.Duration{"30": 30 * time.Second, "10 s": 10 * time.Second, "5min": 5 * time.Minute, "2 days": 48 * time.Hour, "1 Hour": time.Hour} {
		hint := strings.TrimSuffix(strings.TrimPrefix(durationHint(text), `Did you mean "`), `"?`)
		if got, complaint := parseDuration(hint); got != want || complaint != "" {
			t.Errorf("for %q: %q, want %s", text, hint, want)
		}
	}
	if hint := durationHint("soon"); hint != "" {
		t.Errorf("for soon: %s", hint)
	}
}

func TestNearestName(t *testing.T) {
	known := []string{"ttl", "data_dir", "durability", "noloadbalance"}
	for given, want := range map[string]string{
		"tll": "ttl", "TTL": "ttl", "data-dir": "data_dir", "data_dri": "data_dir", "durablity": "durability",
		"no_load_balance": "noloadbalance", "bananas": "", "t": "", "": "", strings.Repeat("x", 100): "",
	} {
		if got := nearestName(given, known); got != want {
			t.Errorf("for %q: %q, want %q", given, got, want)
		}
	}
}

func TestEditDistance(t *testing.T) {
	for given, want := range map[string]int{
		"durability": 0, "durabilty": 1, "durrability": 1, "durabiliti": 1, "udrability": 1, "durabiliyt": 1,
		"udrabiliyt": 2, "udrabilty": 2, "": 10,
	} {
		if got := editDistance(given, "durability"); got != want {
			t.Errorf("for %q: %d, want %d", given, got, want)
		}
	}
}
