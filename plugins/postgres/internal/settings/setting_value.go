// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// equals reports whether a value from a configuration file is the value that the server uses.
func (r runningSetting) equals(text string) bool {
	if text == r.shown || text == r.value {
		return true
	}
	switch r.kind {
	case "integer", "real":
		now, err := strconv.ParseFloat(r.value, 64)
		then, ok := inUnit(text, r.unit)
		if r.kind == "integer" {
			then = math.Round(then)
		}
		return err == nil && ok && now == then
	case "bool", "enum":
		return canonicalWord(text) == canonicalWord(r.value)
	}
	text, now := strings.ReplaceAll(text, " ", ""), strings.ReplaceAll(r.value, " ", "")
	ignoresCase := slices.Contains([]string{"DateStyle", "TimeZone", "log_timezone"}, r.name)
	return text == now || ignoresCase && strings.EqualFold(text, now)
}

// canonicalWord returns the usual form of a word for which PostgreSQL has several forms.
func canonicalWord(word string) string {
	word = strings.ToLower(word)
	switch {
	case slices.Contains([]string{"true", "yes", "1"}, word):
		return "on"
	case slices.Contains([]string{"false", "no", "0"}, word):
		return "off"
	case slices.Contains([]string{"hot_standby", "archive"}, word): // old values of wal_level
		return "replica"
	}
	return word
}

// inUnit converts a number with or without a unit, such as "128MB", into a number in a unit of
// pg_settings, such as "8kB". It returns false if the text is no such number.
func inUnit(text, unit string) (float64, bool) {
	amount, own := splitUnit(text)
	value, err := strconv.ParseFloat(amount, 64)
	if err != nil || own == "" || unit == "" {
		return value, err == nil && own == ""
	}
	count, name := splitUnit(unit)
	each, err := strconv.ParseFloat(count, 64)
	if err != nil {
		each = 1
	}
	from, to := unitSize(own), unitSize(name)
	return value * from / (to * each), from != 0 && to != 0
}

func splitUnit(text string) (number, unit string) {
	text = strings.TrimSpace(text)
	end := strings.LastIndexAny(text, "0123456789.") + 1
	return text[:end], strings.TrimSpace(text[end:])
}

// unitSize returns a unit in bytes or in microseconds. It returns 0 if PostgreSQL does not know the
// unit.
func unitSize(unit string) float64 {
	const second = 1e6
	return map[string]float64{
		"B": 1, "kB": 1 << 10, "MB": 1 << 20, "GB": 1 << 30, "TB": 1 << 40,
		"us": 1, "ms": 1e3, "s": second, "min": 60 * second, "h": 3600 * second, "d": 86400 * second,
	}[unit]
}
