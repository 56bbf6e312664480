// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

func serverOf(source api.Source, operator apitest.Operator) *api.Server {
	return api.New(api.Config{Source: source, Operator: operator, Now: func() cluster.Instant { return apitest.Now }})
}

func record(s http.Handler, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

// send sends a request as root would at the Unix socket.
func send(s http.Handler, method, target, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	return record(s, r.WithContext(context.WithValue(r.Context(), api.PeerContextKey, 0)))
}

// withOperation returns the snapshot of mdw with an operation.
func withOperation(op cluster.Operation) *status.Snapshot {
	return primaryWith(func(s *status.Snapshot) {
		s.View.Operation = cluster.Versioned[cluster.Operation]{Value: op, Rev: 950}
	})
}

// accepting returns an Operator that accepts a request, publishes it as a pending operation, and
// stores it in took.
func accepting(source *apitest.Source, took *operation.Request) apitest.Operator {
	return func(_ context.Context, r operation.Request) (cluster.Operation, error) {
		*took = r
		op := cluster.Operation{
			ID:    "op1",
			Kind:  cluster.OperationKind(r.Kind),
			From:  r.From,
			To:    r.To,
			By:    r.By,
			State: cluster.Pending,
		}
		if r.Kind != operation.Pause && r.Kind != operation.Resume {
			source.Publish(withOperation(op))
		}
		return op, nil
	}
}

func TestAcceptedRequests(t *testing.T) {
	for _, c := range []struct {
		method, target, body string
		code                 int
		want                 operation.Request
	}{
		{"POST", "/switchover?wait=false", `{"leader":"mdw","candidate":"standby"}`, 202,
			operation.Request{Kind: "switchover", From: "mdw", To: "standby", By: "root@localhost"}},
		{"POST", "/switchover?wait=false", `{"leader":"mdw","candidate":null,"scheduled_at":null}`,
			202, operation.Request{Kind: "switchover", From: "mdw", By: "root@localhost"}},
		{"POST", "/switchover?wait=false", `{"cut_clients":true}`, 202,
			operation.Request{Kind: "switchover", Force: true, By: "root@localhost"}},
		{"POST", "/switchover?wait=false", ``, 202, operation.Request{Kind: "switchover", By: "root@localhost"}},
		{"POST", "/failover?wait=false", `{"candidate":"standby"}`, 202,
			operation.Request{Kind: "failover", To: "standby", By: "root@localhost"}},
		{"POST", "/failover?wait=false", `{"candidate":"standby","accept_data_loss":true}`, 202,
			operation.Request{Kind: "failover", To: "standby", Force: true, By: "root@localhost"}},
		{"POST", "/failover?wait=false", `{"leader":"mdw","candidate":"standby"}`, 202,
			operation.Request{Kind: "switchover", From: "mdw", To: "standby", By: "root@localhost"}},
		{"POST", "/reinitialize", ``, 202, operation.Request{Kind: "reinit", To: "mdw", By: "root@localhost"}},
		{"POST", "/reinitialize", `{"force":true,"from-leader":true,"member":"standby"}`, 202,
			operation.Request{Kind: "reinit", From: "mdw", To: "standby", By: "root@localhost"}},
		{"POST", "/reinitialize", `{"from":"standby1","member":"standby"}`, 202,
			operation.Request{Kind: "reinit", From: "standby1", To: "standby", By: "root@localhost"}},
		{"POST", "/switchover", `{"leader":"mdw","scheduled_at":"2030-01-01T02:00+01:00"}`, 202, operation.Request{
			Kind: "switchover", From: "mdw", By: "root@localhost", Window: time.Minute,
			ScheduledAt: time.Date(2030, 1, 1, 1, 0, 0, 0, time.UTC),
		}},
		{"POST", "/v1/restart", `{"scheduled_at":"2030-01-01T01:00:00Z","window":"30m"}`, 202, operation.Request{
			Kind: "restart", By: "root@localhost", Window: 30 * time.Minute,
			ScheduledAt: time.Date(2030, 1, 1, 1, 0, 0, 0, time.UTC),
		}},
		{"POST", "/restart?wait=false", `{"role":"master","postgres_version":"17.3","timeout":"10"}`, 202, operation.Request{
			Kind: "restart", By: "root@localhost", Restart: cluster.RestartRequest{Members: []string{"mdw"}, InPlace: true},
		}},
		{"POST", "/restart", `{"schedule":"2030-01-01 01:00:00+00:00","restart_pending":true}`, 202, operation.Request{
			Kind: "restart", By: "root@localhost", Window: time.Minute,
			ScheduledAt: time.Date(2030, 1, 1, 1, 0, 0, 0, time.UTC),
			Restart:     cluster.RestartRequest{Members: []string{"mdw"}, InPlace: true, Pending: true},
		}},
		{"POST", "/v1/restart", `{"members":["standby"],"anyway":true}`, 202, operation.Request{
			Kind: "restart", By: "root@localhost", Restart: cluster.RestartRequest{Members: []string{"standby"}, Force: true},
		}},
		{"POST", "/v1/restart", `{"pending":true,"in_place":true}`, 202, operation.Request{
			Kind: "restart", By: "root@localhost", Restart: cluster.RestartRequest{Pending: true, InPlace: true},
		}},
		{"DELETE", "/v1/members?member=standby", ``, 200,
			operation.Request{Kind: "forget", To: "standby", By: "root@localhost"}},
		{"DELETE", "/v1/members?member=standby&dry_run=true", ``, 200,
			operation.Request{Kind: "forget", To: "standby", DryRun: true, By: "root@localhost"}},
		{"POST", "/v1/confirm?wait=false", `{"id":"p","question":"go?"}`, 202, operation.Request{Kind: "confirm", To: "p", From: "go?", By: "root@localhost"}},
		{"POST", "/v1/give-back?wait=false", `{"member":"p1"}`, 202, operation.Request{Kind: "give-back", To: "p1", By: "root@localhost"}},
		{"DELETE", "/v1/cluster?name=demo", ``, 200, operation.Request{Kind: "dismantle", By: "root@localhost"}},
		{"DELETE", "/v1/cluster?name=demo&dry_run=true", ``, 200,
			operation.Request{Kind: "dismantle", DryRun: true, By: "root@localhost"}},
		{"PATCH", "/config", `{"pause":true}`, 200, operation.Request{Kind: "pause", By: "root@localhost"}},
		{"PATCH", "/config", `{"pause":null}`, 200, operation.Request{Kind: "resume", By: "root@localhost"}},
		{"PATCH", "/config", `{"pause":false}`, 200, operation.Request{Kind: "resume", By: "root@localhost"}},
	} {
		source, took := &apitest.Source{}, operation.Request{}
		source.Publish(apitest.Primary())
		got := send(serverOf(source, accepting(source, &took)), c.method, c.target, c.body)
		if got.Code != c.code {
			t.Errorf("%s %s %s: got %d %s", c.method, c.target, c.body, got.Code, got.Body)
		}
		if diff := cmp.Diff(c.want, took); diff != "" {
			t.Errorf("%s %s %s (-want +got):\n%s", c.method, c.target, c.body, diff)
		}
	}
}

func TestBadRequestsNeverReachTheOperator(t *testing.T) {
	source := &apitest.Source{}
	source.Publish(apitest.Primary())
	server := serverOf(source, func(context.Context, operation.Request) (cluster.Operation, error) {
		t.Error("the operator was asked")
		return cluster.Operation{}, nil
	})
	for _, c := range []struct {
		method, target, body string
		code                 int
		says                 string
	}{
		{"POST", "/switchover", `{`, 400, "not a JSON object"},
		{"POST", "/switchover", `[]`, 400, "not a JSON object"},
		{"POST", "/switchover", `{} {}`, 400, "not a JSON object"},
		{"POST", "/switchover", `{"candidat":"x"}`, 400, `unknown field \"candidat\" (did you mean \"candidate\"?)`},
		{"POST", "/switchover", `{"zzz":"x"}`, 400, `known: [candidate cut_clients leader scheduled_at window]`},
		{"POST", "/switchover", `{"leader":5}`, 400, "leader:"},
		{"POST", "/switchover", `{"leader":"mdw","candidate":"mdw"}`, 400, "is the leader"},
		{"POST", "/switchover", `{"scheduled_at":"2030-01-01T00:00:00"}`, 400, "no time with a time zone"},
		{"POST", "/switchover", `{"scheduled_at":"2030-01-01T00:00:00Z","window":"0s"}`, 400, "window:"},
		{"POST", "/switchover", `{"scheduled_at":"2030-01-01T00:00:00Z","window":"9000h"}`, 400, "window:"},
		{"POST", "/switchover", `{"scheduled_at":"2611-01-01T00:00:00Z"}`, 400, "out of range"},
		{"POST", "/v1/restart", `{"window":"30m"}`, 400, "only scheduled operations"},
		{"POST", "/restart", `{"role":"replica"}`, 503, "restart conditions are not satisfied"},
		{"POST", "/restart", `{"postgres_version":"17.2"}`, 503, "restart conditions are not satisfied"},
		{"POST", "/restart", `{"restart_pending":true}`, 503, "restart conditions are not satisfied"},
		{"POST", "/restart", `{"role":"primary","schedule":"2030-01-01T00:00:00Z"}`, 400, "cannot depend on role"},
		{"DELETE", "/restart", ``, 404, "no restart is scheduled"},
		{"POST", "/switchover?wait=maybe", `{}`, 400, "wait:"},
		{"POST", "/switchover", `{"leader":"` + strings.Repeat("x", 70_000) + `"}`, 413, "larger than"},
		{"POST", "/failover", `{}`, 400, "candidate"},
		{"POST", "/failover", `{"candidate":"standby","accept_data_loss":"yes"}`, 400, "accept_data_loss:"},
		{"POST", "/failover", `{"leader":"mdw","candidate":"standby","accept_data_loss":true}`, 400, "loses nothing"},
		{"POST", "/reinitialize", `{"force":"yes"}`, 400, "force:"},
		{"PATCH", "/config", `{}`, 400, "nothing to change"},
		{"PATCH", "/config", `{"pause":1}`, 400, "pause:"},
		{"PATCH", "/config", `{"ttl":30}`, 400, "unknown field"},
		{"DELETE", "/switchover", ``, 404, "no switchover is scheduled"},
		{"DELETE", "/v1/cluster?name=other", ``, 400, "this is the cluster demo"},
		{"DELETE", "/v1/cluster?name=demo&dry_run=maybe", ``, 400, "dry_run:"},
	} {
		got := send(server, c.method, c.target, c.body)
		if got.Code != c.code || !strings.Contains(got.Body.String(), c.says) {
			t.Errorf("%s %s %.80s: got %d %.300s", c.method, c.target, c.body, got.Code, got.Body)
		}
	}
}

func TestRefusedRequests(t *testing.T) {
	for _, c := range []struct {
		err  error
		code int
		says string
	}{
		{&cluster.Refusal{Reason: "standby lags too far"}, 412, "standby lags too far"},
		{fmt.Errorf("submit: %w", &cluster.Refusal{Reason: "no such member"}), 412, "no such member"},
		{errors.New("the DCS did not answer"), 503, "the DCS did not answer"},
	} {
		source := &apitest.Source{}
		source.Publish(apitest.Primary())
		server := serverOf(
			source,
			func(context.Context, operation.Request) (cluster.Operation, error) { return cluster.Operation{}, c.err },
		)
		for _, target := range []string{"/switchover", "/reinitialize"} {
			if got := send(server, "POST", target, ""); got.Code != c.code ||
				!strings.Contains(got.Body.String(), c.says) {
				t.Errorf("%v: got %d %s", c.err, got.Code, got.Body)
			}
		}
	}
}

func TestAnotherOperationIsPending(t *testing.T) {
	source, took := &apitest.Source{}, operation.Request{}
	source.Publish(withOperation(cluster.Operation{ID: "op0", Kind: cluster.Failover, To: "standby1", State: cluster.Pending}))
	server := serverOf(source, accepting(source, &took))
	for _, target := range []string{"/switchover", "/reinitialize"} {
		if got := send(server, "POST", target, ""); got.Code != 409 ||
			!strings.Contains(got.Body.String(), "failover to standby1 is under way") {
			t.Errorf("%s: got %d %s", target, got.Code, got.Body)
		}
	}
	if got := send(server, "PATCH", "/config", `{"pause":true}`); got.Code != 200 {
		t.Errorf("a pause must not wait for an operation: %d %s", got.Code, got.Body)
	}
}

// Ensure only a reinit of the same member waits for a reinit. Ensure the response to a reinit waits
// for the end of this reinit.
func TestReinitIsPending(t *testing.T) {
	with := func(state cluster.OperationState) *status.Snapshot {
		return primaryWith(func(s *status.Snapshot) {
			s.View.Reinits.Value.Operations = []cluster.Operation{
				{ID: "op0", Kind: cluster.Reinit, To: "standby", State: cluster.Pending},
				{ID: "op1", Kind: cluster.Reinit, To: "standby1", State: state},
			}
		})
	}
	for _, c := range []struct {
		target, body string
		code         int
		says         string
	}{
		{"/reinitialize", `{"member":"standby"}`, 409, "reinit of standby is under way"},
		{"/reinitialize?wait=true", `{"member":"standby1"}`, 200, "reinit done"},
		{"/switchover?wait=false", "", 202, "switchover accepted"},
	} {
		synctest.Test(t, func(t *testing.T) {
			source := &apitest.Source{}
			source.Publish(with(cluster.Failed))
			server := serverOf(source, func(_ context.Context, r operation.Request) (cluster.Operation, error) {
				source.Publish(with(cluster.Pending))
				time.AfterFunc(time.Second, func() { source.Publish(with(cluster.Done)) })
				return cluster.Operation{ID: "op1", Kind: cluster.OperationKind(r.Kind), To: r.To, State: cluster.Pending}, nil
			})
			if got := send(server, "POST", c.target, c.body); got.Code != c.code || !strings.Contains(got.Body.String(), c.says) {
				t.Errorf("%s %s: got %d %s", c.target, c.body, got.Code, got.Body)
			}
		})
	}
}

// Ensure a restart waits for the end of the one before it.
func TestRestartIsPending(t *testing.T) {
	source := &apitest.Source{}
	source.Publish(primaryWith(func(s *status.Snapshot) {
		s.View.Restart.Value = cluster.RollingRestart{
			Operation: cluster.Operation{ID: "op0", Kind: cluster.Restart, State: cluster.Pending},
			Targets:   []cluster.RestartTarget{{Name: "standby"}},
		}
	}))
	got := send(serverOf(source, nil), "POST", "/v1/restart", "{}")
	if got.Code != 409 || !strings.Contains(got.Body.String(), "restart of standby is under way") {
		t.Errorf("got %d %s", got.Code, got.Body)
	}
}

// Ensure a forced failover replaces a failover without force, which may never end.
func TestForcedFailoverReplacesPlainOne(t *testing.T) {
	source, took := &apitest.Source{}, operation.Request{}
	source.Publish(withOperation(cluster.Operation{ID: "op0", Kind: cluster.Failover, To: "standby", State: cluster.Pending}))
	got := send(
		serverOf(source, accepting(source, &took)),
		"POST",
		"/failover?wait=false",
		`{"candidate":"standby","accept_data_loss":true}`,
	)
	if got.Code != 202 || !took.Force {
		t.Errorf("got %d %s, submitted %+v", got.Code, got.Body, took)
	}
}

func TestCancel(t *testing.T) {
	for _, c := range []struct {
		err  error
		code int
		says string
	}{
		{nil, 200, "failover cancelled"},
		{&cluster.Refusal{Reason: "past the point of no return"}, 409, "past the point of no return"},
		{errors.New("the DCS did not answer"), 503, "the DCS did not answer"},
	} {
		for target, member := range map[string]string{"/switchover": "", "/v1/operation": "", "/v1/operation?member=b": "b"} {
			source, took := &apitest.Source{}, operation.Request{}
			source.Publish(
				withOperation(cluster.Operation{ID: "op0", Kind: cluster.Failover, To: "standby", State: cluster.Pending}),
			)
			server := serverOf(source, func(_ context.Context, r operation.Request) (cluster.Operation, error) {
				took = r
				return cluster.Operation{ID: "op0", Kind: cluster.Failover, State: cluster.Failed}, c.err
			})
			got := send(server, "DELETE", target, "")
			if got.Code != c.code || !strings.Contains(got.Body.String(), c.says) || took.Kind != operation.Cancel || took.To != member {
				t.Errorf("%s: got %d %s, submitted %+v", target, got.Code, got.Body, took)
			}
		}
	}
}

func TestRequestBeforeFirstSnapshot(t *testing.T) {
	if got := send(serverOf(&apitest.Source{}, nil), "POST", "/switchover", ""); got.Code != 503 {
		t.Errorf("got %d %s", got.Code, got.Body)
	}
}

// TestSwitchoverIsWaitedFor publishes the end of an operation one second after the request. The
// response must wait for the end.
func TestSwitchoverIsWaitedFor(t *testing.T) {
	for _, c := range []struct {
		end  cluster.Operation
		code int
		says string
	}{
		{cluster.Operation{ID: "op1", Kind: cluster.Switchover, State: cluster.Done, Result: "standby leads"},
			200, "switchover done: standby leads"},
		{cluster.Operation{ID: "op1", Kind: cluster.Switchover, State: cluster.Failed, Result: "standby died"},
			503, "switchover failed: standby died"},
		{cluster.Operation{ID: "op2", Kind: cluster.Failover, To: "standby1", State: cluster.Pending}, 503,
			"replaced by another operation: failover to standby1"},
	} {
		synctest.Test(t, func(t *testing.T) {
			source, took := &apitest.Source{}, operation.Request{}
			source.Publish(apitest.Primary())
			server := serverOf(source, accepting(source, &took))
			start := time.Now()
			time.AfterFunc(time.Second, func() { source.Publish(withOperation(c.end)) })
			got := send(server, "POST", "/switchover", `{"leader":"mdw"}`)
			if got.Code != c.code || !strings.Contains(got.Body.String(), c.says) {
				t.Errorf("got %d %s", got.Code, got.Body)
			}
			if took := time.Since(start); took < time.Second || took > 2*time.Second {
				t.Errorf("answered after %s", took)
			}
		})
	}
}

func TestSwitchoverThatNeverEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, took := &apitest.Source{}, operation.Request{}
		source.Publish(apitest.Primary())
		start := time.Now()
		got := send(serverOf(source, accepting(source, &took)), "POST", "/switchover", "")
		if got.Code != 503 || !strings.Contains(got.Body.String(), "it goes on") ||
			time.Since(start) != 65*time.Second {
			t.Errorf("after %s: %d %s", time.Since(start), got.Code, got.Body)
		}
	})
}

