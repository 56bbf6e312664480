// SPDX-License-Identifier: Apache-2.0

package api

import (
	"errors"
	"net/http"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// serveRestart requests a restart of PostgreSQL on one or more members. The response does not wait
// for the end unless the query has wait=true, because a restart of many members may take long.
func (s *Server) serveRestart(w http.ResponseWriter, r *http.Request) {
	var at, window string
	request := operation.Request{Kind: cluster.Restart}
	want := &request.Restart
	f := bodyFields{
		"members": &want.Members, "pending": &want.Pending, "in_place": &want.InPlace, "anyway": &want.Force,
		"scheduled_at": &at, "window": &window,
	}.readBody(w, r)
	if f == nil {
		f = addSchedule(&request, at, window)
	}
	doNotWaitByDefault(r)
	s.serveOperation(w, r, f, request)
}

// doNotWaitByDefault makes the response to a request wait for the end of the operation only if the
// query has wait=true.
func doNotWaitByDefault(r *http.Request) {
	q := r.URL.Query()
	if !q.Has("wait") {
		q.Set("wait", "false")
		r.URL.RawQuery = q.Encode()
	}
}

// serveV1Restart responds with what a restart would do now. The query parameters are the fields of
// POST /v1/restart, with member once for each member.
func (s *Server) serveV1Restart(w http.ResponseWriter, r *http.Request) {
	v, q := s.currentView(), r.URL.Query()
	if v == nil || v.View == nil {
		writeNotReady(w)
		return
	}
	want := cluster.RestartRequest{
		Members: q["member"], Pending: q.Get("pending") == "true", InPlace: q.Get("in_place") == "true",
		Force: q.Get("anyway") == "true",
	}
	out := RestartPlan{APIVersion: Version, Possible: true, Steps: []RestartStep{}}
	plan, err := s.config.Operator.Preview(operation.Request{Kind: cluster.Restart, Restart: want})
	var refused *cluster.Refusal
	switch {
	case errors.As(err, &refused):
		out.Possible, out.Blocker = false, refused.Reason
	case err != nil:
		failureFromError(err).writeResponse(w)
		return
	default:
		out.Steps = v.describeSteps(plan.Restart)
		out.Hindrances = s.restartHindrances(v, out.Steps)
	}
	writeJSON(w, http.StatusOK, out)
}

// lastRestart returns the last restart that somebody requested, or nil if there was none.
func (v *view) lastRestart() *Operation {
	if v.View == nil || !v.View.Restart.Exists() {
		return nil
	}
	r := v.View.Restart.Value
	op := describeOperation(r.Operation)
	op.Steps = v.describeSteps(r)
	if strings.HasPrefix(v.Handover.ID, r.ID+"-") {
		op.Handover = describeHandover(v.Handover)
	}
	return op
}

func (v *view) describeSteps(r cluster.RollingRestart) []RestartStep {
	out := []RestartStep{}
	for _, s := range operation.RestartSteps(v.View, r) {
		action := string(cluster.Restart)
		if s.Leads && !s.Done && !r.InPlace {
			action = string(cluster.Switchover)
		}
		out = append(out, RestartStep{s.Member, action, s.Done})
	}
	return out
}
