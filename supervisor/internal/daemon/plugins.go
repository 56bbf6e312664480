// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/pgvigil/pgvigil/supervisor/internal/loop"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// checkInstalled returns an error that names the plugins that are required and not installed.
func checkInstalled(specs []pluginhost.Spec) error {
	var errs []error
	for _, s := range specs {
		if _, err := os.Stat(s.Command); errors.Is(err, fs.ErrNotExist) && !s.Optional {
			errs = append(
				errs,
				fmt.Errorf(
					"plugin %s is not installed: there is no %s (plugin_dir, or command in its plugin block, "+
						"says where it is)",
					s.Name,
					s.Command,
				),
			)
		}
	}
	return errors.Join(errs...)
}

func listRouters(h *pluginhost.Host) []loop.Router {
	var out []loop.Router
	for _, r := range h.Routers() {
		out = append(out, r)
	}
	return out
}

// pluginStatus returns the list of plugins for a snapshot.
func pluginStatus(h *pluginhost.Host) []status.Plugin {
	var out []status.Plugin
	for _, s := range h.Status() {
		out = append(out, status.Plugin{
			Name: s.Name, Kind: string(s.Kind), Version: s.Version, PID: s.PID, Up: s.Up && s.Configured,
			Healthy: s.Up && s.Configured && s.Healthy, Restarts: s.Restarts, Message: s.Message, Remark: s.Remark,
			Servers: s.Servers, ServersAnswering: s.ServersAnswering, Voters: s.Voters,
			Blocked: s.Blocked, Passing: s.Passing,
		})
	}
	return out
}
