// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// hostFilesInterval is the time between two checks of the site's files and of the state directory.
const hostFilesInterval = 5 * time.Second

// watchHostFiles keeps the files of this host in line with the role of the server and with the
// site's changes, until ctx ends. A check may start PostgreSQL for a trial, which takes too long
// for runBackgroundTasks.
func (s *Server) watchHostFiles(ctx context.Context) {
	var checked time.Time
	var lastFailure string
	for last := range s.observer.Snapshots(ctx) {
		c := s.settings.Config()
		running := last.IsRunning()
		var err error
		if running && last.State.GetRole() == pluginv1.Role_ROLE_PRIMARY {
			err = s.settings.RemoveStandbyTimeouts(c)
		}
		if time.Since(checked) > hostFilesInterval {
			checked = time.Now()
			s.observer.SetWarning("state directory", stateDirWarning(c.StateDir))
			if running && pgconf.HasPgvigilConfig(c) {
				err = errors.Join(err, s.settings.SaveCertificates(c, false), s.settings.RecheckChangedHBA(ctx, c))
			}
		}
		if err != nil && err.Error() != lastFailure && ctx.Err() == nil {
			lastFailure = err.Error()
			s.log.Warn("files of postgresql could not be updated", "error", err)
		}
	}
}

// stateDirWarning returns a warning if the disk of the state directory is nearly full. A member
// writes there only when something changes, so nobody would notice before the next election.
func stateDirWarning(dir string) string {
	const enough = 256 << 20
	var disk unix.Statfs_t
	if unix.Statfs(dir, &disk) != nil || disk.Bavail*uint64(disk.Bsize) >= enough || disk.Bavail >= disk.Blocks/10 {
		return ""
	}
	return "little or no space is left for " + dir + ": a member that cannot store its state can neither vote nor lead"
}
