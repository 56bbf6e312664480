// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// writers are two kinds of clients. The first kind connects to the node that is the primary, and
// its gaps are measured. The other kind is one client on the host of the present primary. It stays
// there, to show whether this PostgreSQL acknowledges anything after it has been replaced.
type writers struct {
	book           *ledger.Ledger
	client, guests *ledger.Writer
}

func startWriters(ctx context.Context, t trial, primary *lab.Node) (w *writers, err error) {
	w = &writers{book: ledger.New(1, nil)}
	w.client = &ledger.Writer{
		Config:  t.client,
		Ledger:  w.book,
		Timeout: 500 * time.Millisecond,
		Retry:   20 * time.Millisecond,
	}
	if err := w.client.Start(ctx); err != nil {
		return nil, err
	}
	if w.guests, err = startLocalWriter(ctx, w.book, primary); err != nil {
		return nil, errors.Join(err, w.client.Stop())
	}
	return w, nil
}

// startLocalWriter starts a client that writes through the Unix socket of a node.
func startLocalWriter(ctx context.Context, book *ledger.Ledger, n *lab.Node) (*ledger.Writer, error) {
	local, err := n.LocalConfig()
	if err != nil {
		return nil, err
	}
	w := &ledger.Writer{
		Config:  local,
		Ledger:  book,
		Pause:   10 * time.Millisecond,
		Timeout: 10 * time.Second,
		Retry:   100 * time.Millisecond,
	}
	w.StartGuests(ctx, 1)
	return w, nil
}

func (w *writers) stop() error { return errors.Join(w.guests.Stop(), w.client.Stop()) }
