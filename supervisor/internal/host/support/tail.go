// SPDX-License-Identifier: Apache-2.0

package support

import (
	"bytes"
	"io"
	"os"
	"regexp"
	"strings"
	"time"
)

// logLimit is how many bytes of a log are kept.
const logLimit = 8 << 20

// tail keeps the end of what is written to it.
type tail struct {
	limit int
	kept  []byte
	cut   bool
}

// Write implements io.Writer.
func (t *tail) Write(p []byte) (int, error) {
	t.kept = append(t.kept, p...)
	if len(t.kept) > 2*t.limit {
		t.shorten()
	}
	return len(p), nil
}

func (t *tail) shorten() {
	if len(t.kept) > t.limit {
		t.kept, t.cut = bytes.Clone(t.kept[len(t.kept)-t.limit:]), true
	}
}

// String returns the text, which begins with a whole line.
func (t *tail) String() string {
	t.shorten()
	text := string(t.kept)
	if t.cut {
		_, text, _ = strings.Cut(text, "\n")
	}
	return text
}

// readEnd returns the end of a log file, without the lines from before a time.
func readEnd(path string, since time.Time) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	end := &tail{limit: logLimit, cut: info.Size() > logLimit}
	if _, err := io.Copy(end, io.NewSectionReader(f, max(0, info.Size()-logLimit), logLimit)); err != nil {
		return "", err
	}
	return dropOlder(end.String(), since), nil
}

// timestamp matches the time at the beginning of a line. PostgreSQL and the supervisor use
// different formats.
var timestamp = regexp.MustCompile(`^.{0,10}?(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d)(?:[.,]\d+)?( UTC| GMT|Z)?`)

// dropOlder removes the lines from before a time. Lines without a time belong to the line above
// them. A text without any times stays as it is.
func dropOlder(text string, since time.Time) string {
	at, times := 0, false
	for line := range strings.Lines(text) {
		if m := timestamp.FindStringSubmatch(line); m != nil {
			zone := time.Local
			if m[3] != "" {
				zone = time.UTC
			}
			written, err := time.ParseInLocation(time.DateTime, m[1]+" "+m[2], zone)
			if err == nil && !written.Before(since) {
				return text[at:]
			}
			times = times || err == nil
		}
		at += len(line)
	}
	if times {
		return ""
	}
	return text
}
