// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
)

// maxHandshake limits the first line of stdout. A line with a certificate has about 1 KiB.
const maxHandshake = 16 << 10

// firstLine forwards only the first line that is written to it, in one piece.
type firstLine struct {
	to   io.Writer
	line []byte
	done bool
	// used is how many bytes of the last write belonged to the first line.
	used int
}

// Write never fails. When go-plugin has read enough, it closes its reader, but the rest of the
// output must still be read.
func (f *firstLine) Write(p []byte) (int, error) {
	f.used = 0
	if f.done {
		return len(p), nil
	}
	head, _, found := bytes.Cut(p, []byte{'\n'})
	f.used = len(head)
	if found {
		f.used++
	}
	f.line = append(f.line, head[:min(len(head), maxHandshake-len(f.line))]...)
	if found || len(f.line) == maxHandshake {
		f.forwardLine()
	}
	return len(p), nil
}

// forwardLine forwards the line as far as it was written, unless the line was forwarded already.
func (f *firstLine) forwardLine() {
	if f.done {
		return
	}
	f.done = true
	if len(f.line) > 0 {
		_, _ = f.to.Write(append(f.line, '\n'))
	}
	f.line = nil
}

// skipLine forwards the part of a write that firstLine did not use. The same data must have been
// written to firstLine before.
type skipLine struct {
	first *firstLine
	to    io.Writer
}

func (s skipLine) Write(p []byte) (int, error) {
	if _, err := s.to.Write(p[s.first.used:]); err != nil {
		return 0, err
	}
	return len(p), nil
}

// checkAddress returns an error unless the plugin listens on a Unix socket in its own directory.
// The supervisor must not connect to any other address.
func checkAddress(dir, network, address string) (string, string, error) {
	if network != "unix" || filepath.Dir(filepath.Clean(address)) != filepath.Clean(dir) {
		return "", "", fmt.Errorf("plugin listens on %s %q, must be a unix socket in %s", network, address, dir)
	}
	return network, address, nil
}