// TestHungOperator uses an Operator that ignores its deadline. The first caller must get an answer,
// the next caller must be refused at once, and health checks must still work.
func TestHungOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &apitest.Source{}
		source.Publish(apitest.Primary())
		release := make(chan struct{})
		server := serverOf(source, func(context.Context, operation.Request) (cluster.Operation, error) {
			<-release
			return cluster.Operation{}, errors.New("too late")
		})
		start := time.Now()
		if got := send(server, "POST", "/switchover", ""); got.Code != 503 || time.Since(start) != 8*time.Second {
			t.Errorf("after %s: %d %s", time.Since(start), got.Code, got.Body)
		}
		if got := send(server, "POST", "/switchover", ""); got.Code != 409 {
			t.Errorf("got %d %s", got.Code, got.Body)
		}
		if got := ask(server, "OPTIONS", "/primary").Code; got != 200 {
			t.Errorf("health check: %d", got)
		}
		if waited := time.Since(start); waited != 8*time.Second {
			t.Errorf("somebody waited: %s", waited)
		}
		close(release)
		synctest.Wait()
		if got := send(server, "POST", "/switchover", ""); got.Code != 503 ||
			!strings.Contains(got.Body.String(), "too late") {
			t.Errorf("the lane stays blocked: %d %s", got.Code, got.Body)
		}
	})
}

