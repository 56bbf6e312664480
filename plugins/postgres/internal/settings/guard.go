// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/launch"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
)

// guardRetry is the time between two tries to watch the data directory. There may be none yet.
const guardRetry = time.Second

// Guard undoes changes to configuration files as soon as somebody makes them. Of
// postgresql.auto.conf, where ALTER SYSTEM writes, it removes the parameters that pgvigil manages
// and values with which no cluster works. If somebody changes synchronous_standby_names, PostgreSQL
// acknowledges commits that no standby has, and a failover could lose these commits.
func (s *Keeper) Guard(ctx context.Context) {
	var restores sync.WaitGroup
	defer restores.Wait()
	warned := false
	for ctx.Err() == nil {
		err := s.watchConfigFiles(ctx, &restores)
		if err != nil && !errors.Is(err, os.ErrNotExist) && ctx.Err() == nil && !warned {
			s.log.Warn("configuration files of postgresql cannot be watched", "error", err)
			warned = true
		}
		sleep.WithContext(ctx, guardRetry)
	}
}

// watchConfigFiles calls undoAlterSystem after each change of postgresql.auto.conf, and
// restoreConfigFiles after each change of another configuration file. It returns when the data
// directory is moved or removed.
func (s *Keeper) watchConfigFiles(ctx context.Context, restores *sync.WaitGroup) error {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return err
	}
	events := os.NewFile(uintptr(fd), "inotify")
	defer events.Close()
	defer context.AfterFunc(ctx, func() { _ = events.Close() })()
	// ALTER SYSTEM writes a new file, and gives it the name of the old one.
	const changes = unix.IN_MOVED_TO | unix.IN_CLOSE_WRITE | unix.IN_MOVE_SELF | unix.IN_DELETE_SELF
	if _, err := unix.InotifyAddWatch(fd, s.Config().DataDir, changes); err != nil {
		return err
	}
	s.undoAlterSystem()
	// restoreConfigFiles may take seconds. Meanwhile, undoAlterSystem must go on.
	others := make(chan struct{}, 1)
	defer close(others)
	restores.Go(func() {
		for range others {
			s.restoreConfigFiles(ctx)
		}
	})
	buf := make([]byte, 4096)
	for {
		n, err := events.Read(buf)
		if err != nil {
			return err
		}
		names, gone := parseEvents(buf[:n])
		if gone {
			return nil
		}
		if slices.Contains(names, "postgresql.auto.conf") {
			s.undoAlterSystem()
		}
		if slices.ContainsFunc(names, pgconf.IsWrittenByPgvigil) {
			select {
			case others <- struct{}{}:
			default: // restoreConfigFiles is about to run anyway
			}
		}
	}
}

// parseEvents returns the names of the changed files. gone is true if the directory itself was
// moved or removed. The layout of an event is in inotify(7).
func parseEvents(raw []byte) (names []string, gone bool) {
	for len(raw) >= unix.SizeofInotifyEvent {
		mask, length := binary.NativeEndian.Uint32(raw[4:]), binary.NativeEndian.Uint32(raw[12:])
		gone = gone || mask&(unix.IN_MOVE_SELF|unix.IN_DELETE_SELF|unix.IN_IGNORED) != 0
		raw = raw[unix.SizeofInotifyEvent:]
		names = append(names, strings.TrimRight(string(raw[:length]), "\x00"))
		raw = raw[length:]
	}
	return names, gone
}

// undoAlterSystem removes pgvigil's parameters from postgresql.auto.conf if PostgreSQL runs with
// the files that pgvigil wrote.
func (s *Keeper) undoAlterSystem() {
	c := s.Config()
	if _, err := instance.Find(c); err != nil || !pgconf.IsOverruled(c) {
		return
	}
	s.forgetSyncProof() // other synchronous standbys may be in force already
	changed, err := s.ReloadIfChanged(c, keepIntent)
	if changed {
		s.log.Warn("somebody used alter system for a parameter that pgvigil manages, " +
			"or for a value with which no cluster works, and pgvigil removes the change")
	}
	if err != nil {
		s.log.Warn("a change by ALTER SYSTEM could not be removed", "error", err)
	}
	s.observer.Wake()
}

// restoreConfigFiles writes pgvigil's configuration files again if somebody has changed or replaced
// them. Without the lines for the members in pg_hba.conf, a standby that loses its connection could
// not come back, and commits would hang. Foreign lines of pg_hba.conf apply after pgvigil's own,
// unless the configuration has lines.
func (s *Keeper) restoreConfigFiles(ctx context.Context) {
	c := s.Config()
	m, err := instance.Find(c)
	if err != nil {
		return
	}
	if l, ok := launch.RunningLauncher(c.DaemonRunDir); !ok || l.Postmaster() != m.Process() {
		return // somebody else has started this server, perhaps with other files
	}
	changed, err := s.Rewrite(c)
	if err == nil && changed {
		s.log.Warn("somebody changed a configuration file that pgvigil writes, and pgvigil writes the file again")
		s.forgetSyncProof() // other synchronous standbys may be in force already
		err = errors.Join(instance.Reload(c), s.RecheckSite(ctx))
		if again, failed := s.Rewrite(c); again || failed != nil {
			err = errors.Join(err, failed, instance.Reload(c))
		}
		s.observer.Wake()
	}
	if err != nil {
		s.log.Warn("configuration files could not be written again", "error", err)
	}
}
