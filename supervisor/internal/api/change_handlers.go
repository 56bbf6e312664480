// SPDX-License-Identifier: Apache-2.0

package api

import (
	"cmp"
	"encoding/json"
	"net/http"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// serveSwitchover requests a switchover. The body may have leader, candidate, cut_clients,
// scheduled_at and window.
func (s *Server) serveSwitchover(w http.ResponseWriter, r *http.Request) {
	var leader, candidate, at, window string
	var cut bool
	f := bodyFields{
		"leader": &leader, "candidate": &candidate, "cut_clients": &cut, "scheduled_at": &at, "window": &window,
	}.readBody(w, r)
	request := operation.Request{Kind: cluster.Switchover, From: leader, To: candidate, Force: cut}
	if f == nil {
		f = addSchedule(&request, at, window)
	}
	switch {
	case f != nil:
	case leader != "" && leader == candidate:
		f = badRequest("candidate: %q is the leader that is to be replaced", truncateText(leader))
	}
	s.serveOperation(w, r, f, request)
}

// serveFailover requests that a member becomes the leader while there is no leader. If the body
// names a leader, it requests a switchover, as Patroni does.
func (s *Server) serveFailover(w http.ResponseWriter, r *http.Request) {
	var leader, candidate string
	var force bool
	f := bodyFields{"leader": &leader, "candidate": &candidate, "accept_data_loss": &force}.readBody(w, r)
	switch {
	case f != nil:
	case candidate == "":
		f = badRequest("candidate: a failover needs the name of the member to lead")
	case force && leader != "":
		f = badRequest("accept_data_loss: with a leader named, this is a switchover, which loses nothing")
	}
	kind := cluster.Failover
	if leader != "" {
		kind = cluster.Switchover
	}
	s.serveOperation(w, r, f, operation.Request{Kind: kind, From: leader, To: candidate, Force: force})
}

// serveReinitialize requests that a copy of another member's data replaces the data directory of a
// member. The field member in the body names that member; the default is the member that responds.
// The field from names the member to copy, and from_leader stands for the leader. The response does
// not wait for the end unless the query has wait=true, because copying may take hours.
func (s *Server) serveReinitialize(w http.ResponseWriter, r *http.Request) {
	var member, from string
	var force, fromLeader bool
	f := bodyFields{
		"member": &member, "from": &from, "force": &force, "from-leader": &fromLeader, "from_leader": &fromLeader,
	}.readBody(w, r)
	if v := s.currentView(); v != nil {
		member = cmp.Or(member, v.Name)
		if fromLeader {
			from = cmp.Or(from, v.leaderName())
		}
	}
	doNotWaitByDefault(r)
	s.serveOperation(w, r, f, operation.Request{Kind: cluster.Reinit, From: from, To: member})
}

// serveCancel cancels a pending or scheduled operation. The query parameter id is its ID. The query
// parameter member names the member whose reinit is to be cancelled. The response contains the
// operation as it ended, or says why the operation continues.
func (s *Server) serveCancel(w http.ResponseWriter, r *http.Request) {
	v := s.currentView()
	if v == nil {
		writeNotReady(w)
		return
	}
	if !v.isOperationPending() {
		writeError(w, http.StatusNotFound, "no switchover is scheduled, and no other operation is pending")
		return
	}
	q := r.URL.Query()
	op, f := s.submitRequest(r.Context(),
		operation.Request{Kind: operation.Cancel, To: cmp.Or(q.Get("id"), q.Get("member")), By: callerName(r)})
	switch {
	case f != nil && f.code == http.StatusPreconditionFailed:
		(&failure{http.StatusConflict, f.reason, v.pendingOperation()}).writeResponse(w)
	case f != nil:
		f.writeResponse(w)
	default:
		writeJSON(w, http.StatusOK, Accepted{Version, op.Kind + " cancelled", op})
	}
}

// serveConfirm answers the question that an operation asks. The body has id and question.
func (s *Server) serveConfirm(w http.ResponseWriter, r *http.Request) {
	request := operation.Request{Kind: operation.Confirm}
	s.serveOperation(w, r, bodyFields{"id": &request.To, "question": &request.From}.readBody(w, r), request)
}

// serveForgetMember removes a member that will not come back. The query parameter member contains
// its name. With dry_run=true, it only checks whether the member may be removed.
func (s *Server) serveForgetMember(w http.ResponseWriter, r *http.Request) {
	request := operation.Request{Kind: operation.Forget, To: r.URL.Query().Get("member"), By: callerName(r)}
	dry, f := isDryRun(r)
	request.DryRun = dry
	if f == nil && request.To == "" {
		f = badRequest("member: name the member to forget")
	}
	if f == nil {
		_, f = s.submitRequest(r.Context(), request)
	}
	if f != nil {
		f.writeResponse(w)
		return
	}
	writeJSON(w, http.StatusOK, Forgotten{Version, request.To, !request.DryRun})
}

// Forgotten is the response to a DELETE of a member.
type Forgotten struct {
	APIVersion string `json:"apiVersion"`
	// Member is the name of the member.
	Member string `json:"member"`
	// Forgotten is false after a dry run: the member could be removed, but was not removed.
	Forgotten bool `json:"forgotten"`
}

// changeConfiguration changes the settings that can be changed at run time, in the format of
// Patroni: either pause, or PostgreSQL parameters for the whole cluster.
func (s *Server) changeConfiguration(w http.ResponseWriter, r *http.Request) {
	var pause, postgresql json.RawMessage
	f := bodyFields{"pause": &pause, "postgresql": &postgresql}.readBody(w, r)
	switch {
	case f != nil:
	case len(postgresql) > 0 && len(pause) > 0:
		f = badRequest("change pause and postgresql in two requests")
	case len(postgresql) > 0:
		f = s.changePatroniParameters(r, postgresql, false)
	default:
		s.changePause(w, r, pause)
		return
	}
	if f != nil {
		f.writeResponse(w)
		return
	}
	writeJSON(w, http.StatusOK, s.describeConfiguration(s.currentView()))
}

func (s *Server) changePause(w http.ResponseWriter, r *http.Request, pause json.RawMessage) {
	var f *failure
	request := operation.Request{By: callerName(r)}
	switch string(pause) {
	case "":
		f = badRequest("nothing to change: give pause or postgresql")
	case "true":
		request.Kind = operation.Pause
	case "false", "null":
		request.Kind = operation.Resume
	default:
		f = badRequest("pause: must be true, false or null")
	}
	if f == nil {
		_, f = s.submitRequest(r.Context(), request)
	}
	if f != nil {
		f.writeResponse(w)
		return
	}
	c := s.describeConfiguration(s.currentView())
	c.Pause = request.Kind == operation.Pause
	writeJSON(w, http.StatusOK, c)
}
