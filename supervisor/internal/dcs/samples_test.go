// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored/storedtest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// TestSamplesOfRecords reads the records of earlier releases, before and after this release has
// sealed them.
func TestSamplesOfRecords(t *testing.T) {
	storedtest.EachRelease(t, "", func(t *testing.T, dir string) {
		dcs, samples := dcstest.New(), map[string][]byte{}
		files, _ := filepath.Glob(dir + "/dcs/*")
		nested, _ := filepath.Glob(dir + "/dcs/*/*")
		for _, path := range append(files, nested...) {
			key := strings.TrimPrefix(path, dir+"/dcs/")
			if value, err := os.ReadFile(path); err == nil && isKnownKey(key) {
				samples[key] = value
				dcs.Apply(dcsdata.KeyValue{Key: storedtest.Prefix + key, Value: value})
			}
		}
		n := newNode(t, "node1", dcs)
		n.Seals, n.Prefix = Seals{[]byte(storedtest.Secret)}, storedtest.Prefix
		check := func() {
			t.Helper()
			v, foreign := n.buildView(dcs.Picture(storedtest.Prefix))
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
			if n.belongsToOther(key) || strings.HasSuffix(key, "/node1") ||
				key == cluster.KeyLeader || key == cluster.KeyEpoch || key == cluster.KeyCohort {
				dcs.Apply(dcsdata.KeyValue{Key: storedtest.Prefix + key})
				delete(samples, key)
			}
		}
		n.sealAgain(t.Context(), dcs.Picture(storedtest.Prefix), false)
		if n.strict = n.allSealed(dcs.Picture(storedtest.Prefix)); !n.strict {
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
