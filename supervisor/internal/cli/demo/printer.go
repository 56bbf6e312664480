// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// printer prints lines that begin with the time. Several goroutines may use it at the same time.
type printer struct {
	out io.Writer
	mu  sync.Mutex
}

func (t *printer) say(format string, args ...any) {
	t.write(time.Now().Format("15:04:05.000") + "  " + fmt.Sprintf(format, args...))
}

// printText prints text as it is, such as the end of a log.
func (t *printer) printText(text string) { t.write(text) }

func (t *printer) write(line string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	// If the terminal is gone, nobody can read an error message.
	_, _ = io.WriteString(t.out, line+"\n")
}
