// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli/terminal/terminaltest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
)

// patience is how long a view may take to change on a busy machine.
const patience = time.Minute

// eventServer is the REST interface of a supervisor that knows some events.
type eventServer struct {
	*httptest.Server
	mu      sync.Mutex
	records []events.Record
}

func serveEvents(t *testing.T) *eventServer {
	t.Helper()
	s := &eventServer{}
	s.Server = httptest.NewServer(api.New(api.Config{
		Source: published(apitest.Quorum()), Now: func() cluster.Instant { return apitest.Now },
		Events: func() []events.Record {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.records
		},
	}))
	t.Cleanup(s.Close)
	return s
}

// publish adds an event of the current epoch, which a member recorded at a second of the day.
func (s *eventServer) publish(member, text string, second int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := time.Date(2026, 3, 1, 0, 0, second, 0, time.UTC)
	event := events.Event{At: at, Member: member, Epoch: apitest.Quorum().View.Epoch.Value.Epoch, Kind: events.Opened, Text: text}
	s.records = append(s.records, events.Record{Member: member, Events: []events.Event{event}})
}

// TestTop uses the view in a real pseudo-terminal. The supervisor ends while the user looks.
func TestTop(t *testing.T) {
	server := serveEvents(t)
	server.publish("mdw", "mdw accepts \x1b[31mwrites", 1)
	screen := terminaltest.Open(t, 80, 24)
	var complaints bytes.Buffer
	app := &cli.App{
		In: screen.TTY, Out: screen.TTY, Err: &complaints, Getenv: func(string) string { return "" }, InTerminal: true, OutTerminal: true,
		Environ: []string{"TERM=xterm-256color", "NO_COLOR=1"},
	}
	code := make(chan int, 1)
	go func() { code <- app.Run(t.Context(), []string{"top", "--endpoint", server.URL}) }()
	see := func(keys string, texts ...string) {
		t.Helper()
		screen.Type(t, keys)
		for _, text := range texts {
			screen.Await(t, text, patience)
		}
	}
	see("", "mdw leads", "any 1 of standby, standby1", "▸ mdw", "mdw accepts ?[31mwrites", "standby: its supervisor does not answer")
	see("j", "▸ standby")
	see("k\r", "mdw: H-090 (holder)", "yes writable", "Before:")
	see("\x1b", "▸ mdw")
	see("e", "Epoch")
	see("?", "This view changes nothing")
	see("?", "▸ mdw")
	server.Close()
	see("", "no supervisor answers", "refuses connections")
	screen.Type(t, "q")
	select {
	case got := <-code:
		if got != cli.ExitOK || complaints.Len() > 0 {
			t.Errorf("exit %d, said %q", got, complaints.String())
		}
		screen.AwaitEnd(t, patience)
	case <-time.After(patience):
		t.Fatal("the view does not end")
	}
	if colour := "\x1b[31m"; strings.Contains(screen.Raw(), colour) {
		t.Error("there are colours in spite of NO_COLOR")
	}
}

// TestWatchEvents loses the supervisor that the command asks. The next one does not know everything
// at first. Each event must be printed once.
func TestWatchEvents(t *testing.T) {
	first, second := serveEvents(t), serveEvents(t)
	out := &lines{arrived: make(chan string, 100)}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	app := &cli.App{In: strings.NewReader(""), Out: out, Err: new(bytes.Buffer), Getenv: func(string) string { return "" }}
	code := make(chan int, 1)
	go func() {
		code <- app.Run(ctx, []string{"watch", "--events", "-o", "jsonl", "--endpoint", first.URL, "--endpoint", second.URL})
	}()
	first.publish("mdw", "one", 1)
	out.expect(t, "one")
	first.publish("standby", "two", 2)
	out.expect(t, "two")
	second.publish("standby", "two", 2)
	second.publish("standby", "three", 3)
	first.Close()
	out.expect(t, "three")
	second.publish("mdw", "one", 1)
	second.publish("standby1", "late", 0)
	out.expect(t, "late")
	second.publish("mdw", "four", 4)
	out.expect(t, "four")
	stop()
	if got := <-code; got != cli.ExitOK {
		t.Errorf("exit %d", got)
	}
}

// lines is an output of JSON lines.
type lines struct{ arrived chan string }

func (l *lines) Write(p []byte) (int, error) {
	var e api.Event
	if err := json.Unmarshal(p, &e); err != nil {
		return 0, err
	}
	l.arrived <- e.Text
	return len(p), nil
}

// expect waits for the next event.
func (l *lines) expect(t *testing.T, text string) {
	t.Helper()
	select {
	case got := <-l.arrived:
		if got != text {
			t.Fatalf("printed %q, want %q", got, text)
		}
	case <-time.After(patience):
		t.Fatalf("%q is not printed", text)
	}
}
