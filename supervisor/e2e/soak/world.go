// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

const (
	members = 3
	// segmentSize is a sixteenth of PostgreSQL's default, and so are the limits for WAL. A few
	// megabytes then have the effect that hundreds have in production.
	segmentSize = 1 << 20
	walKeepSize = 8 * segmentSize
	maxWALSize  = 64 * segmentSize
)

// world is the cluster with everything around it. Only one goroutine may use it.
type world struct {
	settings
	*lab.Cluster
	out     io.Writer
	account account.Account
	// version is the major version of PostgreSQL.
	version  int
	sessions map[*lab.Node]*session
	// primary and history are what PostgreSQL said when the cluster was last complete.
	primary *lab.Node
	history history
	// firstSegment is the first WAL segment that a restore of the backup needs after the backup.
	firstSegment uint64
	// subscriber is nil if there is none.
	subscriber   *plainServer
	writer       ledger.Writer
	applications *apps.Workload
	// judged is how many writes of each client the earlier rounds have judged.
	judged      []int
	stopPgbench context.CancelFunc
	pgbench     sync.WaitGroup
}

// newWorld creates the directories and the network. It starts nothing.
func newWorld(s settings) (w *world, err error) {
	if s.bin == "" {
		return nil, errors.New("PGVIGIL_BIN must name the directory of pgvigil's programs")
	}
	if err := lab.CheckNamespaceSupport(); err != nil {
		return nil, err
	}
	w = &world{settings: s, sessions: map[*lab.Node]*session{}}
	if w.pgBin, w.version, err = choosePostgres(s.pgBin); err != nil {
		return nil, err
	}
	w.judges = slices.DeleteFunc(slices.Clone(s.judges), func(name string) bool {
		return name == "subscriber" && w.version < 17 || name == "amcheck" && w.version < 14
	})
	if w.account, err = account.Find(); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "pgvigil-soak-")
	if err != nil {
		return nil, err
	}
	w.Cluster, err = lab.New(lab.Options{
		Dir: dir, Name: "soak", Nodes: members, Bin: s.bin, PGBin: w.pgBin, Netns: true,
		Durability: "quorum", TTL: s.ttl, SegmentMB: segmentSize >> 20, Parameters: w.parameters(),
		Cluster: fmt.Sprintf("  suspect_after = \"%dms\"\n", s.ttl.Milliseconds()/4),
		// The clients connect very often, and checking their passwords would take much of the CPU.
		HBA: []string{"local all lab trust", "host all lab all trust"},
	})
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return w, nil
}

func (w *world) parameters() map[string]string {
	parameters := map[string]string{
		"hot_standby_feedback": "on",
		"wal_keep_size":        fmt.Sprint(walKeepSize>>20, "MB"),
		"min_wal_size":         "5MB",
		"max_wal_size":         fmt.Sprint(maxWALSize>>20, "MB"),
		"log_checkpoints":      "on",
	}
	if w.asks("subscriber") {
		parameters["wal_level"], parameters["sync_replication_slots"] = "logical", "on"
	}
	return parameters
}

// open starts the cluster, makes the backup, and starts the subscriber and the workload.
func (w *world) open(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*w.patience)
	defer cancel()
	for _, step := range []func(context.Context) error{
		w.configure, w.BringUp, w.createTables, w.makeBackup, w.subscribe, w.startWorkload, w.startApplications,
		w.awaitComplete, w.awaitVotes, w.awaitSlotCopies, w.markDataDirectories,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// configure adds the archive to the configurations. The second node gets a higher priority, so that
// the member with the most WAL is not always the preferred one.
func (w *world) configure(context.Context) error {
	for i, n := range w.Nodes {
		config, err := n.LocalConfig()
		if err != nil {
			return err
		}
		w.sessions[n] = &session{name: n.Name, config: config}
		lines, err := w.configureArchive(n)
		if err != nil {
			return err
		}
		text := strings.Replace(n.DefaultConfig(), "\npostgres {\n", "\npostgres {\n"+lines, 1)
		if i == 1 {
			text += "tags {\n  failover_priority = 2\n}\n"
		}
		if err := n.WriteConfig(text); err != nil {
			return err
		}
	}
	return nil
}

// close ends all processes, and leaves the files.
func (w *world) close() error {
	if w.stopPgbench != nil {
		w.stopPgbench()
	}
	w.pgbench.Wait()
	if w.applications != nil {
		w.applications.Stop()
	}
	var errs []error
	if w.writer.Ledger != nil {
		errs = append(errs, w.writer.Stop())
	}
	if w.subscriber != nil {
		w.subscriber.stop()
	}
	return errors.Join(append(errs, w.Close())...)
}

// finalError is an error that waiting does not cure.
type finalError struct{ error }

// await calls check until it returns nil or a finalError. When the patience is over, await returns
// the last error.
func (w *world) await(ctx context.Context, check func(context.Context) error) error {
	return awaitWithin(ctx, w.patience, check)
}

func awaitWithin(ctx context.Context, limit time.Duration, check func(context.Context) error) error {
	for began := time.Now(); ; {
		err := check(ctx)
		if err == nil || errors.As(err, &finalError{}) {
			return err
		}
		waited := time.Since(began)
		if waited > limit {
			return fmt.Errorf("after %s: %w", limit, err)
		}
		// A long wait means a busy machine, so the checks become rarer.
		select {
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		case <-time.After(20*time.Millisecond + waited/20):
		}
	}
}
