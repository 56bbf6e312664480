// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"context"
	"errors"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// WriteEvents replaces the record with the events of this member. It returns an error if the
// cluster has no identity, because nobody would remove the record of a cluster that was dismantled.
func (c *Client) WriteEvents(ctx context.Context, record []byte) error {
	v := c.currentView()
	if !v.Identity.Exists() {
		return errors.New("the cluster has no identity")
	}
	key := c.Prefix + cluster.KeyEvents + c.Self.Name
	a := c.sendEncoded(ctx, transaction{
		compares: []cluster.Compare{{Key: c.Prefix + cluster.KeyIdentity, Rev: v.Identity.Rev}},
		writes:   []dcsdata.KeyValue{{Key: key, Value: c.Seals.Add(key, stored.Stamp(record))}},
	})
	if a.Outcome != core.OutcomeDone {
		return errors.New(a.Message)
	}
	return nil
}

// ReadEvents returns the records with the events of all members, by the names of the members. It
// leaves out records that somebody else or a newer release wrote.
func (c *Client) ReadEvents(ctx context.Context) (map[string][]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout())
	defer cancel()
	read, err := c.Store.Read(ctx, c.Prefix, cluster.KeyEvents)
	if err != nil {
		return nil, err
	}
	records := map[string][]byte{}
	for _, kv := range read.Keys {
		name, is := strings.CutPrefix(kv.Key, c.Prefix+cluster.KeyEvents)
		if is && c.isGenuine(kv) && stored.Check(kv.Value) == nil {
			records[name] = kv.Value
		}
	}
	return records, nil
}

// isGenuine reports whether a record that the core does not read may be believed.
func (c *Client) isGenuine(kv dcsdata.KeyValue) bool {
	c.mu.Lock()
	strict := c.strict
	c.mu.Unlock()
	err := c.Seals.Check(kv.Key, kv.Value)
	return err == nil || errors.Is(err, errUnsealed) && !strict
}

// isEvents reports whether a key has the events of a member.
func (c *Client) isEvents(kv dcsdata.KeyValue) bool {
	return strings.HasPrefix(kv.Key, c.Prefix+cluster.KeyEvents)
}
