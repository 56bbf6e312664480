// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// stream sends the progress of a long call.
type stream = grpc.ServerStreamingServer[pluginv1.Progress]

// runLong does the work of a long call. Only one long call runs at a time. The caller gets the
// progress at once, and then every second. After the work, the observer gets a short time to
// publish the result before the call ends.
func (s *Server) runLong(out stream, work func(context.Context, *progress) error) error {
	select {
	case s.longCall <- struct{}{}:
		defer func() { <-s.longCall }()
	default:
		return status.Error(codes.FailedPrecondition, "another long call is running")
	}
	ctx, cancel := context.WithCancel(out.Context())
	defer cancel()
	defer s.observer.LookOften()()
	p := newProgress()
	var sender sync.WaitGroup
	sender.Go(func() {
		if p.sendUpdates(out) != nil {
			cancel()
		}
	})
	err := work(ctx, p)
	p.markDone(s.observer.NoteWorkDone())
	if !s.observer.RefreshWithin(ctx, time.Second) && err == nil {
		err = context.Cause(ctx)
	}
	p.stopSending()
	sender.Wait()
	return toStatus(err)
}

// runAdmitted is runLong for a call that must have a current epoch, which is stored. work gets the
// configuration in force.
func (s *Server) runAdmitted(out stream, epoch uint64, work func(context.Context, *config.Config, *progress) error) error {
	return s.runLong(out, func(ctx context.Context, p *progress) error {
		if err := s.epochs.Admit(epoch); err != nil {
			return err
		}
		return work(ctx, s.settings.Config(), p)
	})
}

// progress is the latest state of a long call.
type progress struct {
	mu      sync.Mutex
	now     *pluginv1.Progress
	updated chan struct{}
	ended   chan struct{}
}

func newProgress() *progress {
	return &progress{
		now:     &pluginv1.Progress{Phase: "beginning"},
		updated: make(chan struct{}, 1),
		ended:   make(chan struct{}),
	}
}

// setPhase sets the phase that the plugin reports. message may be empty.
func (p *progress) setPhase(name, message string) { p.setProgress(name, 0, 0, message) }

func (p *progress) setProgress(name string, done, total uint64, message string) {
	p.mu.Lock()
	p.now = &pluginv1.Progress{Phase: name, DoneBytes: done, TotalBytes: total, Message: message}
	p.mu.Unlock()
	select {
	case p.updated <- struct{}{}:
	default:
	}
}

func (p *progress) latest() *pluginv1.Progress {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.now
}

// markDone notes when the work ended. The last message to the caller contains this time.
func (p *progress) markDone(at int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now = proto.CloneOf(p.now)
	p.now.DoneAtBoottimeNs = at
}

func (p *progress) stopSending() { close(p.ended) }

// sendUpdates sends each change at once, and the current state every second, until stopSending is
// called.
func (p *progress) sendUpdates(out stream) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		if err := out.Send(p.latest()); err != nil {
			return err
		}
		select {
		case <-p.ended:
			return out.Send(p.latest())
		case <-p.updated:
		case <-tick.C:
		}
	}
}
