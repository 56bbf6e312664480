// SPDX-License-Identifier: Apache-2.0

package events

import (
	"log/slog"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored/storedtest"
)

// TestSamples reads the file of each earlier release.
func TestSamples(t *testing.T) {
	const name = "state/events.json"
	storedtest.EachRelease(t, name, func(t *testing.T, dir string) {
		storedtest.Whole(t, storedtest.Read(t, dir, name), loadMemory(dir+"/"+name, slog.Default()))
	})
}