func TestWhoMayChangeSomething(t *testing.T) {
	password := func() (string, error) { return "secret", nil }
	unreadable := func() (string, error) { return "", errors.New("gone") }
	limited := api.Auth{
		Users:       []api.User{{Name: "u", Role: api.Admin, Password: password}},
		ChangesFrom: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")},
	}
	type caller struct {
		remote, user, password, header, uid string
	}
	for _, c := range []struct {
		name   string
		auth   api.Auth
		caller caller
		code   int
	}{
		{"loopback", api.Auth{}, caller{remote: "127.0.0.1:1"}, 403},
		{"other host", api.Auth{}, caller{remote: "10.0.0.2:1"}, 403},
		{"root's socket", api.Auth{}, caller{remote: "@", uid: "0"}, 202},
		{"root's socket, without the password",
			api.Auth{Users: []api.User{{Name: "u", Role: api.Admin, Password: password}}},
			caller{remote: "@", uid: "0"}, 202},
		{"socket, another user", api.Auth{}, caller{remote: "@", uid: "65534"}, 403},
		{"socket, user not known", api.Auth{}, caller{remote: "@", uid: "-1"}, 403},
		{"web page", api.Auth{}, caller{remote: "@", uid: "0", header: "Origin"}, 403},
		{"web page without origin", api.Auth{}, caller{remote: "@", uid: "0", header: "Sec-Fetch-Site"}, 403},
		{"password", api.Auth{Users: []api.User{{Name: "u", Role: api.Admin, Password: password}}},
			caller{remote: "10.0.0.2:1", user: "u", password: "secret"}, 202},
		{"wrong password", api.Auth{Users: []api.User{{Name: "u", Role: api.Admin,
			Password: password}}}, caller{remote: "10.0.0.2:1", user: "u", password: "secre"}, 401},
		{"wrong user", api.Auth{Users: []api.User{{Name: "u", Role: api.Admin,
			Password: password}}}, caller{remote: "10.0.0.2:1", user: "v", password: "secret"},
			401},
		{"no password on loopback",
			api.Auth{Users: []api.User{{Name: "u", Role: api.Admin, Password: password}}},
			caller{remote: "127.0.0.1:1"}, 401},
		{"password unreadable", api.Auth{Users: []api.User{{Name: "u", Role: api.Admin,
			Password: unreadable}}}, caller{remote: "127.0.0.1:1", user: "u"}, 503},
		{"no certificate", api.Auth{Verify: api.VerifyOptional}, caller{remote: "127.0.0.1:1"}, 403},
		{"address that may make changes", limited, caller{remote: "[::ffff:10.0.0.2]:1", user: "u", password: "secret"}, 202},
		{"address that may not", limited, caller{remote: "10.0.1.2:1", user: "u", password: "secret"}, 403},
		{"socket despite changes_from", limited, caller{remote: "@", uid: "0"}, 202},
	} {
		source, took := &apitest.Source{}, operation.Request{}
		source.Publish(apitest.Primary())
		server := api.New(api.Config{Source: source, Operator: accepting(source, &took), Auth: c.auth})
		r := httptest.NewRequest("POST", "/switchover?wait=false", nil)
		if uid, err := strconv.Atoi(c.caller.uid); err == nil {
			r = r.WithContext(context.WithValue(r.Context(), api.PeerContextKey, uid))
		}
		r.RemoteAddr = c.caller.remote
		if c.caller.user != "" {
			r.SetBasicAuth(c.caller.user, c.caller.password)
		}
		if c.caller.header != "" {
			r.Header.Set(c.caller.header, "https://evil.example")
		}
		got := record(server, r)
		if got.Code != c.code {
			t.Errorf("%s: got %d %s, want %d", c.name, got.Code, got.Body, c.code)
		}
		if (got.Code == 401) != (got.Header().Get("WWW-Authenticate") != "") {
			t.Errorf("%s: WWW-Authenticate %q", c.name, got.Header().Get("WWW-Authenticate"))
		}
		if got.Code != 202 && took.Kind != "" {
			t.Errorf("%s: refused, and done all the same", c.name)
		}
	}
}

