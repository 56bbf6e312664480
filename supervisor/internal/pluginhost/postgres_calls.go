// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// callResult is the result of a call. The field note is a text for people after a success.
type callResult struct {
	err     error
	trailer metadata.MD
	note    string
	// doneAt is when the work ended, or 0 if the plugin does not say so.
	doneAt cluster.Instant
	// received is where the WAL of a detached standby ends.
	received cluster.Position
}

// postgresCall performs one action with one RPC.
type postgresCall func(context.Context, *session, core.Action, func(core.Job)) callResult

// progressStream is the stream of progress reports of a long action.
type progressStream = grpc.ServerStreamingClient[pluginv1.Progress]

// callFor returns the call that performs an action. It returns an error if the action lacks
// something that the RPC needs.
func callFor(a core.Action) (postgresCall, error) {
	switch a.Kind {
	case core.ActClone, core.ActRewind, core.ActFollow:
		if a.Peer == nil {
			return nil, fmt.Errorf("action %s names no member to get WAL from", a.Kind)
		}
	}
	call, ok := postgresCalls()[a.Kind]
	if !ok {
		return nil, fmt.Errorf("action %s is not one of PostgreSQL's", a.Kind)
	}
	return call, nil
}

func postgresCalls() map[core.ActionKind]postgresCall {
	return map[core.ActionKind]postgresCall{
		core.ActBootstrap:  streamingCall(pluginv1.PostgresClient.Bootstrap, bootstrapToWire),
		core.ActClone:      streamingCall(pluginv1.PostgresClient.Clone, cloneToWire),
		core.ActStart:      streamingCall(pluginv1.PostgresClient.Start, startToWire),
		core.ActStop:       streamingCall(pluginv1.PostgresClient.Stop, stopToWire),
		core.ActPromote:    streamingCall(pluginv1.PostgresClient.Promote, promoteToWire),
		core.ActRewind:     streamingCall(pluginv1.PostgresClient.Rewind, rewindToWire),
		core.ActCheckpoint: streamingCall(pluginv1.PostgresClient.Checkpoint, checkpointToWire),
		core.ActFollow:     unaryCall(pluginv1.PostgresClient.Follow, followToWire, nil),
		core.ActDetach:     unaryCall(pluginv1.PostgresClient.Detach, detachToWire, readDetached),
		core.ActApply:      unaryCall(pluginv1.PostgresClient.Apply, applyToWire, nil),
	}
}

// streamingCall returns a call that receives progress reports until the action has ended.
func streamingCall[Request any](
	rpc func(pluginv1.PostgresClient, context.Context, *Request, ...grpc.CallOption) (progressStream, error),
	request func(core.Action) *Request,
) postgresCall {
	return func(ctx context.Context, s *session, a core.Action, progress func(core.Job)) callResult {
		v := s.watchForSilence(ctx, progressSilence)
		defer v.close()
		stream, err := rpc(pluginv1.NewPostgresClient(s.conn), v, request(a))
		if err != nil {
			return callResult{err: v.explainError(err)}
		}
		var doneAt cluster.Instant
		for {
			step, err := stream.Recv()
			if errors.Is(err, io.EOF) {
				return callResult{doneAt: doneAt}
			}
			if err != nil {
				return callResult{err: v.explainError(err), trailer: stream.Trailer(), doneAt: doneAt}
			}
			v.restartTimer()
			doneAt = cluster.Instant(step.GetDoneAtBoottimeNs())
			progress(jobFromWire(a, step))
		}
	}
}

// unaryAnswer is the type of the answer to a call without progress reports.
type unaryAnswer[T any] interface {
	*T
	GetDoneAtBoottimeNs() int64
}

// unaryCall returns a call with a single answer. The argument read may be nil.
func unaryCall[Request any, Response any, Answer unaryAnswer[Response]](
	rpc func(pluginv1.PostgresClient, context.Context, *Request, ...grpc.CallOption) (Answer, error),
	request func(core.Action) *Request,
	read func(Answer, *callResult),
) postgresCall {
	return func(ctx context.Context, s *session, a core.Action, _ func(core.Job)) callResult {
		ctx, cancel := context.WithTimeout(ctx, unaryTimeout)
		defer cancel()
		var r callResult
		var answer Answer
		answer, r.err = rpc(pluginv1.NewPostgresClient(s.conn), ctx, request(a), grpc.Trailer(&r.trailer))
		if r.err == nil {
			r.doneAt = cluster.Instant(answer.GetDoneAtBoottimeNs())
		}
		if r.err == nil && read != nil {
			read(answer, &r)
		}
		return r
	}
}
