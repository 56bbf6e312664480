// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/basebackup"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/initdb"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Bootstrap implements the service.
func (s *Server) Bootstrap(req *pluginv1.BootstrapRequest, out stream) error {
	return s.runAdmitted(out, req.GetEpoch(), func(ctx context.Context, c *config.Config, p *progress) error {
		if err := s.prepareNewData(ctx, c, false); err != nil {
			return err
		}
		return initdb.Run(ctx, c, func(phase string) { p.setPhase(phase, "") })
	})
}

// Clone implements the service.
func (s *Server) Clone(req *pluginv1.CloneRequest, out stream) error {
	source, err := parsePeer(req.GetSource())
	if err != nil {
		return err
	}
	return s.runAdmitted(out, req.GetEpoch(), func(ctx context.Context, c *config.Config, p *progress) error {
		if err := s.prepareNewData(ctx, c, req.GetReplace()); err != nil {
			return err
		}
		report := limitReports(func(phase string, done, total uint64) { p.setProgress(phase, done, total, "") })
		return s.settings.KeepingCertificates(c, func(pgconf.HostCertificates) error {
			return basebackup.Run(ctx, c, source, req.GetReplace(), report)
		})
	})
}

// prepareNewData checks that the data directory may get new data, and that they could be started.
func (s *Server) prepareNewData(ctx context.Context, c *config.Config, replace bool) error {
	if err := requireNoProcesses(c); err != nil {
		return err
	}
	if absent, err := datadir.IsAbsent(c.DataDir); err != nil || !absent && !replace {
		return refusedErrorf("data directory %s is not empty", c.DataDir)
	}
	s.observer.SetStartFailure("", 0)
	return s.rehearseUnitStart(ctx, c)
}

// requireNoProcesses returns an error if a PostgreSQL process works in the data directory.
func requireNoProcesses(c *config.Config) error {
	left, err := process.PostgresProcesses(c.DataDir)
	if err != nil {
		return err
	}
	if len(left) > 0 {
		return refusedErrorf("PostgreSQL runs in %s (process %d)", c.DataDir, left[0])
	}
	return nil
}

// limitReports forwards a report when the phase changes, and otherwise at most every 100 ms.
func limitReports(f basebackup.Report) basebackup.Report {
	var phase string
	var last time.Time
	return func(name string, done, total uint64) {
		if name == phase && time.Since(last) < 100*time.Millisecond {
			return
		}
		phase, last = name, time.Now()
		f(name, done, total)
	}
}
