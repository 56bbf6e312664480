// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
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
	n.seals = Seals{[]byte(secret)}
	n.reader.seals = n.seals
}

// TestForeignRecordsThatDecide overwrites each record that decides who leads. The primary must keep
// running, and the members must write the records again.
func TestForeignRecordsThatDecide(t *testing.T) {
	for _, key := range []string{cluster.KeyLeader, cluster.KeyEpoch, cluster.KeyIdentity, cluster.KeyConfig} {
		for i, value := range evil(t, key) {
			t.Run(fmt.Sprint(key, " ", i), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					dcs := newRegister()
					a, b := startPair(t, dcs, "the secret of the cluster")
					epoch := record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
					dcs.set(func(r *register) { r.apply(dcsdata.KeyValue{Key: prefix + key, Value: value}) })
					await(t, "records written anew", 10*time.Second, func() bool {
						l := record[cluster.Leader](dcs, cluster.KeyLeader)
						return l.Holder == "a" && l.Epoch > epoch &&
							record[cluster.Identity](dcs, cluster.KeyIdentity).SystemID == 7001 &&
							!record[cluster.Config](dcs, cluster.KeyConfig).Paused &&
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
		dcs := newRegister()
		a := newNode(t, "a", dcs)
		a.share("the secret of the cluster")
		a.start()
		a.primary()
		epoch := record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		dcs.set(func(r *register) {
			for i := range 200 {
				r.apply(dcsdata.KeyValue{Key: fmt.Sprint(prefix, "members/evil", i), Value: []byte("{}")})
				r.apply(dcsdata.KeyValue{Key: fmt.Sprint(prefix, "junk/", i), Value: []byte("{}")})
			}
			r.apply(dcsdata.KeyValue{Key: prefix + cluster.KeyLeader, Value: []byte("nonsense")})
		})
		await(t, "records written anew", 10*time.Second, func() bool {
			l := record[cluster.Leader](dcs, cluster.KeyLeader)
			return l.Holder == "a" && l.Epoch > epoch && a.rule() == "P-100"
		})
		if said := a.journal.count("record in the dcs ignored"); said > maxComplaints {
			t.Errorf("%d complaints", said)
		}
		if a.pg.killedIn > 0 {
			t.Errorf("killed %d times", a.pg.killedIn)
		}
	})
}

// startPair starts the primary a and the standby b. If the secret is not empty, both have it.
func startPair(t *testing.T, dcs *register, secret string) (a, b *node) {
	t.Helper()
	a, b = newNode(t, "a", dcs), newNode(t, "b", dcs)
	if secret != "" {
		a.share(secret)
		b.share(secret)
	}
	a.start()
	a.primary()
	b.start()
	await(t, "second member", 10*time.Second, func() bool { return record[cluster.Member](dcs, "members/b").Name == "b" })
	return a, b
}

// TestSecretAddedMemberByMember adds a secret to a running cluster, the standby first. The primary
// must keep running. In the end no member may accept a record without a seal, even after a restart.
func TestSecretAddedMemberByMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := newRegister()
		a, b := startPair(t, dcs, "")
		epoch := record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		for _, n := range []*node{b, a} {
			n.seals = Seals{[]byte("the secret of the cluster")}
			n.restart()
			pass(5 * time.Second)
			if l := record[cluster.Leader](dcs, cluster.KeyLeader); l.Holder != "a" || l.Epoch != epoch ||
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
			if record[cluster.Leader](dcs, cluster.KeyLeader).Holder == "b" {
				leader = b
			}
			return record[cluster.Leader](dcs, cluster.KeyLeader).Epoch > epoch && leader.rule() == "P-100"
		})
		for _, n := range []*node{a, b} {
			await(t, n.name+" demands seals", time.Minute, func() bool {
				_, err := os.Stat(filepath.Join(n.state, "sealed"))
				return err == nil
			})
		}
		b.restart()
		epoch = record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		dcs.set(
			func(r *register) {
				r.apply(dcsdata.KeyValue{Key: prefix + cluster.KeyLeader, Value: evil(t, cluster.KeyLeader)[0]})
			},
		)
		await(t, "records written anew", 10*time.Second, func() bool {
			l := record[cluster.Leader](dcs, cluster.KeyLeader)
			return l.Holder == leader.name && l.Epoch > epoch && leader.rule() == "P-100"
		})
	})
}

