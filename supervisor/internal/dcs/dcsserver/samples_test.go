// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"testing"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored/storedtest"
)

// TestSamples reads the identity that each earlier release wrote.
func TestSamples(t *testing.T) {
	storedtest.EachRelease(t, "", func(t *testing.T, dir string) {
		id, err := readIdentity(dir + "/etcd")
		if err != nil {
			t.Fatal(err)
		}
		storedtest.Whole(t, storedtest.Read(t, dir, "etcd", identityFile), id)
	})
}
