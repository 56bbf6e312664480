// SPDX-License-Identifier: Apache-2.0

package api

import (
	"fmt"
	"math"
	"net/http"
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/story"
)

// Event is something that a member saw or did when the leader changed.
type Event = events.Event

// EventList is the document /v1/events: the events of all members, the oldest first.
type EventList struct {
	APIVersion string  `json:"apiVersion"`
	Events     []Event `json:"events"`
}

// Explanation is the document /v1/explain: why the leader changed, and what that meant for clients.
type Explanation struct {
	APIVersion string `json:"apiVersion"`
	Cluster    string `json:"cluster"`
	story.Explanation
}

// eventRecords returns what all members have recorded, as far as this member knows. It does not
// block.
func (s *Server) eventRecords() []events.Record {
	if s.config.Events == nil {
		return nil
	}
	return s.config.Events()
}

func (s *Server) serveV1Events(w http.ResponseWriter, r *http.Request) {
	epoch, err := epochOf(r)
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	first, last := epoch, epoch
	if epoch == 0 {
		last = math.MaxUint64
	}
	writeJSON(w, http.StatusOK, EventList{Version, events.OfEpochs(s.eventRecords(), first, last)})
}

func (s *Server) serveV1Explain(w http.ResponseWriter, r *http.Request) {
	epoch, err := epochOf(r)
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	v := s.currentView()
	if v == nil || v.View == nil {
		writeNotReady(w)
		return
	}
	e, found := story.Tell(v.Snapshot, s.eventRecords(), epoch)
	switch {
	case found:
		writeJSON(w, http.StatusOK, Explanation{Version, v.Cluster, e})
	case epoch == 0:
		writeError(w, http.StatusNotFound, "the cluster has had no leader yet")
	default:
		writeError(w, http.StatusNotFound, fmt.Sprintf(
			"the history has no epoch %d: pgvigil history lists the epochs whose leaders accepted writes", epoch))
	}
}

// epochOf returns the parameter "epoch" of a request. It returns 0 if there is none.
func epochOf(r *http.Request) (cluster.Epoch, error) {
	text := r.URL.Query().Get("epoch")
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("epoch must be a number above 0, and not %q", truncateText(text))
	}
	return cluster.Epoch(n), nil
}
