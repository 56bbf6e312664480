// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"log/slog"
	"path/filepath"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/watchdog"
)

// newWatchdog creates the driver of the host's watchdog. It does not look at the device yet.
func newWatchdog(c config.Watchdog, runDir string, renewEvery cluster.Span, log *slog.Logger) *watchdog.Watchdog {
	return watchdog.New(watchdog.Config{
		Mode: watchdog.Mode(c.Mode), Device: c.Device, Timeout: c.Timeout, RenewEvery: time.Duration(renewEvery),
		Record: filepath.Join(runDir, "watchdog"), Now: bootNow, Log: log,
	})
}