// TestForeignRecordBeforeTheCluster writes a record without a seal before the first supervisor
// starts. The supervisors must still accept no such record.
func TestForeignRecordBeforeTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := newRegister()
		dcs.set(func(r *register) { r.apply(dcsdata.KeyValue{Key: prefix + "members/evil", Value: []byte("{}")}) })
		a, b := startPair(t, dcs, "the secret of the cluster")
		pass(5 * time.Second)
		b.restart()
		epoch := record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		dcs.set(
			func(r *register) {
				r.apply(dcsdata.KeyValue{Key: prefix + cluster.KeyLeader, Value: evil(t, cluster.KeyLeader)[0]})
			},
		)
		await(t, "records written anew", 10*time.Second, func() bool {
			l := record[cluster.Leader](dcs, cluster.KeyLeader)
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
		dcs := newRegister()
		a, b := startPair(t, dcs, "the secret of the cluster")
		pass(time.Second)
		if _, err := a.Submit(t.Context(), status.Request{Kind: "reinit", To: "b"}); err != nil {
			t.Fatal(err)
		}
		old := dcs.value(cluster.KeyReinits)
		await(t, "end of the operation", 10*time.Second, func() bool {
			return record[cluster.Reinits](dcs, cluster.KeyReinits).Of("b").State == cluster.Done
		})
		pass(time.Second)
		dcs.set(func(r *register) { r.apply(dcsdata.KeyValue{Key: prefix + cluster.KeyReinits, Value: old}) })
		for range 100 {
			pass(50 * time.Millisecond)
			for _, n := range []*node{a, b} {
				if op := n.Snapshot().View.PendingReinit("b"); op.ID != "" {
					t.Fatalf("%s carries out %+v", n.name, op)
				}
			}
		}
		await(t, "end of the old record", 30*time.Second, func() bool { return dcs.value(cluster.KeyReinits) == nil })
		if _, err := a.Submit(t.Context(), status.Request{Kind: "reinit", To: "b"}); err != nil {
			t.Errorf("a new operation: %v", err)
		}
		await(t, "end of the new operation", 10*time.Second, func() bool {
			return record[cluster.Reinits](dcs, cluster.KeyReinits).Of("b").State == cluster.Done
		})
	})
}

// TestReplayedBallot reads a ballot, then its withdrawal, and then the ballot again.
func TestReplayedBallot(t *testing.T) {
	c := &codec{
		prefix: "/x/", log: slog.New(slog.DiscardHandler), complaints: &complaints{}, believed: &believed{},
		seals: Seals{[]byte("secret")}, strict: true, self: "a",
	}
	write := func(b cluster.Ballot, seen cluster.Revision) []byte {
		kvs, err := c.encodeWrites([]cluster.Write{{Key: cluster.KeyBallot("b"), Record: b}}, seen)
		if err != nil {
			t.Fatal(err)
		}
		return kvs[0].Value
	}
	cast, withdrawn := write(cluster.Ballot{Epoch: 3, LSN: 9}, 10), write(cluster.Ballot{Epoch: 3, Withdrawn: true}, 12)
	for _, step := range []struct {
		value []byte
		rev   cluster.Revision
		want  int // ballots in the view
	}{{cast, 11, 1}, {cast, 11, 1}, {withdrawn, 13, 1}, {cast, 14, 0}, {withdrawn, 13, 1}} {
		v, _ := c.buildView(
			dcsdata.ReadResult{Revision: 20, Keys: []dcsdata.KeyValue{{Key: "/x/ballots/b",
				Value: step.value, Rev: step.rev}}},
		)
		if len(v.Ballots) != step.want {
			t.Errorf("%s at revision %d: %d ballots", step.value, step.rev, len(v.Ballots))
		}
	}
	c.believed.forget() // the DCS was restored from a backup
	if v, _ := c.buildView(
		dcsdata.ReadResult{Revision: 14, Keys: []dcsdata.KeyValue{{Key: "/x/ballots/b", Value: cast, Rev: 14}}},
	); len(v.Ballots) != 1 {
		t.Error("the ballot in the backup is not believed")
	}
}

