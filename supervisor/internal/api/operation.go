// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// Operations takes the requests of operators: see desk.Desk. An error that contains a
// *cluster.Refusal becomes status code 412, and any other one 503.
type Operations interface {
	Submit(context.Context, operation.Request) (cluster.Operation, error)
	Preview(operation.Request) (operation.Change, error)
	PreviewSwitchover(operation.Request) (core.Forecast, error)
}

const (
	// submitWait limits how long it may take to write a request to the DCS.
	submitWait = 8 * time.Second
	// operationWait is how long a response waits for the end of an operation.
	operationWait = 65 * time.Second
	// operationPoll is the interval at which the server reads the snapshot while it waits.
	operationPoll = 20 * time.Millisecond
)

// pendingOperation returns the handover that has not ended yet, or nil if there is none.
func (v *view) pendingOperation() *Operation {
	if op := v.lastOperation(); op != nil && op.State == string(cluster.Pending) {
		return op
	}
	return nil
}

// isOperationPending reports whether an operation is under way or scheduled.
func (v *view) isOperationPending() bool {
	all := v.describeOperations()
	return len(all.Pending()) > 0 || len(all.Waiting()) > 0
}

func (v *view) describeOperations() OperationStatus {
	return OperationStatus{Version, v.lastOperation(), v.lastReinits(), v.lastRestart(), v.describeSchedule(), v.lastProcedure()}
}

// serveOperation submits a request. It responds when the operation has ended, or at once with
// wait=false. If f is not nil, an earlier check has failed: it responds with f and does not submit
// the request.
func (s *Server) serveOperation(w http.ResponseWriter, r *http.Request, f *failure, request operation.Request) {
	wait, bad := parseWait(r)
	if f == nil {
		f = bad
	}
	if f != nil {
		f.writeResponse(w)
		return
	}
	request.By = callerName(r)
	op, f := s.submitRequest(r.Context(), request)
	switch {
	case f != nil:
		f.writeResponse(w)
	case !request.ScheduledAt.IsZero():
		op.ScheduledAt, op.Until = formatTime(request.ScheduledAt), formatTime(request.ScheduledAt.Add(request.Window))
		writeJSON(w, http.StatusAccepted, Accepted{Version, op.Kind + " scheduled", op})
	case op.State == string(cluster.Done):
		writeOperationResult(w, op)
	case !wait:
		writeJSON(w, http.StatusAccepted, Accepted{Version, op.Kind + " accepted", op})
	default:
		s.awaitOperation(w, r, op)
	}
}

func parseWait(r *http.Request) (bool, *failure) {
	switch wait := r.URL.Query().Get("wait"); wait {
	case "", "true":
		return true, nil
	case "false":
		return false, nil
	default:
		return false, badRequest("wait: %q is not one of true, false", truncateText(wait))
	}
}

// submitRequest passes a request to the engine. While one request is being submitted, other callers
// get an error at once. If the engine does not answer, the caller waits for submitWait.
func (s *Server) submitRequest(ctx context.Context, request operation.Request) (*Operation, *failure) {
	v := s.currentView()
	if v == nil {
		return nil, &failure{
			code:   http.StatusServiceUnavailable,
			reason: "the supervisor has just started and has observed nothing yet",
		}
	}
	if v.View != nil {
		if pending, refused := operation.Conflict(v.View, request); refused != nil {
			return nil, &failure{http.StatusConflict, refused.Reason, describeOperation(pending)}
		}
	}
	select {
	case s.submitSlot <- struct{}{}:
	default:
		return nil, &failure{code: http.StatusConflict, reason: "another request is being written to the DCS"}
	}
	op, f := s.submitWithTimeout(ctx, request)
	s.logChange(request, f)
	return op, f
}

// logChange logs a requested change, and why it was not accepted if f is not nil.
func (s *Server) logChange(r operation.Request, f *failure) {
	entry := s.config.Log.With(
		"change", r.Kind, "by", r.By, "from", r.From, "to", r.To, "force", r.Force, "dry_run", r.DryRun,
	)
	if !r.ScheduledAt.IsZero() {
		entry = entry.With("scheduled_at", formatTime(r.ScheduledAt), "window", r.Window.String())
	}
	if f != nil {
		entry.Warn("requested change not accepted", "reason", f.reason)
	} else {
		entry.Info("requested change accepted")
	}
}

type submitResult struct {
	operation cluster.Operation
	err       error
}

func (s *Server) submitWithTimeout(ctx context.Context, request operation.Request) (*Operation, *failure) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), submitWait)
	answer := make(chan submitResult, 1)
	go func() {
		defer func() { <-s.submitSlot }()
		op, err := s.config.Operator.Submit(ctx, request)
		answer <- submitResult{op, err}
	}()
	defer cancel()
	select {
	case a := <-answer:
		if a.err != nil {
			return nil, failureFromError(a.err)
		}
		return describeOperation(a.operation), nil
	case <-ctx.Done():
		return nil, &failure{
			code: http.StatusServiceUnavailable,
			reason: "the supervisor did not take the request in time; it may still have been written: look " +
				"before you ask again",
		}
	}
}

// failureFromError returns an error with status code 412 if the request was refused, and with 503
// if the DCS did not store the request.
func failureFromError(err error) *failure {
	var refused *cluster.Refusal
	if errors.As(err, &refused) {
		return &failure{code: http.StatusPreconditionFailed, reason: refused.Reason}
	}
	return &failure{code: http.StatusServiceUnavailable, reason: err.Error()}
}

// awaitOperation responds when the operation has ended.
func (s *Server) awaitOperation(w http.ResponseWriter, r *http.Request, op *Operation) {
	ctx, cancel := context.WithTimeout(r.Context(), operationWait)
	defer cancel()
	tick := time.NewTicker(operationPoll)
	defer tick.Stop()
	seen := false
	for {
		now := s.currentView().describeOperations().LatestLike(op)
		switch {
		case now != nil && now.ID == op.ID && now.State != string(cluster.Pending):
			writeOperationResult(w, now)
			return
		case now != nil && now.ID == op.ID:
			seen = true
		case seen:
			(&failure{http.StatusServiceUnavailable, describeReplacement(op, now), now}).writeResponse(w)
			return
		}
		select {
		case <-ctx.Done():
			(&failure{http.StatusServiceUnavailable, fmt.Sprintf("%s has not ended within %s; it goes on", op.Kind, operationWait), op}).writeResponse(
				w,
			)
			return
		case <-tick.C:
		}
	}
}

// describeReplacement says which operation has replaced an operation.
func describeReplacement(op, by *Operation) string {
	text := op.Kind + " was replaced by another operation"
	if by == nil {
		return text
	}
	return text + ": " + by.String()
}

func writeOperationResult(w http.ResponseWriter, op *Operation) {
	if op.State == string(cluster.Done) {
		writeJSON(w, http.StatusOK, Accepted{Version, op.describeState(), op})
		return
	}
	(&failure{http.StatusServiceUnavailable, op.describeState(), op}).writeResponse(w)
}

func (o *Operation) describeState() string {
	text := fmt.Sprintf("%s %s", o.Kind, o.State)
	if o.Result != "" {
		text += ": " + o.Result
	}
	return text
}
