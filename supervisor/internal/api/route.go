// SPDX-License-Identifier: Apache-2.0

package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/agext/levenshtein"

	"github.com/pgvigil/pgvigil/supervisor/internal/api/console"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/listener"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
)

// route describes how the server responds at one path. A path has either a health check or a
// handler for each method.
type route struct {
	check   healthCheck
	methods map[string]http.HandlerFunc
	// allow is the value of the Allow header.
	allow string
	// whyMissing says what to use instead of this path of Patroni. It is empty for all paths that
	// pgvigil serves.
	whyMissing string
}

// buildRoutes returns the routes of all paths. A request must match a path exactly.
func (s *Server) buildRoutes() map[string]*route {
	routes := make(map[string]*route)
	for _, c := range patroni.Calls() {
		if c.Answer != patroni.Yes {
			routes[strings.Fields(c.Name)[1]] = &route{whyMissing: c.Hint()} // unless pgvigil has the path: see below
		}
	}
	for path, c := range healthChecks() {
		routes[path] = &route{check: c, allow: "GET, HEAD, OPTIONS"}
	}
	for path, methods := range s.documentRoutes() {
		routes[path] = &route{methods: methods, allow: allowedMethods(methods)}
	}
	return routes
}

func (s *Server) documentRoutes() map[string]map[string]http.HandlerFunc {
	get := func(h http.HandlerFunc) map[string]http.HandlerFunc {
		return map[string]http.HandlerFunc{http.MethodGet: s.requireReader(s.turns.InTurn(h))}
	}
	// Plans wait for PostgreSQL. They take turns among themselves, and keep no other request waiting.
	planTurns := listener.NewWorkTurns()
	plan := func(h http.HandlerFunc) http.HandlerFunc { return s.requireReader(planTurns.InTurn(h)) }
	return map[string]map[string]http.HandlerFunc{
		livenessPath: {http.MethodGet: s.serveLiveness, http.MethodOptions: s.serveLiveness},
		"/patroni":   get(s.servePatroniStatus),
		"/cluster":   get(s.serveCluster),
		"/history":   get(document(s, (*view).patroniHistory)),
		"/config": {
			http.MethodGet:   s.requireReader(document(s, s.describeConfiguration)),
			http.MethodPatch: s.requireRole(Operator, s.changeConfiguration),
			http.MethodPut:   s.requireRole(Admin, s.replaceConfiguration),
		},
		"/metrics": get(s.metricsHandler()),
		"/switchover": {
			http.MethodPost:   s.requireRole(Operator, s.serveSwitchover),
			http.MethodDelete: s.requireRole(Operator, s.serveCancelSwitchover),
		},
		"/restart": {
			http.MethodPost:   s.requireRole(Operator, s.servePatroniRestart),
			http.MethodDelete: s.requireRole(Operator, s.serveCancelRestart),
		},
		"/failover":     {http.MethodPost: s.requireRole(Admin, s.serveFailover)},
		"/reinitialize": {http.MethodPost: s.requireRole(Admin, s.serveReinitialize)},
		"/v1/status":    get(document(s, s.describeStatus)),
		"/v1/why":       get(document(s, (*view).describeWhy)),
		SecretsPath:     {http.MethodGet: s.serveV1Secrets},
		"/v1/rules":     get(s.serveV1Rules),
		"/v1/operation": {
			http.MethodGet:    s.requireReader(document(s, (*view).describeOperations)),
			http.MethodDelete: s.requireRole(Operator, s.serveCancel),
		},
		"/v1/restart": {
			// A GET only shows what a restart would do. It requests nothing.
			http.MethodGet:  plan(s.serveV1Restart),
			http.MethodPost: s.requireRole(Operator, s.serveRestart),
		},
		"/v1/operations": get(s.serveV1Operations),
		"/v1/settings": {
			http.MethodGet:   s.requireReader(s.turns.InTurn(s.serveV1Settings)),
			http.MethodPatch: s.requireRole(Admin, s.serveSettingsChange),
		},
		"/v1/members": {http.MethodDelete: s.requireRole(Admin, s.serveForgetMember)},
		"/v1/cluster": {http.MethodDelete: s.requireRole(Admin, s.serveDismantle)},
		"/v1/confirm": {http.MethodPost: s.requireRole(Admin, s.serveConfirm)},
		GiveBackPath:  {http.MethodPost: s.requireRole(Admin, s.serveGiveBack)},
		"/v1/history": get(document(s, (*view).describeHistory)),
		"/v1/events":  get(s.serveV1Events),
		"/v1/explain": get(s.serveV1Explain),
		// A GET only shows what a switchover would do. It requests nothing.
		"/v1/switchover": {http.MethodGet: plan(s.serveV1Switchover)},
		"/v1/hindrances": {http.MethodGet: plan(s.serveV1Hindrances)},
		"/v1/summary":    get(document(s, s.summarize)),
		// A stream waits for changes, so it must not keep the turn.
		"/v1/stream": {http.MethodGet: s.requireReader(s.serveStream)},
		"/ui":        {http.MethodGet: redirectToConsole},
		console.Path: {http.MethodGet: s.serveConsole},
	}
}

