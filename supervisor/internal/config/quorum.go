// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"fmt"
	"time"
)

// quorumAttributes returns the attributes of the cluster block that have an effect only with
// durability = "quorum".
func quorumAttributes() []Attribute {
	return []Attribute{
		{Name: "synchronous_standbys", Type: Number, Default: "1", Minimum: bound(1), Maximum: bound(100),
			Description: "How many standbys a commit waits for. Any of the standbys count."},
		{Name: "min_sync", Type: Number, Default: "1", Minimum: bound(0),
			Description: "How many standbys a commit still waits for when standbys are missing. " +
				"With 0, the primary goes on without standbys."},
		{Name: "prefer_other_zone", Type: Bool, Default: "false",
			Description: "Whether commits wait only for standbys in another zone than the primary's, " +
				"while enough of them stream. The tag zone says where a member is."},
		{Name: "suspect_after", Type: Duration, Default: nanoseconds(800 * time.Millisecond),
			Minimum: bound(300 * time.Millisecond), Maximum: bound(10 * time.Second),
			Description: "How long the supervisor and the PostgreSQL of the primary may be silent " +
				"before another member takes over. While the kernel of that host answers, they have at least 800 ms."},
	}
}

func (d *decoder) checkQuorum(c *Config, b *decoded) {
	d.checkWholeNumber(b, "synchronous_standbys")
	d.checkWholeNumber(b, "min_sync")
	if c.Durability == DurabilityAsync {
		d.warnUnusedQuorumSettings(b)
		return
	}
	q := c.Quorum
	_, bothThere := b.value("min_sync")
	if q.MinSync > q.SyncStandbys && q.SyncStandbys > 0 && bothThere {
		d.diags.errorf(
			b.placeOf("min_sync"),
			"min_sync is greater than synchronous_standbys",
			"A commit waits for %d standbys (synchronous_standbys), so min_sync cannot be %d. It must be from 0 to %d.",
			q.SyncStandbys,
			q.MinSync,
			q.SyncStandbys,
		)
	}
	if b.isSet("suspect_after") && c.Timing.TTL > 0 && q.SuspectAfter > c.Timing.TTL {
		d.diags.errorf(
			b.placeOf("suspect_after"),
			"suspect_after is longer than ttl",
			"After ttl (%s) without a renewal, another member takes over anyway. So suspect_after "+
				"(%s) must not be longer than ttl.",
			c.Timing.TTL,
			q.SuspectAfter,
		)
	}
}

// warnUnusedQuorumSettings warns about attributes that have no effect without quorum durability.
func (d *decoder) warnUnusedQuorumSettings(b *decoded) {
	for _, a := range quorumAttributes() {
		if b.isSet(a.Name) {
			d.diags.warnf(
				b.placeOf(a.Name),
				fmt.Sprintf("%q has no effect", a.Name),
				`This setting needs durability = "quorum".`,
			)
		}
	}
}

// checkWholeNumber reports an error if a number has a fraction.
func (d *decoder) checkWholeNumber(b *decoded, name string) {
	v, _ := b.value(name)
	if number, is := v.data.(json.Number); is {
		if n, _ := number.Float64(); n != float64(int64(n)) {
			d.diags.errorf(v.at, fmt.Sprintf("%q must be a whole number", name), "Write a number such as 1 or 2.")
		}
	}
}
