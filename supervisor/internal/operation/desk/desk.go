// SPDX-License-Identifier: Apache-2.0

// Package desk takes the requests of operators: it gives them an ID, lets the engine plan them, and
// sends the transaction to the DCS.
package desk

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// DCS sends the transactions of requests. An error is a *cluster.Refusal if a compare did not hold.
type DCS interface {
	SendRequest(ctx context.Context, compares []cluster.Compare, writes []cluster.Write, what string) error
	GiveBack(ctx context.Context, member string, compares []cluster.Compare) error
}

// Postgres is the local PostgreSQL.
type Postgres interface {
	// Hindrances returns the reasons against a planned stop, as far as the plugin knows them.
	Hindrances(ctx context.Context, successors []core.Peer) ([]core.Hindrance, error)
}

// Desk takes the requests that reach one member.
type Desk struct {
	// Situation returns what the member knows now.
	Situation func() core.Situation
	DCS       DCS
	Postgres  Postgres
	Log       *slog.Logger
}

// Preview plans a request and changes nothing. The error is a *cluster.Refusal if the request would
// be refused.
func (d *Desk) Preview(r operation.Request) (operation.Change, error) {
	x := d.Situation()
	if x.View.SeenAt == 0 {
		return operation.Change{}, errors.New("the DCS has not been read yet")
	}
	r.ID, r.At = newID(), x.Wall
	c, refusal := operation.Plan(x, r)
	if refusal != nil {
		return c, refusal
	}
	return c, nil
}

func newID() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// Submit plans a request, and returns when it is stored in the DCS.
func (d *Desk) Submit(ctx context.Context, r operation.Request) (cluster.Operation, error) {
	d.awaitEndOfObjection(ctx, r)
	c, err := d.Preview(r)
	switch {
	case err != nil || r.DryRun:
		return c.Operation, err
	case r.Kind == operation.GiveBack:
		if err := d.DCS.GiveBack(ctx, r.To, c.Compares); err != nil {
			return c.Operation, errors.New(err.Error()) // no refusal: adopt --give-back exits with 7 whenever the key stays
		}
		return c.Operation, nil
	case len(c.Writes) == 0:
		return c.Operation, nil
	case r.Kind == operation.Forget:
		d.Log.Warn("member forgotten", "member", r.To, "by", r.By)
	case r.Kind == operation.Dismantle:
		d.Log.Warn("cluster is being dismantled", "by", r.By)
	}
	return c.Operation, d.DCS.SendRequest(ctx, c.Compares, c.Writes, c.Writes[0].Key)
}

// awaitEndOfObjection waits a moment if only self-tests speak against a switchover. Their results
// may be from before a repair.
func (d *Desk) awaitEndOfObjection(ctx context.Context, r operation.Request) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(core.ObjectionPatience))
	defer cancel()
	for {
		x := d.Situation()
		_, refusal := operation.Plan(x, r)
		if refusal == nil || refusal.Reason != x.Objection(r.Operation()) || !sleep.WithContext(ctx, 50*time.Millisecond) {
			return
		}
	}
}

// PreviewSwitchover returns what a switchover would do now. The error is a *cluster.Refusal if
// another member must be asked.
func (d *Desk) PreviewSwitchover(r operation.Request) (core.Forecast, error) {
	d.awaitEndOfObjection(context.Background(), r)
	x := d.Situation()
	if _, refusal := operation.Plan(x, r); refusal != nil {
		return core.Forecast{Blocker: refusal.Reason}, nil
	}
	forecast, refusal := x.Forecast(r.Operation())
	if refusal != nil {
		return forecast, refusal
	}
	if forecast.Blocker != "" {
		return forecast, nil
	}
	var successors []core.Peer // without a named candidate, the choice may still change
	for _, record := range x.View.Members {
		m := record.Value
		unfit := slices.ContainsFunc(forecast.Unfit, func(u core.Unfit) bool { return u.Name == m.Name })
		if m.Name == forecast.To || r.To == "" && m.Name != forecast.From && !unfit {
			successors = append(successors, core.Peer{Name: m.Name, Host: m.Host, Port: m.Port})
		}
	}
	forecast.Hindrances = d.askHindrances(successors)
	return forecast, nil
}

// Hindrances returns what a restart in place of the primary, or a reinit of the standby, would
// interrupt or lose.
func (d *Desk) Hindrances() []core.Hindrance { return d.askHindrances(nil) }

// hindranceTimeout is how long PostgreSQL may take to report the reasons against a stop.
const hindranceTimeout = 3 * time.Second

func (d *Desk) askHindrances(successors []core.Peer) []core.Hindrance {
	ctx, cancel := context.WithTimeout(context.Background(), hindranceTimeout)
	defer cancel()
	found, err := d.Postgres.Hindrances(ctx, successors)
	if err != nil {
		return []core.Hindrance{{What: "the work and the replication slots of PostgreSQL could not be examined: " + err.Error()}}
	}
	return found
}
