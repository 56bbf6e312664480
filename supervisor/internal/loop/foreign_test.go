// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// evil returns records that a client without the secret could write under a key: some name another
// leader, some are nonsense.
func evil(t *testing.T, key string) [][]byte {
	t.Helper()
	records := map[string]cluster.Record{
		cluster.KeyLeader: cluster.Leader{
			Holder:   "evil",
			Token:    "x",
			Epoch:    9,
			TTL:      3 * cluster.Second,
			LSN:      1 << 40,
			Timeline: 9,
		},
		cluster.KeyEpoch:    cluster.EpochRecord{Epoch: 9, Timeline: 9},
		cluster.KeyIdentity: cluster.Identity{SystemID: 666},
		cluster.KeyConfig:   cluster.Config{Paused: true},
	}
	text, err := json.Marshal(records[key])
	if err != nil {
		t.Fatal(err)
	}
	forged := strings.TrimSuffix(string(text), "}") + `,"seal":"` + strings.Repeat("A", 43) + `"}`
	if key != cluster.KeyLeader {
		return [][]byte{[]byte(forged)}
	}
	return [][]byte{text, []byte(forged), []byte("nonsense"), []byte("{}")}
}

// share gives a node the secret of its cluster. The node must not have started yet.
func (n *node) share(secret string) {
	n.seals = seals{[]byte(secret)}
	n.DCS.Seals = n.seals
}

// TestForeignRecordsThatDecide overwrites each record that decides who leads. The primary must keep
// running, and the members must write the records again.
func TestForeignRecordsThatDecide(t *testing.T) {
	for _, key := range []string{cluster.KeyLeader, cluster.KeyEpoch, cluster.KeyIdentity, cluster.KeyConfig} {
		for i, value := range evil(t, key) {
			t.Run(fmt.Sprint(key, " ", i), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					dcs := dcstest.New()
					a, b := startPair(t, dcs, "the secret of the cluster")
					epoch := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
					dcs.Set(func(r *dcstest.Register) { r.Apply(dcsdata.KeyValue{Key: prefix + key, Value: value}) })
					await(t, "records written anew", 10*time.Second, func() bool {
						l := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader)
						return l.Holder == "a" && l.Epoch > epoch &&
							dcstest.Record[cluster.Identity](dcs, cluster.KeyIdentity).SystemID == 7001 &&
							!dcstest.Record[cluster.Config](dcs, cluster.KeyConfig).Paused &&
							a.rule() == "P-100"
					})
					pass(3 * time.Second)
					if a.pg.killedIn > 0 || a.rule() != "P-100" || b.journal.count("record in the dcs ignored") == 0 {
						t.Errorf("killed %d times, now %s; said\n%s", a.pg.killedIn, a.rule(), b.journal)
					}
				})
			})
		}
	}
}

// TestFloodOfForeignRecords fills the cluster's directory with foreign keys, more than one
// transaction may remove, and then overwrites a record that decides who leads.
func TestFloodOfForeignRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		a := newNode(t, "a", dcs)
		a.share("the secret of the cluster")
		a.start()
		a.primary()
		epoch := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		dcs.Set(func(r *dcstest.Register) {
			for i := range 200 {
				r.Apply(dcsdata.KeyValue{Key: fmt.Sprint(prefix, "members/evil", i), Value: []byte("{}")})
				r.Apply(dcsdata.KeyValue{Key: fmt.Sprint(prefix, "junk/", i), Value: []byte("{}")})
			}
			r.Apply(dcsdata.KeyValue{Key: prefix + cluster.KeyLeader, Value: []byte("nonsense")})
		})
		await(t, "records written anew", 10*time.Second, func() bool {
			l := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader)
			return l.Holder == "a" && l.Epoch > epoch && a.rule() == "P-100"
		})
		if said := a.journal.count("record in the dcs ignored"); said > 100 {
			t.Errorf("%d complaints", said)
		}
		if a.pg.killedIn > 0 {
			t.Errorf("killed %d times", a.pg.killedIn)
		}
	})
}

