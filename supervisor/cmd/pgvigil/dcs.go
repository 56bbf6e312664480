// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"syscall"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
)

// serveDCS replaces this process with pgvigil-dcs, the program that contains the etcd server. It
// returns only on failure.
func serveDCS(context.Context, *config.Embedded, *slog.Logger) error {
	program := platform.OwnProgram("pgvigil-dcs")
	err := syscall.Exec(program, append([]string{program}, os.Args[1:]...), os.Environ())
	return fmt.Errorf("%s cannot be run: %w", program, err)
}
