// SPDX-License-Identifier: Apache-2.0

package api

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

func (s *Server) serveV1Operations(w http.ResponseWriter, _ *http.Request) {
	v := s.currentView()
	if v == nil || v.View == nil {
		writeNotReady(w)
		return
	}
	writeJSON(w, http.StatusOK, OperationList{Version, v.listOperations()})
}

// listOperations returns all operations that the DCS knows, the newest request first.
func (v *view) listOperations() []Operation {
	now := v.describeOperations()
	out := append(append([]Operation{}, now.Schedule...), now.Reinits...)
	for _, op := range []*Operation{now.Operation, now.Restart, now.Procedure} {
		if op != nil {
			out = append(out, *op)
		}
	}
	for _, p := range v.View.Past.Value.Operations {
		if slices.ContainsFunc(out, func(op Operation) bool { return op.ID == p.ID }) {
			continue
		}
		op := describeOperation(p.Operation)
		for _, name := range p.Members {
			op.Steps = append(op.Steps, RestartStep{Member: name, Action: string(cluster.Restart), Done: p.State == cluster.Done})
		}
		out = append(out, *op)
	}
	for i := range out {
		out[i].Description = out[i].String()
	}
	slices.SortStableFunc(out, func(a, b Operation) int { return cmp.Compare(b.At, a.At) })
	return out
}
