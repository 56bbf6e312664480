// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// removeRecords removes the records of the cluster after a foreign client has overwritten a record
// that decides who leads. The overwritten record is lost, and the remaining records are not enough.
// The members then write their records again from memory, as they do after the DCS has lost all
// records (ADR 0013). The returned error says why the records cannot be used now.
//
// A supervisor that has never been able to verify the records removes nothing, because it may have
// the wrong secret itself.
func (c *Client) removeRecords(ctx context.Context, p dcsdata.ReadResult, foreign dcsdata.KeyValue) error {
	why := fmt.Errorf("%s was not written by a supervisor with the secret of this host (heartbeats)", foreign.Key)
	c.mu.Lock()
	believed := c.everBelieved
	c.mu.Unlock()
	if !believed {
		return why
	}
	var removals []dcsdata.KeyValue
	for _, kv := range p.Keys {
		if c.isWrittenAgain(kv) {
			removals = append(removals, dcsdata.KeyValue{Key: kv.Key})
		}
	}
	a := c.Store.Commit(ctx, []cluster.Compare{{Key: foreign.Key, Rev: foreign.Rev}}, removals)
	c.Log.Error(
		"somebody else overwrote the cluster's records: the supervisor removes the records, and the members write them again",
		"key",
		foreign.Key,
		"outcome",
		a.Outcome,
		"message",
		a.Message,
	)
	return errors.Join(why, errors.New("the members write the cluster's records again"))
}

// isWrittenAgain reports whether the members write a record again after removeRecords has removed
// it. The history and foreign records of members do not decide who leads. They may also be too many
// for one transaction.
func (c *Client) isWrittenAgain(kv dcsdata.KeyValue) bool {
	key := strings.TrimPrefix(kv.Key, c.Prefix)
	ofMember := isOperationKey(key) || strings.HasPrefix(key, cluster.KeyMembers) ||
		strings.HasPrefix(key, cluster.KeyBallots)
	return decidesLeadership(key) || ofMember && c.Seals.Check(kv.Key, kv.Value) == nil
}
