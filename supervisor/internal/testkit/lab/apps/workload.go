// SPDX-License-Identifier: Apache-2.0

// Package apps runs applications against a cluster of the lab, and reports what they saw of a
// fault.
//
// The applications use libpq, pgx and the JDBC driver with the driver's default settings. So they
// have no timeouts: a client whose connection nobody ends waits for ever. They run transactions of
// several statements, and connect again after an error. A ledger records every transaction.
package apps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// ownTable has the rows of a workload that shares no ledger. Each start empties it.
const ownTable = "lab.orders"

// Options describe a workload. Targets is required.
type Options struct {
	Targets []Target
	// Clients is the number of clients of each target. Three clients use all drivers and all habits.
	// The default is 9, which is every combination.
	Clients int
	// Pause is the time between two transactions of a client. The default is 20 ms.
	Pause time.Duration
	// Ledger records the transactions. The clients join it as guests. If it is nil, the workload has
	// a ledger and a table of its own.
	Ledger *ledger.Ledger
	// IsGreen reports whether the monitoring finds nothing wrong. It may be nil.
	IsGreen func(context.Context) bool
}

// Workload is a set of running clients. Only one goroutine at a time may call its methods.
type Workload struct {
	Options
	cluster *lab.Cluster
	login   login
	drivers map[Driver]driver
	clients []*client
	cancel  context.CancelFunc
	group   sync.WaitGroup
}

// Start creates the tables and starts the clients. It returns when every client has committed a
// transaction. The caller must call Stop.
func Start(ctx context.Context, c *lab.Cluster, options Options) (*Workload, error) {
	w := &Workload{Options: options, cluster: c, drivers: map[Driver]driver{}}
	w.Clients, w.Pause = cmp.Or(w.Clients, 9), cmp.Or(w.Pause, 20*time.Millisecond)
	if w.Ledger == nil {
		w.Ledger = ledger.NewInTable(ownTable)
	}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	w.cancel = cancel
	if err := w.open(ctx); err != nil {
		w.Stop()
		return nil, fmt.Errorf("start of the applications: %w", err)
	}
	for _, c := range w.clients {
		w.group.Go(func() { c.run(running) })
	}
	if w.IsGreen != nil {
		w.group.Go(func() { w.watchMonitoring(running) })
	}
	if err := w.Reset(ctx); err != nil {
		w.Stop()
		return nil, fmt.Errorf("start of the applications: %w", err)
	}
	return w, nil
}

func (w *Workload) open(ctx context.Context) (err error) {
	if len(w.Targets) == 0 || w.Clients < 1 {
		return errors.New("no targets or no clients")
	}
	if w.login, err = labLogin(w.cluster); err != nil {
		return err
	}
	if err := w.createTables(ctx); err != nil {
		return err
	}
	drivers := AllDrivers()
	for target := range w.Targets {
		for i := range w.Clients {
			name := drivers[i%len(drivers)]
			if w.drivers[name] == nil {
				started, err := startDriver(w.cluster, name)
				if err != nil {
					return err
				}
				w.drivers[name] = started
			}
			w.clients = append(w.clients, newClient(w, target, name, habit((i+i/len(drivers))%int(habits))))
		}
	}
	return nil
}

// createTables creates the table of the ledger, and one row for each target that its clients lock.
// So a lock that is never released blocks only the clients of one target.
func (w *Workload) createTables(ctx context.Context) error {
	primary, err := w.cluster.WaitPrimary(ctx)
	if err != nil {
		return err
	}
	conn, err := primary.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, fmt.Sprintf(`drop table if exists %s; %s;
		create table if not exists lab.accounts (target int primary key, balance bigint not null);
		insert into lab.accounts select generate_series(0, %d), 0 on conflict do nothing`,
		ownTable, w.Ledger.CreateStatement(), len(w.Targets)-1))
	return err
}

// Stop ends the clients, also those that hang. It may be called more than once.
func (w *Workload) Stop() {
	w.cancel()
	w.group.Wait()
	for name, d := range w.drivers {
		d.stop()
		delete(w.drivers, name)
	}
}

// Verify stops the clients, and compares the ledger with the rows of the primary.
func (w *Workload) Verify(ctx context.Context) (ledger.Report, error) {
	w.Stop()
	conn, err := w.connectToPrimary(ctx)
	if err != nil {
		return ledger.Report{}, err
	}
	defer conn.Close(ctx)
	return w.Ledger.Verify(ctx, conn)
}
