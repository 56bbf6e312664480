// SPDX-License-Identifier: Apache-2.0

// Package logging creates the logs of pgvigil's services. A log is text or JSON on standard error,
// or entries of systemd's journal. The journal entries have fields of their own, and a MESSAGE_ID
// that the journal's catalogue explains.
package logging

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/coreos/go-systemd/v22/journal"
)

// New returns a log in the format "json" or "text". With "text", New writes journal entries if w is
// standard error and is connected to the journal.
//
// Journal entries have the attributes of the record and the name of the program. They also have the
// names of the cluster and the member, which may be empty. The program must call flush before it
// ends.
func New(w io.Writer, format string, level slog.Leveler, cluster, member string) (log *slog.Logger, flush func()) {
	options := &slog.HandlerOptions{Level: level}
	switch {
	case format == "json":
		return slog.New(slog.NewJSONHandler(w, options)), func() {}
	case w == os.Stderr && ToJournal():
		spool := newSpool(journal.Send)
		fields := map[string]string{
			"SYSLOG_IDENTIFIER": filepath.Base(
				os.Args[0],
			), // the journal cannot find out the name of a program that has already ended
			"PGVIGIL_CLUSTER": cluster, "PGVIGIL_MEMBER": member,
		}
		return slog.New(newHandler(level, spool, fields)), spool.flush
	}
	return slog.New(slog.NewTextHandler(w, options)), func() {}
}

// ToJournal reports whether standard error is connected to the journal.
func ToJournal() bool {
	yes, err := journal.StderrIsJournalStream()
	return yes && err == nil
}
