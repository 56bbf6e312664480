// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// recentAnswerAge is how recently an endpoint must have answered so that a commit may go to it
// without a check.
const recentAnswerAge = time.Second

// Compare is a condition of a commit: the last write to the key must have this revision. 0 means
// that the key must not exist.
type Compare struct {
	Key      string
	Revision int64
}

// Write is a change of one key.
type Write struct {
	Key    string
	Value  []byte
	Delete bool
}

// Result is the answer to a commit that etcd applied or refused.
type Result struct {
	// Applied reports whether the writes were made. It is false if a condition was not met.
	Applied bool
	// Revision is the revision of the commit. It is 0 if the commit was not applied.
	Revision int64
	// Current contains the compared keys that existed when the condition failed.
	Current []KeyValue
}

// Commit makes all writes if all conditions are met, and otherwise none. It sends the commit again
// only if it is certain that etcd never applies the earlier attempt. After ErrUnknown the commit
// may have been applied. After ErrUnavailable, ErrDenied and ErrInvalid nothing was changed.
func (s *Store) Commit(ctx context.Context, compares []Compare, writes []Write) (Result, error) {
	end, err := s.beginRequest()
	if err != nil {
		return Result{}, err
	}
	defer end()
	ctx, cancel := s.withRequestTimeout(ctx)
	defer cancel()
	var last error
	for {
		resp, sent, err := s.tryCommit(ctx, compares, writes)
		if err == nil {
			s.noteRevision(resp.Header.Revision)
			s.raftTerm.Store(resp.Header.RaftTerm)
			return toResult(resp), nil
		}
		if sent {
			return Result{}, fmt.Errorf("%w: %w", ErrUnknown, withRemedy(err))
		}
		if ctx.Err() == nil || last == nil {
			last = err
		}
		if err := s.waitForRetry(ctx, err, last); err != nil {
			return Result{}, err
		}
	}
}

// tryCommit sends the transaction to one live endpoint. It sends the transaction a second time only
// if etcd refused the token.
func (s *Store) tryCommit(
	ctx context.Context,
	compares []Compare,
	writes []Write,
) (resp *clientv3.TxnResponse, sent bool, err error) {
	e, err := s.findLiveEndpoint(ctx)
	if err != nil {
		return nil, false, err
	}
	ctx, cancel := s.untilNewLeader(ctx, e)
	defer cancel()
	sent, err = e.callChecked(ctx, func(ctx context.Context) (err error) {
		resp, err = e.client.Txn(ctx).
			If(txnConditions(compares)...).
			Then(txnWrites(writes)...).
			Else(txnReads(compares)...).
			Commit()
		return err
	})
	if err != nil && errors.Is(context.Cause(ctx), errNewLeader) {
		return nil, sent, errNewLeader // the endpoint itself answers
	}
	e.suspect.Store(err != nil)
	return resp, sent, err
}

// findLiveEndpoint returns an endpoint that has answered a moment ago.
func (s *Store) findLiveEndpoint(ctx context.Context) (*endpoint, error) {
	if e := s.byPreference()[0]; !e.suspect.Load() && e.connection.heardWithin(recentAnswerAge) {
		return e, nil
	}
	a, err := hedgedRead(ctx, s, func(ctx context.Context, e *endpoint) (struct{}, error) {
		_, err := e.checkStatus(ctx)
		return struct{}{}, err
	})
	return a.from, err
}

// waitForRetry waits a moment before the next try of a request that had no effect. It returns an
// error if there must be no next try.
func (s *Store) waitForRetry(ctx context.Context, err, last error) error {
	switch classifyError(err) {
	case denied:
		return fmt.Errorf("%w: %w", ErrDenied, withRemedy(err))
	case malformed:
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	select {
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrUnavailable, withRemedy(last))
	case <-s.closed:
		return fmt.Errorf("%w: %w", ErrUnavailable, ErrClosed)
	case <-time.After(retryDelay):
		return nil
	}
}

func txnConditions(compares []Compare) []clientv3.Cmp {
	out := make([]clientv3.Cmp, len(compares))
	for i, c := range compares {
		out[i] = clientv3.Compare(clientv3.ModRevision(c.Key), "=", c.Revision)
	}
	return out
}

func txnWrites(writes []Write) []clientv3.Op {
	out := make([]clientv3.Op, len(writes))
	for i, w := range writes {
		if w.Delete {
			out[i] = clientv3.OpDelete(w.Key)
		} else {
			out[i] = clientv3.OpPut(w.Key, string(w.Value))
		}
	}
	return out
}

// txnReads returns operations that read each compared key once. The answer to a conflict contains
// these keys.
func txnReads(compares []Compare) []clientv3.Op {
	var out []clientv3.Op
	asked := make(map[string]bool, len(compares))
	for _, c := range compares {
		if !asked[c.Key] {
			asked[c.Key] = true
			out = append(out, clientv3.OpGet(c.Key))
		}
	}
	return out
}

func toResult(resp *clientv3.TxnResponse) Result {
	if resp.Succeeded {
		return Result{Applied: true, Revision: resp.Header.Revision}
	}
	var r Result
	for _, op := range resp.Responses {
		r.Current = append(r.Current, keyValues(op.GetResponseRange().GetKvs())...)
	}
	return r
}
