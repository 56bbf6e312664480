// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"sync"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// A seal proves who wrote a record, but not when. Somebody who may write to the DCS can keep a copy
// of an old record, and write it again. An old operation would be carried out once more, and an old
// ballot would count although it was withdrawn.
//
// So these records also contain "seen": the revision of the DCS that their writer had read. A
// writer replaces only the record that it has read. So a new record has seen every earlier one, and
// a record that has not seen an earlier one is an old copy.

var errReplayed = errors.New("an old copy that somebody has written again")

// hasSeen reports whether a key belongs to a record that contains "seen".
func hasSeen(key string) bool {
	return isOperationKey(key) || strings.HasPrefix(key, cluster.KeyBallots)
}

const seenBegin = `,"seen":`

// isOperationKey reports whether a record contains what operators asked for.
func isOperationKey(key string) bool { return cluster.FindKey(key).Class == cluster.RequestKey }

// addSeen adds the revision that the writer has read. It replaces an earlier one.
func addSeen(record []byte, revision cluster.Revision) []byte {
	open := bytes.TrimSuffix(record, []byte("}"))
	if at := bytes.LastIndex(open, []byte(seenBegin)); at >= 0 {
		open = open[:at]
	}
	out := append(bytes.Clone(open), seenBegin...)
	return append(strconv.AppendInt(out, int64(revision), 10), '}')
}

// believed remembers the last revision of each record that was believed.
type believed struct {
	mu   sync.Mutex
	revs map[string]cluster.Revision
}

// isReplayed reports whether a sealed record is an old copy of an earlier one.
func (b *believed) isReplayed(kv dcsdata.KeyValue) bool {
	var record struct {
		Seen cluster.Revision `json:"seen"`
	}
	if json.Unmarshal(kv.Value, &record) != nil {
		return false // the codec reports this mistake
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	last := b.revs[kv.Key]
	return kv.Rev > last && record.Seen < last
}

// remember records that a record was believed.
func (b *believed) remember(kv dcsdata.KeyValue) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.revs[kv.Key] = max(b.revs[kv.Key], kv.Rev)
}

// forget forgets all revisions, because the DCS has gone back to older ones.
func (b *believed) forget() {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.revs)
}

// removeReplayed removes old copies of operations. Otherwise a supervisor that starts later would
// carry out these operations.
func (c *Client) removeReplayed(life context.Context, p dcsdata.ReadResult) {
	for _, kv := range p.Keys {
		if !isOperationKey(strings.TrimPrefix(kv.Key, c.Prefix)) || !errors.Is(c.checkRecord(kv), errReplayed) {
			continue
		}
		ctx, cancel := context.WithTimeout(life, c.timeout())
		a := c.Store.Commit(ctx, []cluster.Compare{{Key: kv.Key, Rev: kv.Rev}}, []dcsdata.KeyValue{{Key: kv.Key}})
		cancel()
		c.Log.Error("somebody has written an old operation again: the supervisor removes the record",
			"key", kv.Key, "outcome", a.Outcome, "message", a.Message)
	}
}
