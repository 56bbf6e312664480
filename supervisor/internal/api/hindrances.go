// SPDX-License-Identifier: Apache-2.0

package api

import (
	"net/http"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

func (s *Server) serveV1Hindrances(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, HindranceList{APIVersion: Version, Hindrances: s.ownHindrances()})
}

func (s *Server) ownHindrances() []Hindrance {
	if s.config.Hindrances == nil {
		return []Hindrance{}
	}
	return describeHindrances(s.config.Hindrances())
}

// restartHindrances returns what the leader's step of a restart would interrupt or lose. It returns
// nil if there is no such step, or if another member leads.
func (s *Server) restartHindrances(v *view, steps []RestartStep) []Hindrance {
	leader := v.leaderName()
	n := slices.IndexFunc(steps, func(step RestartStep) bool { return step.Member == leader })
	if n < 0 || leader != v.Name {
		return nil
	}
	if steps[n].Action != string(cluster.Switchover) {
		return s.ownHindrances()
	}
	forecast, err := s.config.Operator.PreviewSwitchover(operation.Request{Kind: cluster.Switchover, From: leader})
	if err != nil {
		return nil
	}
	return describeHindrances(forecast.Hindrances)
}

func describeHindrances(found []core.Hindrance) []Hindrance {
	out := []Hindrance{}
	for _, h := range found {
		out = append(out, Hindrance(h))
	}
	return out
}
