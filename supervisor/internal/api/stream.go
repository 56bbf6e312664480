// SPDX-License-Identifier: Apache-2.0

package api

import (
	"bytes"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

const (
	// maxStreams limits how many clients can read /v1/stream at the same time. One more client ends
	// the oldest stream. So nobody can keep the console from others by reading many streams.
	maxStreams = 100
	// streamPoll is how often the server looks for a new snapshot while somebody reads. It sends at
	// most one state in streamPace. It repeats the state after streamRepeat, also if nothing has
	// changed. So a client knows that the stream is alive.
	streamPoll   = 100 * time.Millisecond
	streamPace   = 500 * time.Millisecond
	streamRepeat = 2 * time.Second
	// streamWrite is how long a client may take to receive a state. maxStreamAge is how long a stream
	// lasts. Then the client has to open a new one, and to prove its rights again.
	streamWrite  = 10 * time.Second
	maxStreamAge = 15 * time.Minute
)

// streams contains the state that all clients of /v1/stream get. The state is encoded once for all
// of them. A client that is slow skips states. While nobody reads, nothing runs.
type streams struct {
	mu sync.Mutex
	// readers has a channel for each client, the oldest first. It is closed to end the stream.
	readers []chan struct{}
	current *frame
	closed  chan struct{}
	close   func()
}

// frame is one state as it is sent. Nobody changes a frame, except that replaced is closed when
// there is a newer frame.
type frame struct {
	text     []byte
	replaced chan struct{}
	// steady is the status without all that changes although nothing happens.
	steady Status
	// events are the events of the members in the order in which this server learned about them.
	// newest is the number of the last one.
	events []streamedEvent
	newest int
}

// streamedEvent is one event as it is sent.
type streamedEvent struct {
	id     events.ID
	number int
	text   []byte
}

// textAfter returns what a client has to get that has all events up to a number.
func (f *frame) textAfter(number int) []byte {
	var text []byte
	for _, e := range f.events {
		if e.number > number {
			text = append(text, e.text...)
		}
	}
	return append(text, f.text...)
}

func newStreams() *streams {
	s := &streams{closed: make(chan struct{})}
	s.close = sync.OnceFunc(func() { close(s.closed) })
	return s
}

// serveStream sends server-sent events until the client goes away.
func (s *Server) serveStream(w http.ResponseWriter, r *http.Request) {
	out := http.NewResponseController(w)
	if out.SetWriteDeadline(time.Now().Add(streamWrite)) != nil {
		writeError(w, http.StatusNotImplemented, "this connection cannot be used for a stream")
		return
	}
	ended := s.streams.join(s.publishFrames)
	defer s.streams.leave(ended)
	h := w.Header()
	h["Content-Type"], h["Cache-Control"] = []string{"text/event-stream"}, noStore
	h.Set("X-Accel-Buffering", "no") // otherwise nginx would hold the events back
	if r.Method == http.MethodHead {
		return
	}
	tooOld := time.After(maxStreamAge)
	for last := -1; ; {
		f := s.streams.latest()
		if last < 0 && f.text != nil {
			last = f.newest // /v1/events has the earlier events
		}
		if out.SetWriteDeadline(time.Now().Add(streamWrite)) != nil {
			return
		}
		if _, err := w.Write(f.textAfter(last)); err != nil || out.Flush() != nil {
			return
		}
		if last >= 0 {
			last = f.newest
		}
		select {
		case <-f.replaced:
		case <-r.Context().Done():
			return
		case <-s.streams.closed:
			return
		case <-ended:
			return
		case <-tooOld:
			return
		}
	}
}

// join adds a client, and returns the channel that ends its stream. The first client starts
// publish.
func (s *streams) join(publish func(*frame)) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.readers) == maxStreams {
		close(s.readers[0])
		s.readers = s.readers[1:]
	}
	ended := make(chan struct{})
	s.readers = append(s.readers, ended)
	if len(s.readers) == 1 {
		s.current = &frame{replaced: make(chan struct{})}
		go publish(s.current)
	}
	return ended
}

func (s *streams) leave(ended chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers = slices.DeleteFunc(s.readers, func(other chan struct{}) bool { return other == ended })
}

