// SPDX-License-Identifier: Apache-2.0

package api

import (
	"errors"
	"net/http"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/timetext"
)

// usualWindow is how much later than its time a scheduled operation may begin, if the request does
// not say it.
const usualWindow = time.Minute

// longestWindow is the longest window that a request may give.
const longestWindow = 365 * 24 * time.Hour

// CheckSchedule returns an error if a supervisor would find the fields scheduled_at and window of a
// request wrong.
func CheckSchedule(at, window string) error {
	if f := addSchedule(new(operation.Request), at, window); f != nil {
		return errors.New(f.reason)
	}
	return nil
}

// addSchedule adds the fields scheduled_at and window of a request body to the request.
func addSchedule(request *operation.Request, at, window string) *failure {
	if at == "" {
		if window != "" {
			return badRequest("window: only scheduled operations have a window")
		}
		return nil
	}
	parsed, ok := timetext.ParseTime(at, nil)
	if !ok {
		return badRequest("scheduled_at: %q is no time with a time zone, such as 2026-03-01T02:00+01:00", truncateText(at))
	}
	request.ScheduledAt = parsed.UTC()
	if year := request.ScheduledAt.Year(); year < 1970 || year > 2200 { // nanoseconds must fit into 64 bits
		return badRequest("scheduled_at: the year %d is out of range", year)
	}
	request.Window = usualWindow
	if window == "" {
		return nil
	}
	span, err := timetext.ParseDuration(window)
	if err != nil || span < time.Second || span > longestWindow {
		return badRequest("window: %q is no time span between a second and a year, such as 30m", truncateText(window))
	}
	request.Window = span
	return nil
}

func formatTime(t time.Time) string { return formatWallClock(t.UnixNano()) }

// describeSchedule returns the scheduled operations, the oldest request first.
func (v *view) describeSchedule() []Operation {
	out := []Operation{}
	if v.View == nil {
		return out
	}
	for _, x := range v.View.Schedule.Value.Operations {
		op := describeOperation(x.Operation)
		op.Description, op.ScheduledAt, op.Until = x.String(), formatWallClock(x.Due), formatWallClock(x.Until)
		out = append(out, *op)
	}
	return out
}

// serveCancelSwitchover cancels the pending handover, or else the scheduled switchover, as Patroni
// does. If there is neither, it cancels another pending operation.
func (s *Server) serveCancelSwitchover(w http.ResponseWriter, r *http.Request) {
	v := s.currentView()
	q := r.URL.Query()
	named := q.Has("id") || q.Has("member")
	if v != nil && !named && v.pendingOperation() == nil {
		chooseOperation(r, v.scheduledOfKind(cluster.Switchover))
	}
	s.serveCancel(w, r)
}

// scheduledOfKind returns the ID of the first scheduled operation of a kind. It is empty if there
// is none.
func (v *view) scheduledOfKind(k cluster.OperationKind) string {
	for _, op := range v.describeOperations().Waiting() {
		if op.Kind == string(k) {
			return op.ID
		}
	}
	return ""
}

// chooseOperation makes a request name an operation by its ID, unless the ID is empty.
func chooseOperation(r *http.Request, id string) {
	if id != "" {
		q := r.URL.Query()
		q.Set("id", id)
		r.URL.RawQuery = q.Encode()
	}
}