func allowedMethods(methods map[string]http.HandlerFunc) string {
	names := slices.Collect(maps.Keys(methods))
	if slices.Contains(names, http.MethodGet) {
		names = append(names, http.MethodHead)
	}
	names = append(names, http.MethodOptions)
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// ServeHTTP answers one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// A client can send its requests without a pause. Then each connection waits here for the others.
	s.requestTurns.Take()()
	rt := s.findRoute(r.URL.Path)
	switch {
	case s.lacksTLS(r):
		s.serveWithoutTLS(w, r, rt)
	case rt == nil:
		s.notFound(w, r)
	case rt.check != nil:
		s.serveHealthCheck(w, r, rt)
	case rt.whyMissing != "":
		writeError(
			w,
			http.StatusNotImplemented,
			fmt.Sprintf("%s is not available in pgvigil. %s", r.URL.Path, rt.whyMissing),
		)
	default:
		serveDocument(w, r, rt)
	}
}

// findRoute returns the route of a path, or nil. All files of the console have one route.
func (s *Server) findRoute(path string) *route {
	if strings.HasPrefix(path, console.Path) {
		path = console.Path
	}
	return s.routes[path]
}

func serveDocument(w http.ResponseWriter, r *http.Request, rt *route) {
	method := r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	switch handler := rt.methods[method]; {
	case handler != nil:
		handler(w, r)
	case method == http.MethodOptions:
		w.Header().Set("Allow", rt.allow)
		w.WriteHeader(http.StatusNoContent)
	default:
		methodNotAllowed(w, r, rt)
	}
}

func methodNotAllowed(w http.ResponseWriter, r *http.Request, rt *route) {
	w.Header().Set("Allow", rt.allow)
	writeError(
		w,
		http.StatusMethodNotAllowed,
		fmt.Sprintf("%s is not possible on %s: use %s", r.Method, r.URL.Path, rt.allow),
	)
}

// notFound responds with 404 and suggests paths with a similar spelling.
func (s *Server) notFound(w http.ResponseWriter, r *http.Request) {
	near := s.similarPaths(r.URL.Path)
	writeJSON(w, http.StatusNotFound, struct {
		Error string   `json:"error"`
		Near  []string `json:"near,omitempty"`
	}{fmt.Sprintf("no such path: %s", truncateText(r.URL.Path)), near})
}

// similarPaths returns up to three paths with a spelling similar to path, the most similar first.
func (s *Server) similarPaths(path string) []string {
	distance := func(to string) int { return levenshtein.Distance(truncateText(path), to, nil) }
	var near []string
	for to, rt := range s.routes {
		if rt.whyMissing == "" && distance(to) <= 3 && to != "/" {
			near = append(near, to)
		}
	}
	slices.SortFunc(near, func(a, b string) int {
		return cmp.Or(cmp.Compare(distance(a), distance(b)), strings.Compare(a, b))
	})
	return near[:min(len(near), 3)]
}

// truncateText shortens text from a caller before the text is repeated in a message.
func truncateText(s string) string {
	const most = 100
	if len(s) > most {
		return s[:most] + "…"
	}
	return s
}
