// SPDX-License-Identifier: Apache-2.0

package api

import (
	"fmt"
	"math"
	"net/url"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// standbyFilter is what a query demands of a standby in addition to its role.
type standbyFilter struct {
	// maxLag is the number of bytes that a standby may be behind, if hasMaxLag is true. With
	// measureReceived the WAL that the standby has received counts, otherwise the WAL that it has
	// replayed.
	maxLag          uint64
	hasMaxLag       bool
	measureReceived bool
	// state is the replication state that the standby must have. Empty means any state.
	state string
	tags  map[string]string
}

// parseFilter reads lag, replication_state and tag_<name>. It ignores other names, because a proxy
// may add them.
func parseFilter(query string) (standbyFilter, error) {
	var f standbyFilter
	if query == "" {
		return f, nil
	}
	values, err := url.ParseQuery(query)
	if err != nil {
		return f, fmt.Errorf("query: %w", err)
	}
	if values.Has("lag") {
		if f.maxLag, err = ParseSize(values.Get("lag")); err != nil {
			return f, fmt.Errorf("lag: %w", err)
		}
		f.hasMaxLag = true
	}
	f.state, f.tags = values.Get("replication_state"), map[string]string{}
	for name := range values {
		if tag, ok := strings.CutPrefix(name, "tag_"); ok {
			f.tags[tag] = values.Get(name)
		}
	}
	return f, nil
}

// parseReadiness reads lag and mode. Without lag in the query, limit applies.
func parseReadiness(query string, limit uint64) (standbyFilter, error) {
	f, err := parseFilter(query)
	if err != nil {
		return f, err
	}
	if !f.hasMaxLag {
		f.maxLag, f.hasMaxLag = limit, true
	}
	values, err := url.ParseQuery(query)
	if err != nil {
		return f, fmt.Errorf("query: %w", err)
	}
	switch mode := values.Get("mode"); mode {
	case "", "apply":
	case "write":
		f.measureReceived = true
	default:
		return f, fmt.Errorf("mode: %q is not one of apply, write", truncateText(mode))
	}
	return f, nil
}

func (f *standbyFilter) matchesView(v *view) bool {
	return f.isWithinLag(v) && (f.state == "" || f.state == v.replicationState()) && f.hasTags(v.self.Tags)
}

func (f *standbyFilter) isWithinLag(v *view) bool {
	if !f.hasMaxLag {
		return true
	}
	at := cluster.LSN(0)
	if v.Postgres != nil {
		at = v.Postgres.Replayed
		if f.measureReceived {
			at = max(v.Postgres.Received, v.Postgres.LSN, v.Postgres.Replayed)
		}
	}
	return v.BytesBehind(at) <= f.maxLag
}

// hasTags reports whether the member has all tags that the query demands. Upper and lower case do
// not matter, as in Patroni's comparison of booleans.
func (f *standbyFilter) hasTags(tags map[string]string) bool {
	for name, want := range f.tags {
		if have, ok := tags[name]; !ok || !strings.EqualFold(have, want) {
			return false
		}
	}
	return true
}

// ParseSize reads a size such as "1024", "16kB", "1MB", "2 GB" or "1TB". The units are powers of
// 1024.
func ParseSize(text string) (uint64, error) {
	trimmed := strings.TrimSpace(text)
	digits := len(trimmed) - len(strings.TrimLeft(trimmed, "0123456789"))
	n, err := strconv.ParseUint(trimmed[:digits], 10, 64)
	shift, known := sizeUnits()[strings.ToLower(strings.TrimSpace(trimmed[digits:]))]
	if err != nil || !known || n > math.MaxUint64>>shift {
		return 0, fmt.Errorf("%q is not a size such as 1048576, 16kB, 1MB or 1GB", truncateText(text))
	}
	return n << shift, nil
}

func sizeUnits() map[string]uint {
	return map[string]uint{"": 0, "b": 0, "kb": 10, "mb": 20, "gb": 30, "tb": 40}
}
