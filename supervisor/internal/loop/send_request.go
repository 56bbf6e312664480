// SPDX-License-Identifier: Apache-2.0

package loop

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

// sendRequest sends the transaction of an operator's request, and reads the DCS again. It repeats
// the transaction until the DCS answers, or until requestTimeout. The argument what names the
// record for the error.
func (l *Loop) sendRequest(ctx context.Context, compares []cluster.Compare, writes []cluster.Write, what string) error {
	defer l.reader.requestRead()
	t, err := l.encodeTransaction(compares, writes)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	unconfirmed := false // an earlier attempt may have taken effect
	for {
		a := l.sendEncoded(ctx, t)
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
