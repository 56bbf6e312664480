// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// newer is a record or a file of a later release.
const newer = `{"pgvigil_format":2,"epoch":"changed"}`

// TestRecordOfNewerRelease ensures that the members name a record of a newer release, and neither
// replace it nor take the leadership beside it.
func TestRecordOfNewerRelease(t *testing.T) {
	for _, key := range []string{cluster.KeyLeader, cluster.KeyEpoch, cluster.KeyConfig, cluster.KeySettings, cluster.KeyOfHistory(1)} {
		for _, secret := range []string{"", "the secret of the cluster"} {
			t.Run(key+" "+secret, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					dcs := dcstest.New()
					a, b := startPair(t, dcs, secret)
					_ = a.crash()
					value := b.seals.Add(prefix+key, []byte(newer))
					dcs.Set(func(r *dcstest.Register) { r.Apply(dcsdata.KeyValue{Key: prefix + key, Value: value}) })
					before := dcs.Picture(prefix)
					pass(20 * time.Second)
					for _, kv := range before.Keys {
						if name := strings.TrimPrefix(kv.Key, prefix); name != "members/b" && !bytes.Equal(dcs.Value(name), kv.Value) {
							t.Errorf("%s was %s and is %s", name, kv.Value, dcs.Value(name))
						}
					}
					if said := b.DCS.Problem(); !strings.Contains(said, key+": format 2 of a newer pgvigil") {
						t.Errorf("said %q", said)
					}
				})
			})
		}
	}
}

// TestMemberOfNewerRelease ensures that neither a newer member nor a foreign record that claims a
// newer format stops the leader.
func TestMemberOfNewerRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		a, _ := startPair(t, dcs, "the secret of the cluster")
		dcs.Set(func(r *dcstest.Register) {
			r.Apply(dcsdata.KeyValue{Key: prefix + "members/c", Value: a.seals.Add(prefix+"members/c", []byte(newer))},
				dcsdata.KeyValue{Key: prefix + cluster.KeySchedule, Value: []byte(newer)})
		})
		pass(20 * time.Second)
		if a.rule() != "P-100" || a.DCS.Problem() != "" || a.journal.count("format 2 of a newer pgvigil") != 1 {
			t.Errorf("%s, said\n%s", a.rule(), a.journal)
		}
	})
}

// TestFileOfNewerRelease ensures that a supervisor does not start beside a file of a newer release,
// and changes nothing.
func TestFileOfNewerRelease(t *testing.T) {
	for _, name := range []string{"member.json", "settings.json", leadershipFile} {
		run, state := t.TempDir(), t.TempDir()
		path := filepath.Join(state, name)
		if name == leadershipFile {
			path = filepath.Join(run, name)
		}
		if err := os.WriteFile(path, []byte(newer), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := OpenStore(run, state, "boot")
		if kept, _ := os.ReadFile(path); err == nil || !strings.Contains(err.Error(), name+": format 2") || string(kept) != newer {
			t.Errorf("%s is now %s: %v", name, kept, err)
		}
	}
}

// TestEverythingHasAFormat looks at what a cluster stores.
func TestEverythingHasAFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		a, _ := startPair(t, dcs, "the secret of the cluster")
		all := dcs.Picture(prefix).Keys
		for _, path := range []string{a.Store.runFile, a.Store.stateFile} {
			text, _ := os.ReadFile(path)
			all = append(all, dcsdata.KeyValue{Key: path, Value: text})
		}
		for _, kv := range all {
			if !bytes.Contains(kv.Value, []byte(`"pgvigil_format":1`)) {
				t.Errorf("%s: %s", kv.Key, kv.Value)
			}
		}
	})
}

// TestSecretKeepsOldRecords adds a secret to a cluster with a past. The members must still believe
// the records that no leadership writes again.
func TestSecretKeepsOldRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		a, b := startPair(t, dcs, "")
		pass(time.Second)
		if _, err := a.Submit(t.Context(), operation.Request{Kind: "reinit", To: "b"}); err != nil {
			t.Fatal(err)
		}
		await(t, "end of the operation", 10*time.Second, func() bool {
			return dcstest.Record[cluster.Reinits](dcs, cluster.KeyReinits).Of("b").State == cluster.Done
		})
		done := cluster.Operation{ID: "1", Kind: cluster.Switchover, From: "b", To: "a", State: cluster.Done}
		dcs.Put(cluster.KeyOperation, done)
		dcs.Put(cluster.KeyRestart, cluster.RollingRestart{Operation: done})
		dcs.Put(cluster.KeyPast, cluster.PastOperations{Operations: []cluster.PastOperation{{Operation: done}}})
		dcs.Put(cluster.KeySchedule, cluster.Schedule{Operations: []cluster.ScheduledOperation{{Operation: done}}})
		dcs.Put(cluster.KeySettings, cluster.ClusterSettings{Revisions: []cluster.SettingsRevision{{Number: 1, State: cluster.Done}}})
		pass(time.Second)
		past := func(n *node) []any {
			v := n.Snapshot().View
			return []any{v.History[0].Value, v.Operation.Value, v.Reinits.Value, v.Restart.Value, v.Past.Value,
				v.Schedule.Value, v.Settings.Value}
		}
		before := past(b)
		for _, n := range []*node{b, a} {
			n.seals = seals{[]byte("the secret of the cluster")}
			n.restart()
			pass(5 * time.Second)
		}
		a.Stop()
		a.ended <- <-a.ended
		a.restart()
		for _, n := range []*node{a, b} {
			await(t, n.name+" demands seals", time.Minute, func() bool {
				_, err := os.Stat(filepath.Join(n.state, "sealed"))
				return err == nil
			})
			n.restart()
			pass(time.Second)
			if after := past(n); !reflect.DeepEqual(before, after) || n.journal.count("record in the dcs ignored") > 0 {
				t.Errorf("%s saw %+v\nand sees %+v, said\n%s", n.name, before, after, n.journal)
			}
		}
	})
}

// TestForeignRecordGetsNoSeal ensures that a leader who replaces the secret does not seal what
// somebody else wrote.
func TestForeignRecordGetsNoSeal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		a, _ := startPair(t, dcs, "the secret of the cluster")
		dcs.Put(cluster.KeyOperation, cluster.Operation{ID: "evil", Kind: cluster.Failover, To: "b", State: cluster.Pending})
		a.seals = append(a.seals, []byte("the next secret of the cluster"))
		a.restart()
		pass(20 * time.Second)
		if value := dcs.Value(cluster.KeyOperation); a.seals.Check(prefix+cluster.KeyOperation, value) == nil {
			t.Errorf("sealed: %s", value)
		}
	})
}