func TestReadingIsFree(t *testing.T) {
	source := &apitest.Source{}
	source.Publish(apitest.Primary())
	server := api.New(
		api.Config{
			Source: source,
			Auth: api.Auth{
				Users: []api.User{{Name: "u", Role: api.Admin, Password: func() (string, error) { return "p", nil }}},
			},
		},
	)
	for _, path := range []string{"/primary", "/cluster", "/metrics", "/v1/status"} {
		r := httptest.NewRequest("GET", path, io.NopCloser(strings.NewReader("")))
		r.RemoteAddr = "10.9.9.9:1"
		if got := record(server, r).Code; got == 401 || got == 403 {
			t.Errorf("%s: %d", path, got)
		}
	}
}

// TestRequestsByRole sends each kind of request as users with each role: with a password, with a
// token, and without a login.
func TestRequestsByRole(t *testing.T) {
	word := func(w string) func() (string, error) { return func() (string, error) { return w, nil } }
	auth := api.Auth{ReadersMustLogIn: true, Users: []api.User{
		{
			Name:     "eve",
			Role:     api.Viewer,
			Password: word("see"),
		}, {Name: "olaf", Role: api.Operator, Password: word("move")},
		{
			Name:     "gone",
			Role:     api.Admin,
			Password: func() (string, error) { return "", errors.New("gone") },
		}, {Name: "ada", Role: api.Admin, Password: word("all")},
	}}
	requests := []struct{ method, path, body string }{
		{
			"GET",
			"/v1/status",
			"",
		}, {"GET", "/metrics", ""}, {"POST", "/switchover?wait=false", ""}, {"PATCH", "/config", `{"pause":true}`},
		{"POST", "/reinitialize", `{"member":"b"}`}, {"DELETE", "/v1/members?member=c&dry_run=true", ""},
	}
	for _, c := range []struct {
		name, password string
		codes          [6]int
	}{
		{"", "", [6]int{401, 401, 401, 401, 401, 401}},
		{"eve", "see", [6]int{200, 200, 403, 403, 403, 403}},
		{"olaf", "move", [6]int{200, 200, 202, 200, 403, 403}},
		{"ada", "all", [6]int{200, 200, 202, 200, 202, 200}},
		{"eve", "all", [6]int{401, 401, 401, 401, 401, 401}},
	} {
		for i, q := range requests {
			for _, token := range []bool{false, true} {
				if token && c.name == "eve" && c.password == "all" {
					continue // as a token, this password belongs to ada
				}
				source, took := published(apitest.Primary()), operation.Request{}
				server := api.New(api.Config{Source: source, Operator: accepting(source, &took), Auth: auth})
				r := httptest.NewRequest(q.method, q.path, strings.NewReader(q.body))
				r.RemoteAddr = "10.0.0.9:1"
				switch {
				case c.name == "":
				case token:
					r.Header.Set("Authorization", "Bearer "+c.password)
				default:
					r.SetBasicAuth(c.name, c.password)
				}
				if got := record(server, r); got.Code != c.codes[i] {
					t.Errorf(
						"%s (token %v): %s %s: %d %s, want %d",
						c.name,
						token,
						q.method,
						q.path,
						got.Code,
						got.Body,
						c.codes[i],
					)
				}
				if took.Kind != "" && took.By != c.name+"@10.0.0.9" {
					t.Errorf("asked by %q, want %s", took.By, c.name)
				}
			}
		}
	}
}

