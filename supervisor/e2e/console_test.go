// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// lookAtConsole looks at the cluster in the web console. It makes a switchover there, first with a
// wrong password. Then the host of the new primary is lost, and the page has to say so by itself.
func (tr *traffic) lookAtConsole(s *story) {
	config, err := s.ClientConfig(time.Second)
	s.do(err)
	b := startBrowser(tr.T)
	b.do(chromedp.Navigate("http://" + tunnelTo(tr.T, s.primary) + "/ui/"))
	b.sees("h1", "No problem found.")
	b.sees(".answers", s.primary.Name+" has been the leader since")
	b.sees(".picture", "at 10.99.0.100")

	next := s.standbys[0]
	b.do(chromedp.Click(chromedp.CSS("[data-operation=switchover]")))
	// The candidate is chosen with the keyboard.
	b.do(chromedp.SendKeys(chromedp.CSS("[name=candidate]"), next.Name))
	b.sees(".plan", fmt.Sprintf("%s takes over from %s", next.Name, s.primary.Name))
	b.logIn(config.User, "wrong")
	b.sees(".problem", "wrong")
	b.photograph("switchover")
	b.logIn(config.User, config.Password)
	b.sees("dialog .result", next.Name+" leads")
	if s.moved() != next {
		s.Errorf("%s does not lead", next.Name)
	}
	b.do(chromedp.Click(chromedp.CSS("dialog [data-close]")))
	b.sees(".answers", next.Name+" has been the leader since")
	tr.well()
	b.sees("h1", "No problem found.")
	b.photograph("overview")

	tr.away.Store(next)
	s.do(tr.KillHost(next))
	s.eventually("the page names another leader", func() bool {
		return !strings.Contains(b.read(".question"), next.Name+" has been the leader")
	})
	b.sees(".steps", "Start the host of "+next.Name)
	b.sees(".steps", "Repair etcd: 2 of 3 endpoints answer")
	b.photograph("lost-host")
	b.do(chromedp.Click(chromedp.CSS("a[href^='#/history/']")))
	b.sees("h1", next.Name)
	b.photograph("story")
	s.moreAcks(50)
	s.do(tr.StartHost(next))
	tr.away.Store(nil)
	tr.well()
	b.do(chromedp.Click(chromedp.CSS("header a.name")))
	b.sees("h1", "No problem found.")
	b.show(390, 844, "dark")
	b.photograph("phone")
}

// pauseOverHTTPS pauses the cluster in the web console of a node with certificates, and ends the
// pause. The browser trusts only what pgvigil certificates browser prints.
func (s *story) pauseOverHTTPS(n *lab.Node) {
	s.Helper()
	config, err := s.ClientConfig(time.Second)
	s.do(err)
	b := startBrowser(s.T, redirectHosts(map[string]string{n.Address: tunnelTo(s.T, n)}),
		trusting(s.T, s.pgvigil(n, "certificates", "browser")))
	b.do(chromedp.Navigate("https://" + n.APIAddress() + "/ui/"))
	for _, change := range []struct{ operation, result string }{
		{"pause", "The cluster is paused."}, {"resume", "The pause has ended."},
	} {
		b.do(chromedp.Click(chromedp.CSS("[data-operation=" + change.operation + "]")))
		b.sees("dialog .login", "/etc/pgvigil/api.password")
		b.logIn(config.User, config.Password)
		b.sees("dialog .result", change.result)
		b.do(chromedp.Click(chromedp.CSS("dialog [data-close]")))
	}
}

// logIn types a login into the dialog that the console shows, and presses Enter.
func (b *browser) logIn(user, password string) {
	b.Helper()
	name, secret := chromedp.CSS("dialog [name=user]"), chromedp.CSS("dialog [name=password]")
	b.do(
		chromedp.SetValue(name, ""), chromedp.SendKeys(name, user),
		chromedp.SetValue(secret, ""), chromedp.SendKeys(secret, password+"\r"),
	)
}

// requestsOfDialogs returns what the supervisor has to understand when a dialog of the console
// sends the values of its fields.
func requestsOfDialogs() map[string]operation.Request {
	at := time.Date(2030, 1, 2, 3, 4, 0, 0, time.UTC)
	all := cluster.RestartRequest{Members: []string{"b"}, InPlace: true, Force: true}
	return map[string]operation.Request{
		"switchover.send({candidate: 'b', cut: 'on', at: '2030-01-02T03:04'}": {
			Kind: "switchover", To: "b", Force: true, ScheduledAt: at, Window: time.Minute,
		},
		"failover.send({candidate: 'b', loss: 'on'}":               {Kind: "failover", To: "b", Force: true},
		"restart.send({member: 'b', in_place: 'on', anyway: 'on'}": {Kind: "restart", Restart: all},
		"restart.send({member: '*'}":                               {Kind: "restart", Restart: cluster.RestartRequest{Pending: true}},
		"reinitialize.send({member: 'b', from: 'c'}":               {Kind: "reinit", From: "c", To: "b"},
		"forget.check({member: 'b'}":                               {Kind: operation.Forget, To: "b", DryRun: true},
		"forget.send({member: 'b'}":                                {Kind: operation.Forget, To: "b"},
		"dismantle.check({name: 'demo'}":                           {Kind: operation.Dismantle, DryRun: true},
		"dismantle.send({name: 'demo'}":                            {Kind: operation.Dismantle},
	}
}

