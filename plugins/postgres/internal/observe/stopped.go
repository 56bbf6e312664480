// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"os"
	"path/filepath"
	"time"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/launch"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
)

// fileCache caches what was read from the files of a data directory. It is valid until pg_control
// changes.
//
// The end of the WAL is valid only until a server starts. A standby receives WAL for minutes before
// it writes pg_control again.
type fileCache struct {
	dir      string
	modified time.Time
	info     os.FileInfo
	control  datadir.Control
	err      error
	end      datadir.WALEnd
	search   *walSearch
}

// unknownState returns the state for the case that not even the processes can be examined.
func unknownState(c *config.Config, err error) *pluginv1.ObserveResponse {
	return &pluginv1.ObserveResponse{
		Status: pluginv1.Status_STATUS_UNUSABLE, Role: pluginv1.Role_ROLE_UNKNOWN,
		Message: err.Error(), DataDir: c.DataDir,
	}
}

// describeStopped returns the state of the data directory while no server runs.
func (o *Observer) describeStopped(ctx context.Context, c *config.Config) *pluginv1.ObserveResponse {
	version, _ := datadir.ProgramVersion(ctx, c)
	out := &pluginv1.ObserveResponse{Role: pluginv1.Role_ROLE_UNKNOWN, DataDir: c.DataDir, ServerVersion: version}
	// The order matters: a server that starts after this line makes the end of the WAL invalid.
	lastStart := datadir.LastStart(c.DataDir)
	left, unproven := process.PostgresProcesses(c.DataDir)
	out.Empty = len(left) == 0 && unproven == nil
	absent, err := datadir.IsAbsent(c.DataDir)
	if absent {
		o.files.dir = ""
		out.Status, out.Message = pluginv1.Status_STATUS_ABSENT, o.stoppedMessage(c, pluginv1.Status_STATUS_STOPPED)
		if unproven != nil {
			out.Message = unproven.Error()
		}
		return out
	}
	if err == nil {
		err = datadir.CheckUsable(c.DataDir, int(out.ServerVersion/10000), c.OS)
	}
	if err == nil {
		err = o.files.readControl(ctx, c)
	}
	if err != nil {
		out.Status, out.Message = pluginv1.Status_STATUS_UNUSABLE, err.Error()
		return out
	}
	o.fillFromFiles(ctx, out, c, lastStart)
	if unproven != nil {
		out.Message = unproven.Error()
	}
	return out
}

// fillFromFiles adds what pg_control and the server's log say.
func (o *Observer) fillFromFiles(
	ctx context.Context,
	out *pluginv1.ObserveResponse,
	c *config.Config,
	lastStart time.Time,
) {
	k := &o.files.control
	out.Status, out.Role = pluginv1.Status_STATUS_CRASHED, pluginv1.Role_ROLE_PRIMARY
	untouched := datadir.IsUntouchedCopy(c)
	if k.WasShutDown() || untouched {
		out.Status = pluginv1.Status_STATUS_STOPPED
	}
	if k.WasStandby() || untouched {
		out.Role = pluginv1.Role_ROLE_STANDBY
	}
	out.SettingsTooLow = k.WasStandby() && !untouched && o.hadTooLowSettings()
	out.SystemIdentifier, out.Timeline = k.SystemID, k.LastTimeline()
	out.Message = o.stoppedMessage(c, out.GetStatus())
	if broken, half := o.source.WhyUnusable(); broken != "" {
		out.Status, out.Message, out.HalfRewound = pluginv1.Status_STATUS_UNUSABLE, broken, half
		return
	}
	if !out.GetEmpty() {
		return
	}
	if end, err := o.findWALEnd(ctx, c, lastStart); err != nil {
		out.Message = err.Error()
	} else if end.LSN != 0 {
		out.Lsn, out.Timeline = uint64(end.Flushed()), max(end.Timeline, k.LastTimeline())
	}
}

func (o *Observer) stoppedMessage(c *config.Config, status pluginv1.Status) string {
	if full := fullDisk(c); full != "" {
		return full
	}
	trouble, logStart := o.StartFailure()
	if trouble != "" || status == pluginv1.Status_STATUS_STOPPED {
		return trouble
	}
	return launch.LastFatal(c, logStart)
}

// readControl reads pg_control, unless it is the same as at the last time.
func (s *fileCache) readControl(ctx context.Context, c *config.Config) error {
	info, err := os.Stat(filepath.Join(c.DataDir, "global", "pg_control"))
	if err != nil {
		return err
	}
	if s.dir == c.DataDir && s.err == nil && os.SameFile(info, s.info) && info.ModTime().Equal(s.modified) {
		return nil
	}
	k, err := datadir.ReadControl(ctx, c, c.DataDir)
	s.dropSearch()
	*s = fileCache{dir: c.DataDir, modified: info.ModTime(), info: info, control: k, err: err}
	return err
}

// systemID returns the system identifier of the cluster. It is read once for each data directory.
func (o *Observer) systemID(c *config.Config) uint64 {
	if o.files.dir != c.DataDir {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if o.files.readControl(ctx, c) != nil {
			return 0
		}
	}
	return o.files.control.SystemID
}