// startPair starts the primary a and the standby b. If the secret is not empty, both have it.
func startPair(t *testing.T, dcs *dcstest.Register, secret string) (a, b *node) {
	t.Helper()
	a, b = newNode(t, "a", dcs), newNode(t, "b", dcs)
	if secret != "" {
		a.share(secret)
		b.share(secret)
	}
	a.start()
	a.primary()
	b.start()
	await(t, "second member", 10*time.Second, func() bool { return dcstest.Record[cluster.Member](dcs, "members/b").Name == "b" })
	return a, b
}

// TestSecretAddedMemberByMember adds a secret to a running cluster, the standby first. The primary
// must keep running. In the end no member may accept a record without a seal, even after a restart.
func TestSecretAddedMemberByMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		a, b := startPair(t, dcs, "")
		epoch := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		for _, n := range []*node{b, a} {
			n.seals = seals{[]byte("the secret of the cluster")}
			n.restart()
			pass(5 * time.Second)
			if l := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader); l.Holder != "a" || l.Epoch != epoch ||
				a.pg.killedIn > 0 ||
				a.rule() != "P-100" {
				t.Fatalf("after %s: %+v, killed %d times, %s", n.name, l, a.pg.killedIn, a.rule())
			}
		}
		a.Stop()
		a.ended <- <-a.ended
		_ = a.crash()
		a.renew()
		a.start()
		leader := a
		await(t, "the next leadership, whose records are all sealed", 20*time.Second, func() bool {
			if dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader).Holder == "b" {
				leader = b
			}
			return dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader).Epoch > epoch && leader.rule() == "P-100"
		})
		for _, n := range []*node{a, b} {
			await(t, n.name+" demands seals", time.Minute, func() bool {
				_, err := os.Stat(filepath.Join(n.state, "sealed"))
				return err == nil
			})
		}
		b.restart()
		epoch = dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		dcs.Set(
			func(r *dcstest.Register) {
				r.Apply(dcsdata.KeyValue{Key: prefix + cluster.KeyLeader, Value: evil(t, cluster.KeyLeader)[0]})
			},
		)
		await(t, "records written anew", 10*time.Second, func() bool {
			l := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader)
			return l.Holder == leader.name && l.Epoch > epoch && leader.rule() == "P-100"
		})
	})
}

// TestForeignRecordBeforeTheCluster writes a record without a seal before the first supervisor
// starts. The supervisors must still accept no such record.
func TestForeignRecordBeforeTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		dcs.Set(func(r *dcstest.Register) {
			r.Apply(dcsdata.KeyValue{Key: prefix + "members/evil", Value: []byte("{}")})
		})
		a, b := startPair(t, dcs, "the secret of the cluster")
		pass(5 * time.Second)
		b.restart()
		epoch := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		dcs.Set(
			func(r *dcstest.Register) {
				r.Apply(dcsdata.KeyValue{Key: prefix + cluster.KeyLeader, Value: evil(t, cluster.KeyLeader)[0]})
			},
		)
		await(t, "records written anew", 10*time.Second, func() bool {
			l := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader)
			return l.Holder == "a" && l.Epoch > epoch && a.rule() == "P-100"
		})
		if a.pg.killedIn > 0 {
			t.Errorf("killed %d times", a.pg.killedIn)
		}
	})
}

// TestReplayedOperation writes an operation again that has ended. The supervisors must not carry it
// out, and must remove the record.
func TestReplayedOperation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		a, b := startPair(t, dcs, "the secret of the cluster")
		pass(time.Second)
		if _, err := a.Submit(t.Context(), operation.Request{Kind: "reinit", To: "b"}); err != nil {
			t.Fatal(err)
		}
		old := dcs.Value(cluster.KeyReinits)
		await(t, "end of the operation", 10*time.Second, func() bool {
			return dcstest.Record[cluster.Reinits](dcs, cluster.KeyReinits).Of("b").State == cluster.Done
		})
		pass(time.Second)
		dcs.Set(func(r *dcstest.Register) { r.Apply(dcsdata.KeyValue{Key: prefix + cluster.KeyReinits, Value: old}) })
		for range 100 {
			pass(50 * time.Millisecond)
			for _, n := range []*node{a, b} {
				if op := operation.Pending(n.Snapshot().View); len(op) > 0 {
					t.Fatalf("%s carries out %+v", n.name, op)
				}
			}
		}
		await(t, "end of the old record", 30*time.Second, func() bool { return dcs.Value(cluster.KeyReinits) == nil })
		if _, err := a.Submit(t.Context(), operation.Request{Kind: "reinit", To: "b"}); err != nil {
			t.Errorf("a new operation: %v", err)
		}
		await(t, "end of the new operation", 10*time.Second, func() bool {
			return dcstest.Record[cluster.Reinits](dcs, cluster.KeyReinits).Of("b").State == cluster.Done
		})
	})
}