func (s *streams) latest() *frame {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

// isRead reports whether somebody reads, and f is still the current frame. It is not if all clients
// have left, and another client has started the work again.
func (s *streams) isRead(f *frame) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.readers) > 0 && s.current == f
}

// replace makes next the current frame instead of last, and wakes the clients that have last.
func (s *streams) replace(last, next *frame) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == last {
		s.current = next
	}
	close(last.replaced)
}

// publishFrames replaces the current frame when the state has changed, until nobody reads any more.
func (s *Server) publishFrames(current *frame) {
	tick := time.NewTicker(streamPoll)
	defer tick.Stop()
	var sent time.Time
	var seen *status.Snapshot
	for s.streams.isRead(current) {
		age, snap := time.Since(sent), s.config.Source.Snapshot()
		if snap != nil && (age >= streamRepeat || age >= streamPace && snap != seen) {
			seen = snap
			if next := s.nextFrameOrGap(current, age >= streamRepeat); next != nil {
				s.streams.replace(current, next)
				current, sent = next, time.Now()
			}
		}
		select {
		case <-tick.C:
		case <-s.streams.closed:
			return
		}
	}
}

// nextFrameOrGap returns what nextFrame returns. If nextFrame panics, it logs this and returns a
// frame without text: a mistake in a document must not end the supervisor.
func (s *Server) nextFrameOrGap(last *frame, repeat bool) (next *frame) {
	defer func() {
		if problem := recover(); problem != nil {
			s.config.Log.Error("the stream skips a state", "panic", problem, "stack", string(debug.Stack()))
			next = &frame{replaced: make(chan struct{}), events: last.events, newest: last.newest}
		}
	}()
	return s.nextFrame(last, repeat)
}

// nextFrame returns the present state. It returns nil if the state is the same as in the last
// frame, unless repeat is true.
func (s *Server) nextFrame(last *frame, repeat bool) *frame {
	defer s.turns.Take()()
	v := s.currentView()
	now := s.describeStatus(v)
	next := &frame{replaced: make(chan struct{}), steady: now.withoutClocks()}
	next.events, next.newest = s.numberEvents(last)
	if !repeat && next.newest == last.newest && reflect.DeepEqual(next.steady, last.steady) {
		return nil
	}
	var text bytes.Buffer
	writeEvent(&text, "status", now)
	writeEvent(&text, "summary", s.summarize(v))
	next.text = text.Bytes()
	return next
}

// numberEvents returns the events of the members, and the number of the last one. New events get
// the numbers after those of the last frame.
func (s *Server) numberEvents(last *frame) (out []streamedEvent, newest int) {
	known := map[events.ID]streamedEvent{}
	for _, e := range last.events {
		known[e.id] = e
	}
	newest = last.newest
	for _, e := range events.OfEpochs(s.eventRecords(), 0, math.MaxUint64) {
		numbered, is := known[e.ID()]
		if !is {
			var text bytes.Buffer
			writeEvent(&text, "event", e)
			newest++
			numbered = streamedEvent{e.ID(), newest, text.Bytes()}
		}
		out = append(out, numbered)
	}
	return out, newest
}

func writeEvent(to *bytes.Buffer, name string, document any) {
	fmt.Fprintf(to, "event: %s\ndata: %s\n", name, encodeDocument(document)) // the document ends with a line break
}

// withoutClocks returns the status without all that changes although nothing happens.
func (s Status) withoutClocks() Status {
	self := s.Self
	self.Tick, self.AgeSeconds, self.DCSAgeSeconds, self.DCSLatency = 0, 0, nil, nil
	self.Hold.SecondsLeft, self.Deadman.SecondsLeft, self.Watchdog.SecondsLeft = 0, 0, 0
	self.Heartbeats, self.Probe, self.Disks = Heartbeats{}, nil, nil
	if self.Postgres != nil {
		postgres := *self.Postgres
		postgres.AgeSeconds = 0
		self.Postgres = &postgres
	}
	if self.Job != nil {
		job := *self.Job
		job.AgeSeconds = 0
		self.Job = &job
	}
	s.Self = self
	return s
}
