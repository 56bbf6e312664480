// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// archiveState says how archive_command behaves on all hosts.
type archiveState string

const (
	archiveWorks archiveState = ""
	archiveSlow  archiveState = "slow"
	archiveFails archiveState = "fails"
)

func backrestConfig(n *lab.Node) string { return filepath.Join(n.Dir(), "pgbackrest.conf") }

func (w *world) archiveStateFile() string { return filepath.Join(w.Dir, "archive-state") }

func (w *world) setArchive(state archiveState) error {
	return os.WriteFile(w.archiveStateFile(), []byte(state+"\n"), 0o644)
}

// configureArchive sets pgBackRest up on a node as docs/backups.md says, with a repository that all
// nodes share. It returns the lines for the block "postgres". pgBackRest makes a backup only if
// archive_command contains its name.
func (w *world) configureArchive(n *lab.Node) (string, error) {
	repository, script := filepath.Join(w.Dir, "repository"), filepath.Join(n.Dir(), "pgbackrest-push.sh")
	backrest := fmt.Sprintf("%s --config=%s --stanza=soak", w.backrestProgram(), backrestConfig(n))
	err := errors.Join(
		w.setArchive(archiveWorks),
		w.account.Mkdir(repository, 0o755),
		n.WriteFile(backrestConfig(n), fmt.Sprintf(`[global]
repo1-path=%s
repo1-retention-full=1
lock-path=%s
log-level-file=off
compress-type=zst
compress-level=1
start-fast=y
[soak]
pg1-path=%s
pg1-socket-path=%s
pg1-user=lab
`, repository, filepath.Join(n.Dir(), "pgbackrest-locks"), n.DataDir(), n.SocketDir())),
		n.WriteFile(script, fmt.Sprintf(`read -r state <%s
case $state in
    %s) sleep 1.5 ;;
    %s) echo "the archive is out of order" >&2; exit 1 ;;
esac
exec %s archive-push "$1"
`, w.archiveStateFile(), archiveSlow, archiveFails, backrest)),
	)
	lines := fmt.Sprintf("  archive_command = %q\n", "sh "+script+" %p")
	if w.restoreCommand {
		lines += fmt.Sprintf("  restore_command = %q\n", backrest+` archive-get %f "%p"`)
	}
	return lines, err
}

// runBackrest runs pgBackRest with the configuration of the primary's host.
func (w *world) runBackrest(ctx context.Context, args ...string) (string, error) {
	return w.runProgram(ctx, w.backrestProgram(), append([]string{"--config=" + backrestConfig(w.primary)}, args...)...)
}

// makeBackup makes the only backup of the soak. Every restore needs all WAL since then.
func (w *world) makeBackup(ctx context.Context) error {
	return w.await(ctx, func(ctx context.Context) (err error) {
		if w.primary, err = w.findPrimary(ctx); err != nil {
			return err
		}
		if _, err := w.runBackrest(ctx, "--stanza=soak", "stanza-create"); err != nil {
			return finalError{err}
		}
		if w.firstSegment, err = w.finishSegment(ctx); err != nil { // also wakes the archiver
			return err
		}
		if _, err := w.runBackrest(ctx, "--stanza=soak", "--type=full", "backup"); err != nil {
			return err
		}
		w.firstSegment, err = w.finishSegment(ctx)
		return err
	})
}

// finishSegment makes the primary finish its WAL segment, and returns the number of that segment.
func (w *world) finishSegment(ctx context.Context) (uint64, error) {
	if err := w.writeWAL(ctx, 1); err != nil { // PostgreSQL does not switch an empty segment
		return 0, err
	}
	var end uint64
	err := w.sessions[w.primary].scan(ctx, "select (pg_switch_wal() - '0/0')::bigint", &end)
	return (end - 1) / segmentSize, err
}
