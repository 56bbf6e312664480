// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// markedFile is a file that pg_rewind leaves in place, and that a full copy creates anew. mark is a
// hard link to it, which also keeps the file system from using the inode again.
func markedFile(n *lab.Node) string { return filepath.Join(n.DataDir(), "PG_VERSION") }
func mark(n *lab.Node) string       { return filepath.Join(n.Dir(), "PG_VERSION.link") }

func (w *world) markDataDirectories(context.Context) error {
	var errs []error
	for _, n := range w.Nodes {
		errs = append(errs, os.RemoveAll(mark(n)), os.Link(markedFile(n), mark(n)))
	}
	return errors.Join(errs...)
}

// judgeCopies finds members whose data were replaced by a full copy although they were intact.
func (r *round) judgeCopies(ctx context.Context) error {
	for _, n := range r.Nodes {
		before, err := os.Stat(mark(n))
		if err != nil {
			return err
		}
		if now, err := os.Stat(markedFile(n)); err == nil && os.SameFile(before, now) {
			continue
		}
		r.note("%s was copied", n.Name)
		if n != r.mayCopy {
			return fmt.Errorf("%s has a new data directory, although its data were intact; see %s", n.Name, n.SupervisorLog())
		}
	}
	return r.markDataDirectories(ctx)
}
