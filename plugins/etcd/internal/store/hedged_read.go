// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"time"
)

const (
	// hedgeDelay is how long an endpoint may stay silent before the next endpoint is asked as well.
	hedgeDelay = 150 * time.Millisecond
	// retryDelay is the time between two tries.
	retryDelay = 50 * time.Millisecond
)

// answer is the answer of one endpoint.
type answer[T any] struct {
	from  *endpoint
	value T
	err   error
}

// hedgedRead sends a request to the endpoints in order and returns the first success. It asks the
// next endpoint as soon as one fails or stays silent for hedgeDelay. So it is only for requests
// that may safely be sent more than once. When all endpoints have failed, it starts again with the
// first one. It gives up when the context ends, or when an error shows that another try cannot
// help.
func hedgedRead[T any](
	ctx context.Context,
	s *Store,
	ask func(context.Context, *endpoint) (T, error),
) (answer[T], error) {
	var last error
	for {
		a, err := askEachOnce(ctx, s.byPreference(), ask)
		if err == nil {
			return a, nil
		}
		if ctx.Err() == nil || last == nil {
			last = err
		}
		if err := s.waitForRetry(ctx, err, last); err != nil {
			return a, err
		}
	}
}

// askEachOnce asks each endpoint once. It returns the first success, or the last failure.
func askEachOnce[T any](
	ctx context.Context,
	eps []*endpoint,
	ask func(context.Context, *endpoint) (T, error),
) (answer[T], error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan answer[T], len(eps))
	next := time.NewTimer(0)
	defer next.Stop()
	asked, open := 0, 0
	for {
		select {
		case <-next.C:
			if asked == len(eps) {
				continue
			}
			e := eps[asked]
			asked++
			open++
			go func() {
				v, err := ask(ctx, e)
				answers <- answer[T]{e, v, err}
			}()
			next.Reset(hedgeDelay)
		case a := <-answers:
			open--
			a.from.suspect.Store(a.err != nil)
			if a.err == nil {
				markSlower(eps[:asked], a.from)
				return a, nil
			}
			if open == 0 && asked == len(eps) {
				return a, a.err
			}
			next.Reset(0)
		}
	}
}

// markSlower marks slow endpoints as suspect. These endpoints got the request before the winner and
// are still silent. Suspect endpoints are asked last until they answer again.
func markSlower(asked []*endpoint, winner *endpoint) {
	for _, e := range asked {
		if e == winner {
			return
		}
		e.suspect.Store(true)
	}
}
