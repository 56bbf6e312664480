// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// The package clustersettings handles the settings for the whole cluster. No rule depends on them.

func sameSettings(a, b cluster.MemberSettings) bool {
	return a.Revision == b.Revision && a.Checked == b.Checked && a.Refused == b.Refused &&
		slices.Equal(a.Own, b.Own) && slices.Equal(a.InFiles, b.InFiles) && slices.Equal(a.Differing, b.Differing)
}
