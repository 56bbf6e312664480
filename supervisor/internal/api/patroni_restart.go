// SPDX-License-Identifier: Apache-2.0

package api

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// servePatroniRestart restarts PostgreSQL of the member that responds, as Patroni does: a leader
// does not switch over. The fields role, postgres_version and restart_pending are conditions for
// the restart. The field timeout has no effect, because every restart has limits.
func (s *Server) servePatroniRestart(w http.ResponseWriter, r *http.Request) {
	var at, role, version string
	var pending bool
	var timeout any
	f := bodyFields{
		"schedule": &at, "role": &role, "postgres_version": &version, "restart_pending": &pending, "timeout": &timeout,
	}.readBody(w, r)
	v := s.currentView()
	if v == nil || v.View == nil {
		writeNotReady(w)
		return
	}
	request := operation.Request{Kind: cluster.Restart}
	request.Restart = cluster.RestartRequest{Members: []string{v.Name}, Pending: pending, InPlace: true}
	if f == nil {
		f = addSchedule(&request, at, "")
	}
	switch {
	case f != nil:
	case at != "" && (role != "" || version != ""):
		f = badRequest("schedule: a scheduled restart cannot depend on role or postgres_version")
	case at == "" && !v.meetsConditions(role, version, pending):
		f = &failure{code: http.StatusServiceUnavailable, reason: "restart conditions are not satisfied"}
	}
	s.serveOperation(w, r, f, request)
}

// meetsConditions reports whether PostgreSQL of this member has a role, is older than a version,
// and waits for a restart. Empty conditions are always met.
func (v *view) meetsConditions(role, version string, pending bool) bool {
	self := v.View.Member(v.Name).Value
	if role == "master" {
		role = "primary"
	}
	if role != "" && role != patroniRole(self.Role) {
		return false
	}
	if version != "" && self.ServerVersion >= parseServerVersion(version) {
		return false
	}
	return !pending || len(self.PendingRestart) > 0
}

// parseServerVersion returns the number of a version: 170002 for "17.2". It returns 0 for any other
// text.
func parseServerVersion(text string) uint32 {
	major, minor, _ := strings.Cut(text, ".")
	a, err := strconv.ParseUint(major, 10, 16)
	if err != nil {
		return 0
	}
	b, _ := strconv.ParseUint(minor, 10, 13)
	return uint32(a*10000 + b)
}

// serveCancelRestart cancels the pending restart, or else the first scheduled restart.
func (s *Server) serveCancelRestart(w http.ResponseWriter, r *http.Request) {
	v := s.currentView()
	if v == nil {
		writeNotReady(w)
		return
	}
	id := v.scheduledOfKind(cluster.Restart)
	if last := v.lastRestart(); last != nil && last.State == string(cluster.Pending) {
		id = last.ID
	}
	if id == "" {
		writeError(w, http.StatusNotFound, "no restart is scheduled or under way")
		return
	}
	chooseOperation(r, id)
	s.serveCancel(w, r)
}
