// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// watchStartTimeout limits the wait for the first message of a watch. This message says that the
// watch has begun.
const watchStartTimeout = 5 * time.Second

// DCS is the typed client of a DCS plugin.
type DCS struct{ plugin *Plugin }

// DCS returns the client of the DCS plugin; nil if the host has none.
func (h *Host) DCS() *DCS {
	for _, p := range h.plugins {
		if p.spec.Kind == KindDCS {
			return &DCS{p}
		}
	}
	return nil
}

// Read returns every key under a prefix as of one revision. The read is linearizable. If only is
// given, keys that it does not name may be missing.
func (d *DCS) Read(ctx context.Context, prefix string, only ...string) (dcsdata.ReadResult, error) {
	s, err := d.plugin.configuredSession()
	if err != nil {
		return dcsdata.ReadResult{}, err
	}
	answer, err := pluginv1.NewDCSClient(s.conn).Read(ctx, &pluginv1.ReadRequest{Prefix: prefix, Only: only})
	if err != nil {
		return dcsdata.ReadResult{}, fmt.Errorf("read by plugin %s: %s", d.plugin.spec.Name, statusMessage(err))
	}
	view, err := viewFromWire(answer, prefix)
	if err != nil {
		return dcsdata.ReadResult{}, fmt.Errorf("read by plugin %s: %w", d.plugin.spec.Name, err)
	}
	return view, nil
}

// Commit applies all writes if all compares hold. It returns no error: when nothing proves what
// happened, the outcome is unknown.
func (d *DCS) Commit(ctx context.Context, compares []cluster.Compare, writes []dcsdata.KeyValue) dcsdata.CommitResult {
	s, err := d.plugin.configuredSession()
	if err != nil {
		return dcsdata.CommitResult{Outcome: core.OutcomeRefused, Message: err.Error()}
	}
	var trailer metadata.MD
	answer, err := pluginv1.NewDCSClient(s.conn).Commit(ctx, commitToWire(compares, writes), grpc.Trailer(&trailer))
	if err != nil {
		return dcsdata.CommitResult{Outcome: commitOutcome(err, trailer), Message: statusMessage(err)}
	}
	result, err := commitFromWire(answer)
	if err != nil {
		return dcsdata.CommitResult{
			Outcome: core.OutcomeUnknown,
			Message: fmt.Sprintf("answer of plugin %s: %v", d.plugin.spec.Name, err),
		}
	}
	return result
}

// commitOutcome returns the outcome that the error of a commit proves.
func commitOutcome(err error, trailer metadata.MD) core.Outcome {
	switch status.Code(err) {
	case codes.InvalidArgument:
		return core.OutcomeRefused
	case codes.Unavailable:
		if sentByPlugin(trailer) {
			return core.OutcomeRefused
		}
	}
	return core.OutcomeUnknown
}

// Watch calls changed for every change of the store, in order, beginning with a revision; 0 means
// from now on. The first call has no keys and says that the watch has begun. Watch blocks until the
// watch ends, and always returns an error. Either the context ended, the plugin failed, or the
// store no longer has the history since that revision. The caller then reads all keys and watches
// again.
func (d *DCS) Watch(ctx context.Context, prefix string, from cluster.Revision, changed func(dcsdata.Change)) error {
	s, err := d.plugin.configuredSession()
	if err != nil {
		return err
	}
	v := s.watchForSilence(ctx, watchStartTimeout)
	defer v.close()
	stream, err := pluginv1.NewDCSClient(s.conn).
		Watch(v, &pluginv1.WatchRequest{Prefix: prefix, FromRevision: int64(from)})
	for err == nil {
		var step *pluginv1.WatchResponse
		if step, err = stream.Recv(); err == nil {
			v.stopTimer()
			changed(changeFromWire(step))
		}
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("stream ended by the plugin")
	}
	return fmt.Errorf("watch by plugin %s: %w", d.plugin.spec.Name, v.explainError(err))
}