// TestSecretReplacedMemberByMember replaces the secret of a running cluster in the three steps of
// docs/tls.md. In the end the members have only the new secret, and must believe all records.
// The leadership must go on, even if its epoch began long before.
func TestSecretReplacedMemberByMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		old, fresh := []byte("the secret of the cluster"), []byte("the next secret of the cluster")
		a, b := startPair(t, dcs, string(old))
		pass(time.Second)
		if _, err := a.Submit(t.Context(), operation.Request{Kind: "reinit", To: "b"}); err != nil {
			t.Fatal(err)
		}
		await(t, "end of the operation", 10*time.Second, func() bool {
			return dcstest.Record[cluster.Reinits](dcs, cluster.KeyReinits).Of("b").State == cluster.Done
		})
		epoch := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		for _, secrets := range []seals{{old, fresh}, {fresh, old}, {fresh}} {
			for _, n := range []*node{b, a} {
				n.seals = secrets
				n.restart()
				pass(5 * time.Second)
				if l := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader); l.Holder != "a" || l.Epoch != epoch ||
					a.pg.killedIn > 0 || a.rule() != "P-100" {
					t.Fatalf("after %s: %+v, killed %d times, %s", n.name, l, a.pg.killedIn, a.rule())
				}
			}
		}
		for _, n := range []*node{a, b} {
			if v := n.Snapshot().View; v == nil || len(v.History) == 0 || !v.Identity.Exists() ||
				n.journal.count("record in the dcs ignored") > 0 {
				t.Errorf("%s sees %+v, said\n%s", n.name, v, n.journal)
			}
		}
	})
}

// TestSealedAgainAfterConflict changes a record while the leader gives the records a new seal. The
// leader must try again at once, because an operator may soon remove the former secret.
func TestSealedAgainAfterConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		old, fresh := []byte("the secret of the cluster"), []byte("the next secret of the cluster")
		a, b := startPair(t, dcs, string(old))
		b.seals = seals{old, fresh}
		b.restart()
		pass(time.Second)
		a.seals = seals{fresh, old}
		gate := make(chan struct{})
		dcs.Set(func(r *dcstest.Register) { r.Gate = gate })
		a.restart()
		pass(100 * time.Millisecond)
		dcs.Set(func(r *dcstest.Register) { r.Gate = nil; r.Apply(r.Keys[prefix+cluster.KeyLeader]) })
		close(gate)
		await(t, "new seal", time.Second, func() bool {
			return a.seals[:1].Check(prefix+cluster.KeyEpoch, dcs.Value(cluster.KeyEpoch)) == nil
		})
	})
}

// TestWrongSecret starts a member with another secret. The member must neither join nor disturb the
// cluster.
func TestWrongSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		a, b := newNode(t, "a", dcs), newNode(t, "b", dcs)
		a.share("the secret of the cluster")
		b.share("another secret")
		a.start()
		a.primary()
		before := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		b.start()
		pass(20 * time.Second)
		if now := dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader); now.Holder != "a" || now.Epoch != before ||
			dcstest.Record[cluster.Member](dcs, "members/b").Name != "" {
			t.Errorf("%+v", now)
		}
		if b.journal.count("does not have")+b.journal.count("secret of this host") == 0 {
			t.Errorf("said\n%s", b.journal)
		}
	})
}