// TestWrongToken sends a wrong token while the password of one user cannot be read. The token must
// count as a wrong password.
func TestWrongToken(t *testing.T) {
	unreadable := func() (string, error) { return "", errors.New("gone") }
	auth := api.Auth{ReadersMustLogIn: true, Users: []api.User{{Name: "gone", Role: api.Admin, Password: unreadable}}}
	r := httptest.NewRequest("GET", "/v1/status", nil)
	r.RemoteAddr = "10.0.0.9:1"
	r.Header.Set("Authorization", "Bearer guess")
	if got := record(api.New(api.Config{Source: published(apitest.Primary()), Auth: auth}), r); got.Code != 401 {
		t.Errorf("%d %s", got.Code, got.Body)
	}
}

// TestHealthChecksStayOpen sends health checks without a password while only users may read
// documents. A load balancer must get the status code, and nothing else.
func TestHealthChecksStayOpen(t *testing.T) {
	server := api.New(
		api.Config{
			Source: published(apitest.Primary()),
			Now:    func() cluster.Instant { return apitest.Now },
			Auth:   api.Auth{ReadersMustLogIn: true},
		},
	)
	for path, code := range map[string]int{"/primary": 200, "/replica": 503, "/liveness": 200} {
		r := httptest.NewRequest("GET", path, nil)
		r.RemoteAddr = "10.0.0.9:1"
		if got := record(server, r); got.Code != code || got.Body.Len() > 0 {
			t.Errorf("%s: %d %s", path, got.Code, got.Body)
		}
	}
}

