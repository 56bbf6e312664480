// SPDX-License-Identifier: Apache-2.0

// Package dcsdata contains the data that the supervisor exchanges with a DCS: keys with their
// values, and the results of reads and writes.
package dcsdata

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// KeyValue is a key with its value. The key is a complete path.
type KeyValue struct {
	Key string
	// Value is the content of the key. In a commit, a key without a value is removed.
	Value []byte
	// Rev is the revision that wrote the key last. A commit ignores it.
	Rev cluster.Revision
}

// ReadResult contains the keys under a prefix as of one revision.
type ReadResult struct {
	Revision cluster.Revision
	// Keys are sorted in ascending order.
	Keys []KeyValue
}

// Change is one change of the store under the watched prefix. A change without keys only shows that
// the watch still works.
type Change struct {
	Revision cluster.Revision
	Keys     []ChangedKey
}

// ChangedKey is a key that was written or removed.
type ChangedKey struct {
	KeyValue
	Deleted bool
}

// CommitResult is the result of a commit.
type CommitResult struct {
	// Outcome is done if all writes are durable, refused if certainly nothing was written, and
	// unknown otherwise.
	Outcome core.Outcome
	// Conflict says why a commit was refused. If true, a compared key had another revision. If
	// false, the commit never reached the store.
	Conflict bool
	// Revision is the revision of the commit. It is set when the outcome is done.
	Revision cluster.Revision
	// Current contains the compared keys that exist. It is set after a conflict.
	Current []KeyValue
	// Message is a text for people. It is set when the outcome is refused or unknown.
	Message string
}
