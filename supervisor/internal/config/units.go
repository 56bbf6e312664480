// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/timetext"
)

// sizeUnits are the units of PostgreSQL, which are powers of 1024.
var sizeUnits = []struct {
	name  string
	bytes int64
}{{"B", 1}, {"kB", 1 << 10}, {"MB", 1 << 20}, {"GB", 1 << 30}, {"TB", 1 << 40}}

var quantityPattern = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?)\s*([A-Za-zµ]*)$`)

// parseSize reads "16MB" or "1024". If the text is not a size, complaint says so in sentences.
func parseSize(text string) (n int64, complaint string) {
	m := quantityPattern.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return 0, "Write a number that is not negative, and then one of the units B, kB, MB, GB and TB (powers of 1024)."
	}
	if m[2] == "" {
		return toBytes(m[1], 1)
	}
	for _, u := range sizeUnits {
		if u.name == m[2] {
			return toBytes(m[1], u.bytes)
		}
	}
	return 0, joinSentences("The units are B, kB, MB, GB and TB (powers of 1024).", sizeHint(m[1], m[2]))
}

// sizeHint suggests the right unit for texts such as "16mb", "16M" and "16MiB".
func sizeHint(number, unit string) string {
	letter := strings.ToLower(unit)[:1]
	for _, u := range sizeUnits {
		if strings.ToLower(u.name)[:1] == letter && len(unit) <= 3 {
			return fmt.Sprintf("Did you mean %q?", number+u.name)
		}
	}
	return ""
}

func toBytes(number string, unit int64) (n int64, complaint string) {
	exact, ok := new(big.Rat).SetString(number)
	if !ok {
		return 0, "This is not a number."
	}
	exact.Mul(exact, new(big.Rat).SetInt64(unit))
	whole := new(big.Int).Quo(exact.Num(), exact.Denom())
	if !whole.IsInt64() {
		return 0, "This size is too large."
	}
	return whole.Int64(), ""
}

// FormatSize writes a number of bytes with the largest unit that needs no fraction, such as "16MB".
func FormatSize(n int64) string {
	if n == 0 {
		return "0"
	}
	for i := len(sizeUnits) - 1; i > 0; i-- {
		if u := sizeUnits[i]; n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10) + "B"
}

// parseDuration reads "10s", "1m30s" or "5min". If the text is not a duration, complaint says so in
// sentences.
func parseDuration(text string) (d time.Duration, complaint string) {
	d, err := timetext.ParseDuration(text)
	if err == nil {
		return d, ""
	}
	return 0, joinSentences("Write a number before each unit. The units are us, ms, s, min, h and d.",
		durationHint(text))
}

// durationHint suggests the right form for texts such as "30" and "1 Hour".
func durationHint(text string) string {
	for _, right := range []string{strings.ToLower(text), strings.TrimSpace(text) + "s"} {
		if _, err := timetext.ParseDuration(right); err == nil {
			return fmt.Sprintf("Did you mean %q?", right)
		}
	}
	return ""
}
