// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"context"
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// GiveBack writes a member of Patroni into Patroni's leader key, if pgvigil still holds that key
// and the compares on the cluster's records hold. If not, the error is a *cluster.Refusal. After a
// success, the view shows that Patroni leads.
func (c *Client) GiveBack(ctx context.Context, member string, compares []cluster.Compare) error {
	if member == "" || member == PatroniLockHolder {
		return &cluster.Refusal{Reason: fmt.Sprintf("no member of Patroni can have the name %q", member)}
	}
	key, err := c.patroni.heldKey(ctx)
	if err != nil {
		return err
	}
	t, err := c.encodeTransaction(compares, nil)
	if err != nil {
		return err
	}
	t.compares = append(t.compares, cluster.Compare{Key: key.Key, Rev: key.Rev})
	t.writes = []dcsdata.KeyValue{
		{Key: key.Key, Value: []byte(member)},
		{Key: c.PatroniPrefix + patroniMembers + PatroniLockHolder},
		{Key: c.PatroniPrefix + patroniMembers + member},
	}
	err = c.sendUntilAnswered(ctx, t, "the cluster or Patroni's leader key")
	c.RequestRead()
	_, _ = c.patroni.read(ctx) // if this read fails, follow notices the change
	return err
}

// heldKey reads Patroni's leader key. The error is a *cluster.Refusal if pgvigil does not hold it.
func (p *patroniLock) heldKey(ctx context.Context) (key dcsdata.KeyValue, err error) {
	if p.PatroniPrefix == "" {
		return key, &cluster.Refusal{Reason: "pgvigil did not take over this cluster from Patroni"}
	}
	if _, err := p.read(ctx); err != nil {
		return key, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch key = p.key; {
	case key.Rev == 0:
		err = &cluster.Refusal{Reason: "the DCS has no leader key of Patroni, " + p.PatroniPrefix + patroniLeader}
	case string(key.Value) != PatroniLockHolder:
		err = &cluster.Refusal{Reason: fmt.Sprintf("%s names %q, so Patroni leads already", key.Key, key.Value)}
	}
	return key, err
}
