// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"encoding/json"
	"log/slog"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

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
			records := &codec{prefix: "/x/", log: slog.New(slog.DiscardHandler),
				complaints: &complaints{}, believed: &believed{}}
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
		plain := codec{prefix: "/x/", log: slog.New(slog.DiscardHandler), complaints: &complaints{},
			believed: &believed{}}
		plain.buildView(p)
		sealed := plain
		sealed.seals, sealed.strict = Seals{[]byte("secret")}, true
		if v, foreign := sealed.buildView(p); decidesLeadership(key) && foreign == nil || v.Leader.Value.Holder != "" {
			t.Errorf("%s: %s was believed", key, value)
		} else if len(v.PendingReinits()) > 0 {
			t.Errorf("%s: %s would replace data", key, value)
		}
	})
}
