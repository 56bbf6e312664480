// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// requestTimeout is how long the DCS may take to store the request of an operator. An operator
// often asks for a failover just after a host was lost. If the leader of the DCS was on that host,
// the DCS needs a few seconds to elect another one.
const requestTimeout = 6 * time.Second

// Send encodes a transaction and sends it once.
func (c *Client) Send(ctx context.Context, compares []cluster.Compare, writes []cluster.Write) dcsdata.CommitResult {
	t, err := c.encodeTransaction(compares, writes)
	if err != nil {
		return dcsdata.CommitResult{Outcome: core.OutcomeRefused, Message: err.Error()}
	}
	if slices.ContainsFunc(writes, func(w cluster.Write) bool { return w.Key == cluster.KeyEpoch }) {
		return c.takeOver(ctx, t)
	}
	return c.sendEncoded(ctx, t)
}

// transaction is a transaction with the keys and values of the DCS.
type transaction struct {
	compares []cluster.Compare
	writes   []dcsdata.KeyValue
}

func (c *Client) encodeTransaction(compares []cluster.Compare, writes []cluster.Write) (t transaction, err error) {
	for _, x := range compares {
		t.compares = append(t.compares, cluster.Compare{Key: c.Prefix + x.Key, Rev: x.Rev})
	}
	t.writes, err = c.encodeWrites(writes, c.currentView().Revision)
	return t, err
}

// sendEncoded sends a transaction once, with a time limit of its own.
func (c *Client) sendEncoded(ctx context.Context, t transaction) dcsdata.CommitResult {
	ctx, cancel := context.WithTimeout(ctx, c.timeout())
	defer cancel()
	sent := c.Clock()
	a := c.Store.Commit(ctx, t.compares, t.writes)
	if a.Outcome == core.OutcomeDone || a.Conflict {
		c.latencies.addCall(c.Clock().Sub(sent))
	}
	c.recordWrite(sent, a)
	return a
}

// SendRequest sends the transaction of an operator's request, and reads the DCS again. It repeats
// the transaction until the DCS answers, or until requestTimeout. The argument what names the
// record for the error.
func (c *Client) SendRequest(ctx context.Context, compares []cluster.Compare, writes []cluster.Write, what string) error {
	defer c.RequestRead()
	t, err := c.encodeTransaction(compares, writes)
	if err != nil {
		return err
	}
	return c.sendUntilAnswered(ctx, t, what)
}

func (c *Client) sendUntilAnswered(ctx context.Context, t transaction, what string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	unconfirmed := false // an earlier attempt may have taken effect
	for {
		a := c.sendEncoded(ctx, t)
		switch {
		case a.Outcome == core.OutcomeDone:
			return nil
		case a.Conflict && unconfirmed && t.isStored(a.Current):
			return nil
		case a.Conflict:
			return &cluster.Refusal{Reason: "somebody else changed " + what +
				" at the same time; check the cluster and try again"}
		}
		unconfirmed = unconfirmed || a.Outcome == core.OutcomeUnknown
		if sleep.WithContext(ctx, retryPause) {
			continue
		}
		if unconfirmed {
			return fmt.Errorf("the DCS did not confirm the request, which may still take effect: %s", a.Message)
		}
		return fmt.Errorf("the DCS refused the request: %s", a.Message)
	}
}

// WriteSettings replaces the record of the settings for the whole cluster if it still has the given
// revision. If somebody else has changed the record, the error is a *cluster.Refusal.
func (c *Client) WriteSettings(ctx context.Context, rev cluster.Revision, s cluster.ClusterSettings) error {
	return c.SendRequest(ctx, []cluster.Compare{{Key: cluster.KeySettings, Rev: rev}},
		[]cluster.Write{{Key: cluster.KeySettings, Record: s}}, "the settings for the whole cluster")
}

// isStored reports whether the DCS contains what the transaction writes. The argument contains the
// compared keys that exist.
func (t transaction) isStored(current []dcsdata.KeyValue) bool {
	return !slices.ContainsFunc(t.writes, func(w dcsdata.KeyValue) bool {
		i := slices.IndexFunc(current, func(kv dcsdata.KeyValue) bool { return kv.Key == w.Key })
		if i < 0 {
			return w.Value != nil
		}
		return !bytes.Equal(current[i].Value, w.Value)
	})
}