// TestSecretReplacedMemberByMember replaces the secret of a running cluster in the three steps of
// docs/tls.md. In the end the members have only the new secret, and must believe all records.
// The leadership must go on, even if its epoch began long before.
func TestSecretReplacedMemberByMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := newRegister()
		old, fresh := []byte("the secret of the cluster"), []byte("the next secret of the cluster")
		a, b := startPair(t, dcs, string(old))
		pass(time.Second)
		if _, err := a.Submit(t.Context(), status.Request{Kind: "reinit", To: "b"}); err != nil {
			t.Fatal(err)
		}
		await(t, "end of the operation", 10*time.Second, func() bool {
			return record[cluster.Reinits](dcs, cluster.KeyReinits).Of("b").State == cluster.Done
		})
		epoch := record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		for _, secrets := range []Seals{{old, fresh}, {fresh, old}, {fresh}} {
			for _, n := range []*node{b, a} {
				n.seals = secrets
				n.restart()
				pass(5 * time.Second)
				if l := record[cluster.Leader](dcs, cluster.KeyLeader); l.Holder != "a" || l.Epoch != epoch ||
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
		dcs := newRegister()
		old, fresh := []byte("the secret of the cluster"), []byte("the next secret of the cluster")
		a, b := startPair(t, dcs, string(old))
		b.seals = Seals{old, fresh}
		b.restart()
		pass(time.Second)
		a.seals = Seals{fresh, old}
		gate := make(chan struct{})
		dcs.set(func(r *register) { r.gate = gate })
		a.restart()
		pass(100 * time.Millisecond)
		dcs.set(func(r *register) { r.gate = nil; r.apply(r.keys[prefix+cluster.KeyLeader]) })
		close(gate)
		await(t, "new seal", time.Second, func() bool {
			return !a.seals.isFormerSeal(prefix+cluster.KeyEpoch, dcs.value(cluster.KeyEpoch))
		})
	})
}

// TestWrongSecret starts a member with another secret. The member must neither join nor disturb the
// cluster.
func TestWrongSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := newRegister()
		a, b := newNode(t, "a", dcs), newNode(t, "b", dcs)
		a.share("the secret of the cluster")
		b.share("another secret")
		a.start()
		a.primary()
		before := record[cluster.Leader](dcs, cluster.KeyLeader).Epoch
		b.start()
		pass(20 * time.Second)
		if now := record[cluster.Leader](dcs, cluster.KeyLeader); now.Holder != "a" || now.Epoch != before ||
			record[cluster.Member](dcs, "members/b").Name != "" {
			t.Errorf("%+v", now)
		}
		if b.journal.count("does not have")+b.journal.count("secret of this host") == 0 {
			t.Errorf("said\n%s", b.journal)
		}
	})
}

// TestSealDetectsChanges changes sealed records in every way that a seal must detect.
func TestSealDetectsChanges(t *testing.T) {
	s, old := Seals{[]byte("new"), []byte("old")}, Seals{[]byte("old")}
	good := s.addSeal("/x/leader", []byte(`{"a":1}`))
	var back struct{ A int }
	if err := json.Unmarshal(good, &back); err != nil || back.A != 1 {
		t.Errorf("%s: %v", good, err)
	}
	for name, c := range map[string]struct {
		seals Seals
		key   string
		value []byte
		want  bool
	}{
		"good":            {s, "/x/leader", good, true},
		"former secret":   {s, "/x/leader", old.addSeal("/x/leader", []byte(`{"a":1}`)), true},
		"no secret here":  {nil, "/x/leader", []byte(`{"a":1}`), true},
		"another secret":  {old, "/x/leader", good, false},
		"another key":     {s, "/x/epoch", good, false},
		"another cluster": {s, "/y/leader", good, false},
		"changed":         {s, "/x/leader", []byte(strings.Replace(string(good), "1", "2", 1)), false},
		"added to":        {s, "/x/leader", []byte(strings.TrimSuffix(string(good), "}") + `,"a":2}`), false},
		"no seal":         {s, "/x/leader", []byte(`{"a":1}`), false},
		"empty":           {s, "/x/leader", nil, false},
		"only a seal":     {s, "/x/leader", []byte(`,"seal":"`), false},
	} {
		if err := c.seals.checkSeal(c.key, c.value); (err == nil) != c.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
