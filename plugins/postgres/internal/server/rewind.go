// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/rewind"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Rewind implements the service.
func (s *Server) Rewind(req *pluginv1.RewindRequest, out stream) error {
	source, err := parsePeer(req.GetSource())
	if err != nil {
		return err
	}
	return s.runAdmitted(out, req.GetEpoch(), func(ctx context.Context, c *config.Config, p *progress) error {
		if err := requireNoProcesses(c); err != nil {
			return err
		}
		if absent, err := datadir.IsAbsent(c.DataDir); err != nil || absent {
			return refusedErrorf("there is no data directory")
		}
		s.observer.SetStartFailure("", 0)
		s.rewinding.Store(true)
		defer s.rewinding.Store(false)
		if _, err := s.settings.Change(c, func(in *pgconf.Intent) { in.Upstream = nil }); err != nil {
			return err
		}
		err := s.settings.KeepingCertificates(c, func(own pgconf.HostCertificates) error {
			if err := own.ReplaceLinks(c); err != nil {
				return err
			}
			return rewind.Run(ctx, c, source, p.setProgress)
		})
		return s.escalateLoginRefusal(err, time.Now())
	})
}

// copyAfter is how long a source may refuse every login for a rewind. After that the data are
// cloned instead, which needs no such login.
const copyAfter = time.Hour

// escalateLoginRefusal changes the error of a rewind if the source has refused every login for a
// rewind for a long time. The error then says that only a clone helps. But if the histories have
// not diverged, it returns nil: the standby keeps its data and follows the source.
func (s *Server) escalateLoginRefusal(err error, now time.Time) error {
	if !errors.Is(err, rewind.ErrLoginRefused) {
		s.loginRefusedSince = time.Time{}
		return err
	}
	if s.loginRefusedSince.IsZero() {
		s.loginRefusedSince = now
	}
	switch {
	case now.Sub(s.loginRefusedSince) < copyAfter:
		return err
	case errors.Is(err, rewind.ErrSameTimelines):
		return nil
	}
	return fmt.Errorf("%w: %w", rewind.ErrNeedsClone, err)
}
