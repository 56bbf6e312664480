// SPDX-License-Identifier: Apache-2.0

package notifications

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
)

func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestWebhook ensures that a server gets the event as JSON, with the token and a signature that the
// server can check.
func TestWebhook(t *testing.T) {
	var got Event
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || json.Unmarshal(body, &got) != nil {
			t.Errorf("body %q: %v", body, err)
		}
		sum := hmac.New(sha256.New, []byte("key"))
		sum.Write(body)
		if want := "sha256=" + hex.EncodeToString(sum.Sum(nil)); r.Header.Get("X-Pgvigil-Signature") != want {
			t.Errorf("signature %q, want %q", r.Header.Get("X-Pgvigil-Signature"), want)
		}
		if r.Header.Get("Authorization") != "Bearer token" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	hook := webhook{config.Webhook{
		URL: config.Secret(server.URL + "/hidden"), TokenFile: writeFile(t, "token", "token\n"),
		SignatureFile: writeFile(t, "signature", "key\n"),
	}, writeFile(t, "ca", string(ca))}
	s := leader()
	s.View.Members[1].Value.Streaming = false
	event := newRedundancy(s, cluster.Notified{Epoch: 3, Number: 1, Degraded: true})
	if err := hook.send(t.Context(), event); err != nil || !reflect.DeepEqual(got, event) {
		t.Errorf("got %+v (%v), want %+v", got, err, event)
	}
	hook.TokenFile = writeFile(t, "token", "wrong")
	if err := hook.send(t.Context(), event); err == nil || !strings.Contains(err.Error(), "403") {
		t.Errorf("with a wrong token: %v", err)
	}
	hook.caFile = ""
	err := hook.send(t.Context(), event)
	if err == nil || !strings.Contains(err.Error(), "certificate") || strings.Contains(err.Error(), "hidden") {
		t.Errorf("with a certificate of an unknown authority: %v", err)
	}
}

// TestRedirect ensures that a redirect does not lead the token to another server.
func TestRedirect(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			t.Errorf("the redirect was followed: %s", r.URL)
		}
		http.Redirect(w, r, "/other", http.StatusTemporaryRedirect)
	}))
	t.Cleanup(server.Close)
	if err := (webhook{Webhook: config.Webhook{URL: config.Secret(server.URL)}}).send(t.Context(), Event{}); err == nil {
		t.Error("a redirect counts as accepted")
	}
}

// TestBodyFields ensures that a template can use every member of the default body, whatever
// characters the value has.
func TestBodyFields(t *testing.T) {
	event := newPrimary(leader(), published(), leader().View.History[1].Value, "m1")
	event.Cause, event.Text = cluster.CauseLost, "a \"quote\", a \\, {{id}} and\na second line"
	var members map[string]any
	if body, err := (webhook{}).body(event); err != nil || json.Unmarshal(body, &members) != nil ||
		len(members) != len(config.WebhookFields) {
		t.Fatalf("%s: %v", body, err)
	}
	for _, name := range config.WebhookFields {
		var got string
		body, err := webhook{Webhook: config.Webhook{Body: config.Secret(`"{{ ` + name + ` }}"`)}}.body(event)
		if err != nil || json.Unmarshal(body, &got) != nil || got != fmt.Sprint(members[name]) {
			t.Errorf("%s: %s (%v), want %v", name, body, err, members[name])
		}
	}
}

// TestDocumentedBodies sends an event with each example of the manual.
func TestDocumentedBodies(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/notifications.md")
	if err != nil {
		t.Fatal(err)
	}
	examples := regexp.MustCompile(`(?ms)^    webhook \{$.*?^    \}$`).FindAllString(string(page), -1)
	wanted := []string{`"text": "Cluster demo: no`, `"type": "TextBlock"`, `"alertname": "pgvigil_degraded"`}
	if len(examples) != len(wanted) {
		t.Fatalf("%d examples", len(examples))
	}
	bodies := make(chan []byte, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- body
	}))
	t.Cleanup(server.Close)
	for i, example := range examples {
		example = regexp.MustCompile(`url +=.*`).ReplaceAllString(example, `url = "`+server.URL+`"`)
		c, diags := config.Load(writeFile(t, "pgvigil.hcl",
			"cluster \"demo\" {}\ndcs \"etcd\" {}\npostgres { connect = \"10.0.0.1:5432\" }\nnotify {\n"+example+"\n}\n"))
		if c == nil {
			t.Fatal(diags.Err())
		}
		s := leader()
		s.View.Members[1].Value.NoFailover = true
		event := newRedundancy(s, cluster.Notified{Epoch: 3, Number: 1, Degraded: true})
		if err := (webhook{Webhook: *c.Notify.Webhook}).send(t.Context(), event); err != nil {
			t.Fatal(err)
		}
		if body := <-bodies; !json.Valid(body) || !strings.Contains(string(body), wanted[i]) ||
			!strings.Contains(string(body), event.Text) {
			t.Errorf("example %d: %s", i, body)
		}
	}
}
