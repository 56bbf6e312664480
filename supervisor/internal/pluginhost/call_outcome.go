// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// callOutcome returns the outcome that the status of a PostgreSQL call proves, and whether trying
// the action again is hopeless. The protocol defines what each status proves. Any other status
// proves nothing, so the outcome is unknown.
func callOutcome(err error, trailer metadata.MD) (outcome core.Outcome, hopeless bool) {
	switch code := status.Code(err); code {
	case codes.OK:
		return core.OutcomeDone, false
	case codes.OutOfRange:
		return core.OutcomeRefused, true
	case codes.InvalidArgument, codes.FailedPrecondition, codes.Aborted, codes.Unimplemented:
		return core.OutcomeRefused, false
	case codes.Unavailable:
		if sentByPlugin(trailer) {
			return core.OutcomeRefused, false
		}
	}
	return core.OutcomeUnknown, false
}

// sentByPlugin reports whether a status came from the plugin. When the connection breaks, gRPC's
// client creates the status UNAVAILABLE itself, even if the plugin has already carried out the
// request. Such a status proves nothing. A status from the plugin has a trailer with at least the
// content type. A status that the client created has no trailer.
func sentByPlugin(trailer metadata.MD) bool { return len(trailer) > 0 }

// statusMessage returns the text of a status for people.
func statusMessage(err error) string { return status.Convert(err).Message() }

// messageError returns an error that contains only the text of a status for people.
func messageError(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(statusMessage(err))
}
