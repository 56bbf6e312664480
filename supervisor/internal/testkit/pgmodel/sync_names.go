// SPDX-License-Identifier: Apache-2.0

package pgmodel

import "github.com/pgvigil/pgvigil/plugins/sdk/shared/syncnames"

// SyncNames is a value of synchronous_standby_names. The zero value waits for nobody.
type SyncNames = syncnames.Names

// ParseSyncNames reads a value of synchronous_standby_names. If it cannot read the value, it
// returns a value that waits for a standby that does not exist.
func ParseSyncNames(text string) SyncNames {
	names, ok := syncnames.Parse(text)
	if !ok {
		return SyncNames{K: 1}
	}
	return names
}
