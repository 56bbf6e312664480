// SPDX-License-Identifier: Apache-2.0

// Package failure classifies the errors of the packages that commands use, so that package cli can
// choose the exit code.
package failure

import (
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
)

// Kind says who can do something about an error. Test for a kind with errors.Is.
type Kind string

const (
	// Usage means that the request or the configuration is wrong.
	Usage Kind = "wrong usage"
	// Refused means that the state of the host or the cluster does not allow the request.
	Refused Kind = "refused"
	// Permission means that the caller lacks a permission.
	Permission Kind = "not permitted"
	// Timeout means that the caller stopped waiting for something that goes on.
	Timeout Kind = "timeout"
	// DCS means that a supervisor could not write the request to the DCS.
	DCS Kind = "DCS unavailable"
)

func (k Kind) Error() string { return string(k) }

// Errorf returns an error of this kind. The kind is not a part of the message.
func (k Kind) Errorf(format string, args ...any) error {
	return &kindError{k, fmt.Errorf(format, args...)}
}

type kindError struct {
	kind Kind
	error
}

func (e *kindError) Unwrap() []error { return []error{e.kind, e.error} }

// Config is the error for a configuration that cannot be used. It has no message, because the
// diagnostics are printed with excerpts of the files.
type Config struct{ Diagnostics *config.Diagnostics }

func (Config) Error() string { return "" }
func (Config) Unwrap() error { return Usage }
