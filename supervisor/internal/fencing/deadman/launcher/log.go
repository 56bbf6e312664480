// SPDX-License-Identifier: Apache-2.0

package launcher

import "io"

// dropBacklog is the length of a DropWriter's queue, in lines.
const dropBacklog = 64

// DropWriter forwards lines to another writer and never waits for it. Lines that do not fit into
// the queue are dropped. The log of the launcher may be a pipe whose reader is stopped, or a file
// on a disk that hangs. Neither may delay the launcher.
type DropWriter struct{ lines chan []byte }

// NewDropWriter returns a writer that forwards lines to w. Its goroutine lives as long as the
// process.
func NewDropWriter(w io.Writer) *DropWriter {
	d := &DropWriter{lines: make(chan []byte, dropBacklog)}
	go d.run(w)
	return d
}

// Write queues a copy of p, or drops it. It never fails.
func (d *DropWriter) Write(p []byte) (int, error) {
	select {
	case d.lines <- append([]byte(nil), p...):
	default:
	}
	return len(p), nil
}

func (d *DropWriter) run(w io.Writer) {
	for line := range d.lines {
		_, _ = w.Write(line) // an error could not be reported anywhere
	}
}
