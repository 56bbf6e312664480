// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"encoding/json"
	"maps"
	"math/rand"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// oddValues are values that may stand anywhere in a damaged record.
var oddValues = []string{
	`null`, `[]`, `{}`, `""`, `"x"`, `-1`, `0`, `1`, `2`, `1e99`, `9223372036854775807`, `18446744073709551615`,
	`true`, `["a"]`, `["a","a","a"]`, `["c","b","a"]`, `[""]`, `"a"`, `"b"`, `"running"`, `"standby"`, `"primary"`,
	`"failover"`, `"reinit"`, `"pending"`, `"\u0000"`, `"a\nb"`, `"7001"`,
}

// FuzzDamagedRecords damages records of a running cluster, as somebody without the secret could do.
// No supervisor may panic. When the damage ends, the cluster must have a primary again.
func FuzzDamagedRecords(f *testing.F) {
	for _, seed := range []int64{0, 1, 93} { // 93 damages a record that each member has written about itself
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed int64) {
		synctest.Test(t, func(t *testing.T) { damageRecords(t, rand.New(rand.NewSource(seed))) })
	})
}

func damageRecords(t *testing.T, r *rand.Rand) {
	dcs := dcstest.New()
	var nodes []*node
	for _, name := range []string{"a", "b", "c"} {
		n := newNode(t, name, dcs)
		n.share("the secret of the cluster")
		n.start()
		if name == "a" {
			n.primary()
		}
		nodes = append(nodes, n)
	}
	pass(5 * time.Second)
	for range 15 {
		dcs.Set(func(d *dcstest.Register) { d.Apply(damageRecord(r, d.Keys)) })
		pass(time.Duration(r.Intn(1500)) * time.Millisecond)
	}
	await(t, "a primary", 2*time.Minute, func() bool {
		return slices.ContainsFunc(nodes, func(n *node) bool { return n.rule() == "P-100" })
	})
}

// damageRecord returns a damaged copy of one record, or removes the record.
func damageRecord(r *rand.Rand, all map[string]dcsdata.KeyValue) dcsdata.KeyValue {
	keys := append(slices.Sorted(maps.Keys(all)), prefix+cluster.KeyOperation,
		prefix+cluster.KeyBallot("b"), prefix+"members/zz")
	kv := dcsdata.KeyValue{Key: keys[r.Intn(len(keys))]}
	if r.Intn(15) == 0 {
		return kv
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(all[kv.Key].Value, &fields) != nil || len(fields) == 0 || r.Intn(12) == 0 {
		kv.Value = []byte(oddValues[r.Intn(len(oddValues))])
		return kv
	}
	for range 1 + r.Intn(3) {
		names := slices.Sorted(maps.Keys(fields))
		fields[names[r.Intn(len(names))]] = json.RawMessage(oddValues[r.Intn(len(oddValues))])
	}
	kv.Value, _ = json.Marshal(fields) // every value is valid JSON
	return kv
}
