// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// Exit codes. They never change.
const (
	ExitOK = iota
	// ExitError is the code of all failures that have no other code.
	ExitError
	// ExitUsage means that the command line, the request or the configuration is wrong.
	ExitUsage
	// ExitDegraded means that list --check found a cluster with a leader and another problem.
	ExitDegraded
	// ExitNoLeader means that the cluster has no leader. After list --check, it stands for every
	// critical finding.
	ExitNoLeader
	// ExitTimeout means that the command stopped waiting. The operation continues.
	ExitTimeout
	// ExitRefused means that the state of the cluster does not allow the request.
	ExitRefused
	// ExitDCS means that the supervisor could not write the request to the DCS.
	ExitDCS
	// ExitPermission means that the caller lacks the permission.
	ExitPermission
	// ExitUnfit means that doctor found an error.
	ExitUnfit
)

// ExitIncomplete means that import found settings which pgvigil does not have. It is the same
// number as ExitDegraded.
const ExitIncomplete = ExitDegraded

// codedError is an error with an exit code.
type codedError struct {
	code int
	err  error
}

func (c *codedError) Error() string { return c.err.Error() }
func (c *codedError) Unwrap() error { return c.err }

func codedErrorf(code int, format string, args ...any) error {
	return &codedError{code, fmt.Errorf(format, args...)}
}

func usageErrorf(format string, args ...any) error { return failure.Usage.Errorf(format, args...) }

// silentExit returns an error that has an exit code and no message, because everything has been
// printed already.
func silentExit(code int) error { return &codedError{code, errors.New("")} }

var codeOfKind = map[failure.Kind]int{
	failure.Usage: ExitUsage, failure.Refused: ExitRefused, failure.Permission: ExitPermission,
	failure.Timeout: ExitTimeout, failure.DCS: ExitDCS,
}

func codeOf(err error) int {
	if c := new(codedError); errors.As(err, &c) {
		return c.code
	}
	if kind := failure.Kind(""); errors.As(err, &kind) {
		return codeOfKind[kind]
	}
	return ExitError
}
