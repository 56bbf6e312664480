// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// tellRouters tells every router where the primary is. It waits for none of them. A slow router
// gets only the latest routes when it is ready.
func (l *Loop) tellRouters(ctx context.Context, r core.Routes) {
	for _, router := range l.Routers {
		l.lanes.runLatest("router "+router.Name(), func() { l.applyRoutes(ctx, router, r) })
	}
}

// maxDemotionDelay is how long routers may delay a demotion.
const maxDemotionDelay = 500 * time.Millisecond

// tellRoutersAndWait tells every router where the primary is, and waits until all have done it.
// Routes without a primary come before a stop, and then it also waits for the other hosts.
func (l *Loop) tellRoutersAndWait(ctx context.Context, r core.Routes) {
	enough := time.After(maxDemotionDelay)
	told := make(chan struct{}, len(l.Routers))
	for _, router := range l.Routers {
		l.lanes.runLatest("router "+router.Name(), func() {
			l.applyRoutes(ctx, router, r)
			told <- struct{}{}
		})
	}
	for range l.Routers {
		select {
		case <-told:
		case <-enough:
			return
		}
	}
	if r.Primary == nil {
		l.waitUntilStopIsKnown(ctx)
	}
}

// maxNewsDelay is how long a stop waits for the DCS to show it. pushTime is what a supervisor
// usually needs to tell its routers.
const maxNewsDelay, pushTime = 50 * time.Millisecond, 5 * time.Millisecond

// waitUntilStopIsKnown gives the routers of the other hosts time to learn from this member's record
// that the primary stops. Otherwise they send the clients that connect again to a PostgreSQL that
// refuses them.
func (l *Loop) waitUntilStopIsKnown(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxNewsDelay)
	defer cancel()
	l.inbox.wakeLoop()
	for sleep.WithContext(ctx, time.Millisecond) {
		s := l.Snapshot()
		if s != nil && s.View != nil && s.View.Member(l.Policy.Self.Name).Value.Job == string(core.ActStop) {
			sleep.WithContext(ctx, pushTime)
			return
		}
	}
}

// routeTimeout is how long one router may take.
const routeTimeout = 5 * time.Second

func (l *Loop) applyRoutes(life context.Context, router Router, r core.Routes) {
	ctx, cancel := context.WithTimeout(life, routeTimeout)
	defer cancel()
	err := router.Apply(ctx, r)
	switch {
	case life.Err() != nil:
		return
	case err != nil && ctx.Err() != nil: // gRPC has several codes for an ended context
		err = fmt.Errorf("no answer within %s", routeTimeout)
	}
	l.logRouterError(router.Name(), err)
}

// pluginStates returns the state of all plugins. A router that did not accept the last routes
// counts as not healthy, even if it reports that it is healthy. The same is true for a DCS that
// cannot be read or written.
func (l *Loop) pluginStates() []status.Plugin {
	all := l.Plugins()
	for i, p := range all {
		if !p.Healthy {
			continue
		}
		if trouble, _ := l.routerErrors.Load(p.Name); trouble != nil && trouble != "" {
			all[i].Healthy, all[i].Message = false, fmt.Sprintf("the plugin does not know where the primary is: %s", trouble)
		}
		if trouble := l.DCS.Problem(); p.Kind == status.KindDCS && trouble != "" {
			all[i].Healthy, all[i].Message = false, trouble
		}
	}
	return all
}

// logRouterError logs the error of a router when it changes.
func (l *Loop) logRouterError(router string, err error) {
	now := ""
	if err != nil {
		now = err.Error()
	}
	before, _ := l.routerErrors.Swap(router, now)
	switch {
	case before == now || before == nil && now == "":
	case now == "":
		l.Log.Info("router updated again", "router", router)
	default:
		l.Log.Warn("router not updated", "router", router, "error", now)
	}
}

// poolersLane is the lane for the requests to all poolers, so that only the last request is carried
// out.
const poolersLane = "poolers"

// holdBack makes every pooler hold clients back, and reports the result.
func (l *Loop) holdBack(ctx context.Context, a core.Action) {
	wait, hold := l.policy.HoldBackPatience(), l.policy.HoldBackSpan()
	l.lanes.runLatest(poolersLane, func() {
		err := l.callPoolers(ctx, time.Duration(wait)+time.Second, func(ctx context.Context, r Router) error {
			return r.Pause(ctx, a.Epoch, wait, hold)
		})
		stuck := ""
		if err != nil {
			l.Log.Warn("poolers do not hold clients back", "error", err)
			stuck = err.Error()
		}
		l.inbox.changeAndWake(func(in *inbox) { in.o.Poolers.Held, in.o.Poolers.Stuck = a.Operation, stuck })
	})
}

// letGo lets clients continue after the routers know the new primary.
func (l *Loop) letGo(ctx context.Context, a core.Action) {
	hold := time.Duration(l.policy.HoldBackSpan())
	l.lanes.runLatest(poolersLane, func() {
		l.tellRoutersAndWait(ctx, *a.Routes)
		err := l.callPoolers(
			ctx,
			5*time.Second,
			func(ctx context.Context, r Router) error { return r.Resume(ctx, a.Epoch) },
		)
		if err != nil {
			l.Log.Warn("poolers still hold clients back, and release the clients by themselves",
				"after", hold, "error", err)
		}
		l.inbox.changeAndWake(func(in *inbox) { in.o.Poolers = core.Poolers{} })
	})
}

// callPoolers calls ask for every pooler at the same time and returns all errors.
func (l *Loop) callPoolers(ctx context.Context, limit time.Duration, ask func(context.Context, Router) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	errs := make([]error, len(l.Routers))
	var asked sync.WaitGroup
	for i, r := range l.Routers {
		if r.IsPooler() {
			asked.Go(func() {
				if err := ask(ctx, r); err != nil {
					errs[i] = fmt.Errorf("%s: %w", r.Name(), err)
				}
			})
		}
	}
	asked.Wait()
	return errors.Join(errs...)
}
