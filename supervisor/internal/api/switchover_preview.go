// SPDX-License-Identifier: Apache-2.0

package api

import (
	"net/http"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// serveV1Switchover responds with what a switchover would do now. The query parameters leader and
// candidate have the same meaning as in the body of POST /switchover.
func (s *Server) serveV1Switchover(w http.ResponseWriter, r *http.Request) {
	v, q := s.currentView(), r.URL.Query()
	if v == nil {
		writeNotReady(w)
		return
	}
	f, err := s.config.Operator.PreviewSwitchover(
		operation.Request{Kind: cluster.Switchover, From: q.Get("leader"), To: q.Get("candidate")},
	)
	if err != nil {
		failureFromError(err).writeResponse(w)
		return
	}
	writeJSON(w, http.StatusOK, v.describeForecast(f))
}

func (v *view) describeForecast(f core.Forecast) Forecast {
	out := Forecast{
		APIVersion: Version, Leader: v.leaderName(), Candidate: f.To, Possible: f.Blocker == "", Blocker: f.Blocker,
		ReceiveLag: f.ReceiveLag, ReplayLag: f.ReplayLag, Poolers: emptyIfNil(f.Poolers), Unfit: []Unfit{},
		GapSeconds: optionalSeconds(v.Handover.Gap()), Hindrances: describeHindrances(f.Hindrances),
	}
	for _, u := range f.Unfit {
		out.Unfit = append(out.Unfit, Unfit(u))
	}
	return out
}

func describeHandover(h status.Handover) *Handover {
	out := &Handover{
		From:        h.From,
		Stages:      []Stage{},
		Over:        h.IsOver(),
		GapSeconds:  optionalSeconds(h.Gap()),
		WaitSeconds: optionalSeconds(h.Wait()),
	}
	for i, took := range h.StageTimes {
		out.Stages = append(out.Stages, Stage{status.Stage(i).String(), toSeconds(took)})
	}
	return out
}

// optionalSeconds converts a time span to seconds. It returns nil, which is null in JSON, for 0:
// the time is not known.
func optionalSeconds(s cluster.Span) *float64 {
	if s == 0 {
		return nil
	}
	out := toSeconds(s)
	return &out
}
