// SPDX-License-Identifier: Apache-2.0

// Package timetext reads times and durations in the spellings of Go, ISO 8601 and PostgreSQL.
package timetext

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

// dateAndTime matches a date, a time of day, and perhaps a time zone. Other names of zones than UTC
// and GMT are ambiguous: IST is in India, Ireland and Israel.
var dateAndTime = regexp.MustCompile(
	`^(\d{4}-\d\d-\d\d)[T ](\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?) ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?$`)

// ParseTime reads a time such as "2026-03-01T02:00+01:00" or "2026-03-01 02:00:00+01". A time
// without a zone is a time in local. If local is nil, the zone is required.
func ParseTime(text string, local *time.Location) (at time.Time, ok bool) {
	m := dateAndTime.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil || m[3] == "" && local == nil {
		return time.Time{}, false
	}
	date, clock, zone := m[1], m[2], strings.ReplaceAll(m[3], ":", "")
	if strings.Count(clock, ":") == 1 {
		clock += ":00"
	}
	var err error
	switch zone {
	case "":
		at, err = time.ParseInLocation(time.DateTime, date+" "+clock, local)
	case "Z", "UTC", "GMT":
		at, err = time.Parse(time.DateTime, date+" "+clock)
	default:
		at, err = time.Parse(time.DateTime+"-0700", date+" "+clock+(zone + "00")[:5])
	}
	return at, err == nil
}

// ParseTimeOrClock also reads a time of day without a date, such as "02:00" or "02:00 UTC". This is
// the next such time after now. A time without a zone is in the zone of now.
func ParseTimeOrClock(text string, now time.Time) (at time.Time, ok bool) {
	if at, ok := ParseTime(text, now.Location()); ok {
		return at, true
	}
	// In the zone of the text, today may be up to two days before or after the local date.
	for days := -2; days <= 3; days++ {
		date := now.AddDate(0, 0, days).Format(time.DateOnly)
		if at, ok := ParseTime(date+" "+strings.TrimSpace(text), now.Location()); ok && at.After(now) {
			return at, true
		}
	}
	return time.Time{}, false
}

var (
	// quantity matches one number with its unit at the beginning of a text.
	quantity = regexp.MustCompile(`^(\d+(?:\.\d+)?) *([a-z]+) *`)
	// clockSpan matches a duration as PostgreSQL prints it, such as 01:30:00.
	clockSpan = regexp.MustCompile(`(^| )(\d+):([0-5]\d):([0-5]\d(?:\.\d+)?)$`)
)

// ParseDuration reads a duration such as "1m30s", "5min", "1 day 2 hours" or "01:30:00". A day has
// 24 hours.
func ParseDuration(text string) (time.Duration, error) {
	rest := strings.TrimSpace(text)
	if d, err := time.ParseDuration(rest); err == nil {
		return d, nil
	}
	wrong := fmt.Errorf("%q is no duration, such as 30s, 5min or 1d", text)
	rest = clockSpan.ReplaceAllString(rest, "$1${2}h${3}m${4}s")
	if rest == "" {
		return 0, wrong
	}
	var sum time.Duration
	for rest != "" {
		m := quantity.FindStringSubmatch(rest)
		if m == nil {
			return 0, wrong
		}
		unit, times := goUnit(m[2])
		part, err := time.ParseDuration(m[1] + unit)
		if err != nil || part > (math.MaxInt64-sum)/times {
			return 0, wrong
		}
		sum, rest = sum+part*times, rest[len(m[0]):]
	}
	return sum, nil
}

// goUnit returns a unit of time.ParseDuration, and how many of it the given unit has.
func goUnit(unit string) (string, time.Duration) {
	switch unit {
	case "usec", "microsecond", "microseconds":
		return "us", 1
	case "msec", "millisecond", "milliseconds":
		return "ms", 1
	case "sec", "secs", "second", "seconds":
		return "s", 1
	case "min", "mins", "minute", "minutes":
		return "m", 1
	case "hr", "hrs", "hour", "hours":
		return "h", 1
	case "d", "day", "days":
		return "h", 24
	case "w", "week", "weeks":
		return "h", 7 * 24
	}
	return unit, 1
}
