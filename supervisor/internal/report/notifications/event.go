// SPDX-License-Identifier: Apache-2.0

package notifications

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/story"
)

// Kinds of events.
const (
	failover   = "failover"
	switchover = "switchover"
	degraded   = "degraded"
	healthy    = "healthy"
)

// Event is something that people should know. A webhook gets it as JSON.
type Event struct {
	// ID is the same if an event is sent again.
	ID      string        `json:"id"`
	Kind    string        `json:"event"`
	Cluster string        `json:"cluster"`
	Epoch   cluster.Epoch `json:"epoch"`
	Time    time.Time     `json:"time"`
	Primary string        `json:"primary"`
	// Former and Cause are set after a failover and after a switchover.
	Former string        `json:"former_primary,omitempty"`
	Cause  cluster.Cause `json:"cause,omitempty"`
	// Text is for people. After a failover and after a switchover, it is the whole story.
	Text string `json:"text"`
	// Findings are those of the verdict. They are set if the cluster is degraded or healthy.
	Findings []health.Finding `json:"findings,omitempty"`

	// incomplete says that members will soon publish more about the change.
	incomplete bool
}

// newPrimary returns the event of a leadership that began. The leadership before it was that of
// former, which is empty if the history does not have it.
func newPrimary(s *status.Snapshot, records []events.Record, h cluster.History, former string) Event {
	e := Event{
		ID: fmt.Sprintf("%s/%d", s.Cluster, h.Epoch), Kind: failover, Cluster: s.Cluster, Epoch: h.Epoch,
		Time: time.Unix(0, h.At).UTC(), Primary: h.Leader, Former: former, Cause: h.Cause,
	}
	if h.Cause.Planned() {
		e.Kind = switchover
	}
	told, _ := story.Tell(s, records, h.Epoch) // the history has this epoch
	e.Text = fmt.Sprintf("Cluster %s: %s", s.Cluster, strings.TrimSpace(told.String()))
	e.incomplete = slices.ContainsFunc(told.Missing, func(name string) bool {
		return !slices.Contains(s.Stale, name) && (name != former || h.Cause != cluster.CauseLost)
	})
	return e
}

// newRedundancy returns the event that the cluster is degraded, or that it is not degraded any
// more. after is what the receiver knows afterwards.
func newRedundancy(s *status.Snapshot, after cluster.Notified) Event {
	v := health.Judge(s, s.At)
	e := Event{
		ID: fmt.Sprintf("%s/%d/%d", s.Cluster, after.Epoch, after.Number), Kind: degraded, Cluster: s.Cluster,
		Epoch: s.Hold.Epoch, Time: time.Now().UTC(), Primary: s.Name, Findings: v.Findings,
		Text: fmt.Sprintf("Cluster %s: %s.", s.Cluster, v.Problems()),
	}
	if !after.Degraded {
		e.Kind = healthy
		e.Text = fmt.Sprintf("Cluster %s is not degraded any more. %s", s.Cluster, strings.TrimPrefix(v.Redundancy().Text, "Yes. "))
	}
	return e
}