// TestConsoleUnderAttack shows a cluster with hostile names in the console, and opens pages that
// try to change the cluster through the browser of an administrator. It also checks what the
// dialogs send. At the end, it logs in where only users may read.
func TestConsoleUnderAttack(t *testing.T) {
	t.Parallel()
	const hostile = `<img src=x onerror="document.title='owned'">`
	snapshot := apitest.Quorum()
	m := &snapshot.View.Members[1].Value
	m.Name, m.Message, m.API = hostile, hostile, "x:1/'onclick='"
	snapshot.Plugins[1].Message, snapshot.Warnings = hostile, []string{hostile}
	source := &apitest.Source{}
	source.Publish(snapshot)
	var changes, scripts, foreignPosts atomic.Int32
	var asked atomic.Pointer[operation.Request]
	config := api.Config{
		Source: source, Now: func() cluster.Instant { return apitest.Now },
		Auth: api.Auth{Users: []api.User{
			{Name: "ada", Role: api.Admin, Password: func() (string, error) { return "secret", nil }},
		}},
		Operator: apitest.Operator(func(_ context.Context, r operation.Request) (cluster.Operation, error) {
			changes.Add(1)
			if asked.Store(&r); r.Kind != operation.Pause {
				return cluster.Operation{}, &cluster.Refusal{Reason: "not now"}
			}
			return cluster.Operation{}, nil
		}),
	}
	server := api.New(config)
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, ".js") {
			scripts.Add(1)
		}
		server.ServeHTTP(w, r)
		if r.Method == http.MethodPost && r.Header.Get("Origin") != "http://"+r.Host {
			foreignPosts.Add(1)
		}
	}))
	defer site.Close()
	b := startBrowser(t, redirectHosts(map[string]string{"evil.example": "127.0.0.1"}))

	b.do(chromedp.Navigate(site.URL + "/ui/"))
	b.sees(".picture", hostile)
	for _, page := range []string{"#/member/" + url.PathEscape(hostile), "#/member/mdw", "#/history", "#/settings"} {
		b.do(chromedp.Navigate(site.URL + "/ui/" + page))
		b.sees("h1", "")
	}
	if title := b.evaluate("document.title"); title == "owned" || b.evaluate("document.images.length") != "0" {
		t.Errorf("a name became HTML: the title is %q", title)
	}

	// The same request succeeds on the console's own page.
	const change = `fetch('/config', {method: 'PATCH', body: '{"pause": true}', headers: {
		'Content-Type': 'application/json', 'Authorization': 'Pgvigil ' + btoa('ada:secret')}}).then((r) => r.status)`
	if code := b.evaluate(change); code != "200" || changes.Load() != 1 {
		t.Errorf("the console cannot make changes: %s", code)
	}
	for call, want := range requestsOfDialogs() {
		answer := b.evaluate("import('/ui/operations.js').then((m) => m.operations." + call +
			", 'ada:secret')).catch((e) => e.message)")
		want.By = "ada@127.0.0.1"
		if got := *asked.Load(); answer != "not now" || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v and %q, want %+v", call, got, answer, want)
		}
	}
	changes.Store(1)
	_, port, err := net.SplitHostPort(site.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	b.do(chromedp.Navigate("http://evil.example:" + port + "/ui/")) // DNS rebinding
	if code := b.evaluate(change); code != "403" {
		t.Errorf("a site whose name leads to this host: got %s", code)
	}

	loaded := scripts.Load()
	evil := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<iframe src="%[1]s/ui/" onload="document.title = 'loaded'"></iframe><iframe name=answer></iframe>
			<form method=post enctype=text/plain target=answer action="%[1]s/switchover">
			<input name='{"x":"' value='"}'></form>`, site.URL)
	}))
	defer evil.Close()
	b.do(chromedp.Navigate(evil.URL))
	if title := b.evaluate("document.title"); title != "loaded" {
		t.Fatalf("the frame was not tried: %q", title)
	}
	b.evaluate("document.forms[0].submit()")
	b.evaluate(fmt.Sprintf(`fetch('%s/config', {method: 'PATCH', body: '{"pause": true}'}).catch(() => 0)`, site.URL))
	b.evaluate(fmt.Sprintf(`fetch('%s/switchover', {method: 'POST', mode: 'no-cors'}).then(() => 0)`, site.URL))
	for end := time.Now().Add(patience); foreignPosts.Load() < 2 && time.Now().Before(end); {
		<-time.After(10 * time.Millisecond) // the form and the script have to reach the server
	}
	if foreignPosts.Load() != 2 {
		t.Errorf("%d requests reached the server", foreignPosts.Load())
	}
	if changes.Load() != 1 || scripts.Load() != loaded {
		t.Errorf("%d changes, and %d scripts of the console in a frame", changes.Load()-1, scripts.Load()-loaded)
	}

	config.Auth.ReadersMustLogIn = true
	private := httptest.NewServer(api.New(config))
	defer private.Close()
	b.do(chromedp.Navigate(private.URL + "/ui/"))
	b.sees("dialog h2", "Log in to read")
	b.logIn("ada", "wrong")
	b.sees("dialog .problem", "wrong")
	b.logIn("ada", "secret")
	b.sees(".picture", hostile)
	b.do(chromedp.Navigate("about:blank")) // the servers wait for the end of the stream
}
