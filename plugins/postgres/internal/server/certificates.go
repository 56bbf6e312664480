// SPDX-License-Identifier: Apache-2.0

package server

import (
	"fmt"
	"os"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// certificateWatch makes PostgreSQL read its certificates again when their files change. So nobody
// has to reload PostgreSQL after a renewal. Only runBackgroundTasks uses this type.
type certificateWatch struct {
	// loadedVersion describes the files that PostgreSQL has loaded.
	loadedVersion string
}

func (w *certificateWatch) reloadIfChanged(s *Server) {
	c := s.settings.Config()
	version := certificateVersion(c)
	if version == w.loadedVersion {
		return
	}
	if err := instance.Reload(c); err != nil {
		s.log.Warn("postgresql could not reload its certificates", "error", err)
		return
	}
	w.loadedVersion = version
}

// certificateVersion returns a text that changes when one of PostgreSQL's certificate files
// changes.
func certificateVersion(c *config.Config) string {
	version := ""
	for _, name := range []string{"ssl_cert_file", "ssl_key_file", "ssl_ca_file", "ssl_crl_file"} {
		path := c.Parameters[name]
		if path == "" {
			continue
		}
		path = pgconf.ResolvePath(c.DataDir, path)
		if info, err := os.Stat(path); err == nil {
			version += fmt.Sprintf("%s %d %d\n", path, info.ModTime().UnixNano(), info.Size())
		}
	}
	return version
}
