// SPDX-License-Identifier: Apache-2.0

package listener

import (
	"bytes"
	"net/http"
	"time"
)

// Turns lets the REST interface do one piece of work at a time. When the interface has worked for
// some time without a gap, it pauses, so that everything else can run.
//
// The Go runtime treats all goroutines alike. Without turns, 200 clients that begin a handshake at
// the same time would delay each step of the loop by 200 handshakes. Then the leader could not
// renew its leadership in time.
type Turns struct {
	busy chan struct{} // contains a value while somebody has the turn

	// busyLimit is how long the interface may work without a gap, and pause is how long it pauses
	// then.
	busyLimit, pause time.Duration

	// Only the owner of the turn uses these fields. busySince is when the present work without a gap
	// began, and lastEnd is when the last turn ended.
	busySince, lastEnd time.Time
}

// workGap is the shortest time without a turn that counts as a gap.
const workGap = time.Millisecond

// NewWorkTurns returns the turns for expensive work: a TLS handshake or a document.
func NewWorkTurns() *Turns {
	return &Turns{busy: make(chan struct{}, 1), busyLimit: 4 * time.Millisecond, pause: time.Millisecond}
}

// NewRequestTurns returns the turns for requests. A request costs little, and a load balancer may
// send many. The short pause is enough for the Go runtime to notice what else has arrived from the
// network: it looks there only when no goroutine can run, or every 10 ms.
func NewRequestTurns() *Turns {
	return &Turns{busy: make(chan struct{}, 1), busyLimit: time.Millisecond, pause: 50 * time.Microsecond}
}

// Take waits for the turn. The caller must call the returned function before it waits for anything
// else, and exactly once.
func (t *Turns) Take() (end func()) {
	t.busy <- struct{}{}
	begun := time.Now()
	if begun.Sub(t.lastEnd) > workGap {
		t.busySince = begun
	}
	return t.end
}

func (t *Turns) end() {
	t.lastEnd = time.Now()
	if t.lastEnd.Sub(t.busySince) < t.busyLimit {
		<-t.busy
		return
	}
	t.lastEnd = time.Time{}
	time.AfterFunc(t.pause, func() { <-t.busy })
}

// InTurn returns a handler that waits for its turn before it makes a document. The server sends the
// document after the turn, because a client may be slow to read it.
func (t *Turns) InTurn(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		out := heldResponse{ResponseWriter: w}
		func() {
			defer t.Take()()
			next(&out, r)
		}()
		out.send()
	}
}

// heldResponse holds a response back until send.
type heldResponse struct {
	http.ResponseWriter
	code int
	body bytes.Buffer
}

// WriteHeader sets the status code of the response.
func (h *heldResponse) WriteHeader(code int) { h.code = code }

// Write adds to the body of the response.
func (h *heldResponse) Write(b []byte) (int, error) { return h.body.Write(b) }

func (h *heldResponse) send() {
	if h.code != 0 {
		h.ResponseWriter.WriteHeader(h.code)
	}
	// An error here means that the client has closed the connection, so nobody can receive it.
	_, _ = h.ResponseWriter.Write(h.body.Bytes())
}