// TestWrongPasswordsAreLimited sends wrong passwords until the server refuses the address. Other
// addresses must still be served.
func TestWrongPasswordsAreLimited(t *testing.T) {
	source, took, now := published(apitest.Primary()), operation.Request{}, apitest.Now
	auth := api.Auth{
		Users: []api.User{{Name: "u", Role: api.Admin, Password: func() (string, error) { return "secret", nil }}},
	}
	server := api.New(
		api.Config{
			Source:   source,
			Operator: accepting(source, &took),
			Auth:     auth,
			Now:      func() cluster.Instant { return now },
		},
	)
	ask := func(from, password string) int {
		r := httptest.NewRequest("POST", "/switchover?wait=false", nil)
		r.RemoteAddr = from
		r.SetBasicAuth("u", password)
		return record(server, r).Code
	}
	for i := range 10 {
		if got := ask("10.0.0.9:1", "guess"); got != http.StatusUnauthorized {
			t.Errorf("guess %d: %d", i, got)
		}
	}
	if got := ask("10.0.0.9:2", "secret"); got != http.StatusTooManyRequests {
		t.Errorf("after ten guesses: %d", got)
	}
	if got := ask("10.0.0.8:1", "secret"); got != http.StatusAccepted {
		t.Errorf("another address: %d", got)
	}
	source.Publish(apitest.Primary()) // the requested switchover has ended
	now = now.Add(cluster.Span(time.Minute))
	if got := ask("10.0.0.9:3", "secret"); got != http.StatusAccepted {
		t.Errorf("a minute later: %d", got)
	}
}

