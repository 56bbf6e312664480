// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored/storedtest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// TestSamplesOfRecords reads the records of earlier releases, before and after this release has
// sealed them.
func TestSamplesOfRecords(t *testing.T) {
	storedtest.EachRelease(t, "", func(t *testing.T, dir string) {
		dcs, samples := newRegister(), map[string][]byte{}
		files, _ := filepath.Glob(dir + "/dcs/*")
		nested, _ := filepath.Glob(dir + "/dcs/*/*")
		for _, path := range append(files, nested...) {
			key := strings.TrimPrefix(path, dir+"/dcs/")
			if value, err := os.ReadFile(path); err == nil && isKnownKey(key) {
				samples[key] = value
				dcs.apply(dcsdata.KeyValue{Key: storedtest.Prefix + key, Value: value})
			}
		}
		n := newNode(t, "node1", dcs)
		n.share(storedtest.Secret)
		n.reader.prefix = storedtest.Prefix
		check := func() {
			t.Helper()
			v, foreign := n.reader.buildView(dcs.picture(storedtest.Prefix))
			if foreign != nil || len(v.History) < 4 || n.journal.count("ignored") > 0 {
				t.Fatalf("%+v, said\n%s", v, n.journal)
			}
			read := recordsOf(v)
			for key, sample := range samples {
				storedtest.Whole(t, sample, read[key])
			}
		}
		check()

		// The members and the next leadership write these records again by themselves.
		for key := range samples {
			if n.reader.belongsToOther(key) || strings.HasSuffix(key, "/node1") ||
				key == cluster.KeyLeader || key == cluster.KeyEpoch || key == cluster.KeyCohort {
				dcs.apply(dcsdata.KeyValue{Key: storedtest.Prefix + key})
				delete(samples, key)
			}
		}
		n.reader.sealAgain(t.Context(), dcs.picture(storedtest.Prefix), false)
		if n.reader.strict = n.reader.allSealed(dcs.picture(storedtest.Prefix)); !n.reader.strict {
			t.Error("a record has no seal")
		}
		check()
	})
}

// recordsOf returns the records of a view by their keys.
func recordsOf(v *cluster.View) map[string]any {
	all := map[string]any{
		cluster.KeyIdentity: v.Identity.Value, cluster.KeyConfig: v.Config.Value, cluster.KeyEpoch: v.Epoch.Value,
		cluster.KeyLeader: v.Leader.Value, cluster.KeyCohort: v.Cohort.Value, cluster.KeyOperation: v.Operation.Value,
		cluster.KeyReinits: v.Reinits.Value, cluster.KeyRestart: v.Restart.Value, cluster.KeySchedule: v.Schedule.Value,
		cluster.KeyPast: v.Past.Value, cluster.KeySettings: v.Settings.Value,
	}
	for _, m := range v.Members {
		all[cluster.KeyMember(m.Value.Name)] = m.Value
	}
	for _, b := range v.Ballots {
		all[cluster.KeyBallot(b.Value.Name)] = b.Value
	}
	for _, h := range v.History {
		all[cluster.KeyOfHistory(h.Value.Epoch)] = h.Value
	}
	return all
}

// TestSamplesOfStateFiles opens the files of earlier releases in the same boot. The store writes
// them again at once.
func TestSamplesOfStateFiles(t *testing.T) {
	storedtest.EachRelease(t, "", func(t *testing.T, dir string) {
		run, state := storedtest.Read(t, dir, "run", leadershipFile), storedtest.Read(t, dir, "state/member.json")
		var before runRecord
		if err := json.Unmarshal(run, &before); err != nil {
			t.Fatal(err)
		}
		s, err := OpenStore(dir+"/run", dir+"/state", before.Boot)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		storedtest.Whole(t, run, json.RawMessage(storedtest.Read(t, s.runFile)))
		storedtest.Whole(t, state, json.RawMessage(storedtest.Read(t, s.stateFile)))
	})
}
