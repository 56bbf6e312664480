// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// newCodec returns a client without a store. If it has seals, it demands them.
func newCodec(seals Seals) *Client {
	return New(Config{
		Prefix: "/x/", Self: core.Self{Name: "a"}, Seals: seals, Sealed: seals != nil, Log: slog.New(slog.DiscardHandler),
	}, cluster.Second)
}

// TestForeignRecords writes member records that no supervisor would write. Their names and
// addresses would have another meaning in a connection string, a file or a URL.
func TestForeignRecords(t *testing.T) {
	good := cluster.Member{Name: "n1", API: "10.0.0.1:8008", Host: "10.0.0.1", Port: 5432}
	record := func(change func(*cluster.Member)) []byte {
		m := good
		change(&m)
		text, err := json.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	for name, c := range map[string]struct {
		key   string
		value []byte
		// want is the host of the member in the view. It is "-" if the view does not contain the
		// member.
		want string
	}{
		"good": {"members/n1", record(func(*cluster.Member) {}), "10.0.0.1"},
		"IPv6": {"members/n1",
			record(func(m *cluster.Member) { m.Host, m.API = "fe80::1%eth0", "[fe80::1%eth0]:8008" }),
			"fe80::1%eth0"},
		"line break in the host": {"members/n1",
			record(func(m *cluster.Member) { m.Host = "10.0.0.1'\n[pgbouncer]\nauth_type = any" }),
			""},
		"quote in the host":       {"members/n1", record(func(m *cluster.Member) { m.Host = "x' password='y" }), ""},
		"option for a host":       {"members/n1", record(func(m *cluster.Member) { m.Host = "-oProxyCommand" }), ""},
		"path in the API":         {"members/n1", record(func(m *cluster.Member) { m.API = "evil/?x=10.0.0.1:8008" }), ""},
		"not JSON":                {"members/n1", []byte("{"), ""},
		"slash in the name":       {"members/../n1", record(func(*cluster.Member) {}), "-"},
		"line break in the name":  {"members/n\n1", record(func(*cluster.Member) {}), "-"},
		"no name":                 {"members/", record(func(*cluster.Member) {}), "-"},
		"ballot of a wrong name":  {"ballots/ ", []byte("{}"), "-"},
		"key that nobody defined": {"junk/x", []byte("{}"), "-"},
	} {
		t.Run(name, func(t *testing.T) {
			records := newCodec(nil)
			v, _ := records.buildView(dcsdata.ReadResult{Keys: []dcsdata.KeyValue{{Key: "/x/" +
				c.key, Value: c.value, Rev: 1}}})
			got := "-"
			if len(v.Members) > 0 {
				got = v.Members[0].Value.Host
			}
			if got != c.want || len(v.Ballots) > 0 {
				t.Errorf("%q, want %q (%+v)", got, c.want, v.Ballots)
			}
		})
	}
}

// FuzzRecord decodes any value under any key, with and without a seal.
func FuzzRecord(f *testing.F) {
	for _, key := range []string{cluster.KeyIdentity, cluster.KeyConfig, cluster.KeyEpoch, cluster.KeyLeader, cluster.KeyCohort, cluster.KeyOperation, cluster.KeyMember("n1"), cluster.KeyBallot("n1"), cluster.KeyOfHistory(1)} {
		f.Add(key, []byte(`{"epoch":1,"members":["a"],"k":1,"holder":"n1"}`))
	}
	f.Add(cluster.KeyReinits, []byte(`{"operations":[{"id":"1","kind":"reinit","to":"n1","state":"pending"}]}`))
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		p := dcsdata.ReadResult{Revision: 2, Keys: []dcsdata.KeyValue{{Key: "/x/" + key, Value: value, Rev: 1}}}
		plain := newCodec(nil)
		plain.buildView(p)
		sealed := newCodec(Seals{[]byte("secret")})
		if v, foreign := sealed.buildView(p); decidesLeadership(key) && foreign == nil || v.Leader.Value.Holder != "" {
			t.Errorf("%s: %s was believed", key, value)
		} else if len(operation.Pending(v)) > 0 {
			t.Errorf("%s: %s would replace data", key, value)
		}
	})
}

// TestReplayedBallot reads a ballot, then its withdrawal, and then the ballot again.
func TestReplayedBallot(t *testing.T) {
	c := newCodec(Seals{[]byte("secret")})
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

// TestSealDetectsChanges changes sealed records in every way that a seal must detect.
func TestSealDetectsChanges(t *testing.T) {
	s, old := Seals{[]byte("new"), []byte("old")}, Seals{[]byte("old")}
	good := s.Add("/x/leader", []byte(`{"a":1}`))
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
		"former secret":   {s, "/x/leader", old.Add("/x/leader", []byte(`{"a":1}`)), true},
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
		if err := c.seals.Check(c.key, c.value); (err == nil) != c.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
