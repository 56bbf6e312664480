// SPDX-License-Identifier: Apache-2.0

package api

import (
	"net/http"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// Dismantling is the response to a DELETE of the cluster.
type Dismantling struct {
	APIVersion string `json:"apiVersion"`
	// Cluster is the name of the cluster.
	Cluster string `json:"cluster"`
	// Stop contains the members on which PostgreSQL stops. Keep is the member on which PostgreSQL
	// keeps running.
	Stop []string `json:"stop"`
	Keep string   `json:"keep"`
	// Begun is false after a dry run: the cluster could be dismantled, but nothing was changed.
	Begun bool `json:"begun"`
}

// serveDismantle begins to dismantle the cluster. The query parameter name contains the name of the
// cluster, so that nobody dismantles another cluster by mistake. With dry_run=true, it only checks
// whether this is possible.
func (s *Server) serveDismantle(w http.ResponseWriter, r *http.Request) {
	v := s.currentView()
	if v == nil || v.View == nil {
		writeNotReady(w)
		return
	}
	request := operation.Request{Kind: operation.Dismantle, By: callerName(r)}
	name := r.URL.Query().Get("name")
	dry, f := isDryRun(r)
	request.DryRun = dry
	if f == nil && name != v.Cluster {
		f = badRequest("name: this is the cluster %s, not %q", v.Cluster, truncateText(name))
	}
	if f == nil {
		_, f = s.submitRequest(r.Context(), request)
	}
	if f != nil {
		f.writeResponse(w)
		return
	}
	leader := v.View.Leader.Value.Holder
	answer := Dismantling{APIVersion: Version, Cluster: v.Cluster, Stop: []string{}, Keep: leader, Begun: !dry}
	for _, m := range v.View.Members {
		if m.Value.Name != leader {
			answer.Stop = append(answer.Stop, m.Value.Name)
		}
	}
	writeJSON(w, http.StatusOK, answer)
}

// isDryRun returns the query parameter dry_run.
func isDryRun(r *http.Request) (bool, *failure) {
	switch dry := r.URL.Query().Get("dry_run"); dry {
	case "", "false":
		return false, nil
	case "true":
		return true, nil
	default:
		return false, badRequest("dry_run: %q is not one of true, false", truncateText(dry))
	}
}

// dismantlingState returns how far the cluster is dismantled. It is empty if nobody dismantles the
// cluster.
func (v *view) dismantlingState() string {
	switch {
	case v.Dismantled:
		return string(cluster.Done)
	case v.View != nil && v.View.Config.Value.Dismantling:
		return string(cluster.Pending)
	}
	return ""
}

// GiveBackPath is the path at which the leader gives the cluster back to Patroni.
const GiveBackPath = "/v1/give-back"

// serveGiveBack lets the member of Patroni that the body names lead again.
func (s *Server) serveGiveBack(w http.ResponseWriter, r *http.Request) {
	request := operation.Request{Kind: operation.GiveBack}
	s.serveOperation(w, r, bodyFields{"member": &request.To}.readBody(w, r), request)
}
