// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"encoding/json"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored/storedtest"
)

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
