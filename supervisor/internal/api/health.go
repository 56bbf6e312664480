// SPDX-License-Identifier: Apache-2.0

package api

import (
	"net/http"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// healthCheck is a health check. The server responds with 200 for true and 503 for false. An error
// means that the query cannot be understood: the server responds with 400.
type healthCheck func(*view, cluster.Instant, *http.Request) (bool, error)

// healthChecks returns the health checks of load balancers, by path.
func healthChecks() map[string]healthCheck {
	primary := withoutFilter((*view).isPrimary)
	sync := withoutFilter((*view).isSynchronous)
	quorum := withoutFilter((*view).isQuorumStandby)
	readSync := withoutFilter(func(v *view, now cluster.Instant) bool { return v.isSynchronous(now) || v.isPrimary(now) })
	return map[string]healthCheck{
		"/":                      primary,
		"/primary":               primary,
		"/master":                primary,
		"/read-write":            primary,
		"/leader":                withoutFilter((*view).holdsLeadership),
		"/standby-leader":        withoutFilter((*view).alwaysFalse),
		"/standby_leader":        withoutFilter((*view).alwaysFalse),
		"/replica":               checkReplica,
		"/read-only":             checkReadOnly,
		"/synchronous":           sync,
		"/sync":                  sync,
		"/read-only-sync":        readSync,
		"/read-only-synchronous": readSync,
		"/quorum":                quorum,
		"/read-only-quorum": withoutFilter(
			func(v *view, now cluster.Instant) bool { return v.isQuorumStandby(now) || v.isPrimary(now) },
		),
		"/asynchronous": checkAsynchronous,
		"/async":        checkAsynchronous,
		"/health": withoutFilter(
			func(v *view, now cluster.Instant) bool { return v.running && v.hasFreshReports(now) },
		),
		"/readiness": checkReadiness,
	}
}

// withoutFilter makes a health check from a function that does not look at the query.
func withoutFilter(f func(*view, cluster.Instant) bool) healthCheck {
	return func(v *view, now cluster.Instant, _ *http.Request) (bool, error) { return f(v, now), nil }
}

// serveHealthCheck responds to a health check: to GET with the status document, to HEAD and OPTIONS
// with the status code only.
func (s *Server) serveHealthCheck(w http.ResponseWriter, r *http.Request, rt *route) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions {
		methodNotAllowed(w, r, rt)
		return
	}
	s.waitUntilObserved(r)
	v := s.currentView()
	switch {
	case v == nil && r.Method == http.MethodGet:
		writeNotReady(w)
		return
	case v == nil:
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	ok, err := rt.check(v, s.config.Now(), r)
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	code := http.StatusServiceUnavailable
	if ok {
		code = http.StatusOK
	}
	if r.Method == http.MethodGet && s.checkReadAccess(r) == nil {
		writeBody(w, code, v.statusJSON())
		return
	}
	w.WriteHeader(code)
}

func writeNotReady(w http.ResponseWriter) {
	writeError(w, http.StatusServiceUnavailable, "the supervisor has just started and has observed nothing yet")
}

// holdsLeadership reports whether this member's leadership is in force. It compares the end of the
// lease with the clock, because the loop may hang.
func (v *view) holdsLeadership(now cluster.Instant) bool { return v.Hold.Valid(now) }

// isPrimary reports whether this member accepts writes.
func (v *view) isPrimary(now cluster.Instant) bool {
	return v.running && v.role == cluster.RolePrimary && v.Hold.Valid(now)
}

// reliesOnPromises reports whether this member leads only because the others promised to wait. It
// could not renew its leadership in time.
func (v *view) reliesOnPromises(now cluster.Instant) bool {
	return v.isPrimary(now) && !v.Hold.Indefinite && now.Sub(v.Hold.RenewedAt) >= v.Hold.Record.TTL
}

func (v *view) alwaysFalse(cluster.Instant) bool { return false }

// acceptsReads reports whether this member is a standby that may get read traffic. It does not look
// at the filters of the query.
func (v *view) acceptsReads(now cluster.Instant) bool {
	return v.running && v.role == cluster.RoleStandby && !v.noloadbalance && v.hasFreshReports(now)
}

// isQuorumStandby reports whether this member is a synchronous standby that may get read traffic.
func (v *view) isQuorumStandby(now cluster.Instant) bool {
	return v.countsForCommits && v.acceptsReads(now)
}

// isSynchronous reports whether every commit waits for this standby.
func (v *view) isSynchronous(now cluster.Instant) bool {
	cohort := v.Cohort()
	return v.isQuorumStandby(now) && cohort.K == len(cohort.Members)-1
}

func checkReplica(v *view, now cluster.Instant, r *http.Request) (bool, error) {
	f, err := parseFilter(r.URL.RawQuery)
	if err != nil {
		return false, err
	}
	return v.acceptsReads(now) && f.matchesView(v), nil
}

func checkReadOnly(v *view, now cluster.Instant, r *http.Request) (bool, error) {
	ok, err := checkReplica(v, now, r)
	return err == nil && (ok || v.isPrimary(now)), err
}

func checkAsynchronous(v *view, now cluster.Instant, r *http.Request) (bool, error) {
	ok, err := checkReplica(v, now, r)
	return ok && !v.countsForCommits, err
}

// checkReadiness reports whether this member does its work: it leads, or it is a standby that
// streams and is close behind the leader.
func checkReadiness(v *view, now cluster.Instant, r *http.Request) (bool, error) {
	f, err := parseReadiness(r.URL.RawQuery, v.MaximumLag)
	if err != nil {
		return false, err
	}
	if v.holdsLeadership(now) {
		return true, nil
	}
	streaming := v.Postgres != nil && v.Postgres.Receiver != nil
	return streaming && v.running && v.role == cluster.RoleStandby && v.hasFreshReports(now) && f.matchesView(v), nil
}

// serveLiveness responds with 200 if the loop is running, otherwise with 503. The response has no
// body.
func (s *Server) serveLiveness(w http.ResponseWriter, _ *http.Request) {
	code := http.StatusServiceUnavailable
	if v := s.currentView(); v != nil && v.isLoopAlive(s.config.Now()) {
		code = http.StatusOK
	}
	w.WriteHeader(code)
}

func (v *view) isLoopAlive(now cluster.Instant) bool {
	limit := 2 * v.TTL
	if v.role == cluster.RolePrimary {
		limit = v.TTL
	}
	return now.Sub(v.At) < limit
}