// Ensure Patroni's calls cancel a scheduled operation of their kind, and pgvigil's call the one
// with the given ID.
func TestCancelScheduled(t *testing.T) {
	source, took := &apitest.Source{}, operation.Request{}
	source.Publish(primaryWith(func(s *status.Snapshot) {
		for _, kind := range []cluster.OperationKind{cluster.Restart, cluster.Switchover} {
			op := cluster.Operation{ID: "id of " + string(kind), Kind: kind, State: cluster.Scheduled}
			s.View.Schedule.Value.Operations = append(s.View.Schedule.Value.Operations, cluster.ScheduledOperation{Operation: op})
		}
	}))
	for target, want := range map[string]string{
		"/switchover?member=b": "b", "/switchover?id=y": "y", "/switchover": "id of switchover", "/restart": "id of restart", "/v1/operation?id=x": "x", "/v1/operation": "",
	} {
		server := serverOf(source, func(_ context.Context, r operation.Request) (cluster.Operation, error) {
			took = r
			return cluster.Operation{State: cluster.Failed}, nil
		})
		if got := send(server, "DELETE", target, ""); got.Code != 200 || took.Kind != operation.Cancel || took.To != want {
			t.Errorf("%s: got %d %s, submitted %+v", target, got.Code, got.Body, took)
		}
	}
}

// Ensure only a failover says that it may lose commits. For a switchover, Force has another
// meaning.
func TestOnlyFailoverAcceptsDataLoss(t *testing.T) {
	for kind, want := range map[cluster.OperationKind]bool{cluster.Failover: true, cluster.Switchover: false} {
		source := &apitest.Source{}
		source.Publish(withOperation(cluster.Operation{ID: "op1", Kind: kind, Force: true, State: cluster.Done}))
		got := send(serverOf(source, nil), "GET", "/v1/operations", "")
		if got.Code != 200 || strings.Contains(got.Body.String(), "accept_data_loss") != want {
			t.Errorf("%s: %d %s", kind, got.Code, got.Body)
		}
	}
}
