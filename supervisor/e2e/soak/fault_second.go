// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// interruptPromotion replaces the leader by a switchover or a crash, and cuts the power of the
// winner. That happens as soon as it is elected, or as soon as it has a new history file. The
// cluster then skips a timeline, or has one that leads nowhere.
func (r *round) interruptPromotion(ctx context.Context) error {
	var request sync.WaitGroup
	defer request.Wait()
	watching, cancel := context.WithTimeout(ctx, 4*r.ttl)
	defer cancel()
	elected, err := r.watchElection(watching)
	if err != nil {
		return err
	}
	if r.variant%2 == 0 {
		r.note("switchover from %s", r.leader.Name)
		request.Go(func() { _ = r.leader.RequestSwitchover(watching, r.chosen) }) // it is meant to fail
	} else if err := errors.Join(r.divergeIfPlanned(ctx), r.killPostgres()); err != nil {
		return err
	}
	var winner *lab.Node
	select {
	case winner = <-elected:
		r.note("%s is elected", winner.Name)
	case <-watching.Done():
		return errors.New("no election")
	}
	if r.variant%3 == 0 && watchFor(watching, func() bool { return hasHistoryAfter(winner, r.history.newest()) }) {
		r.note("%s has a new history file", winner.Name)
	}
	if err := r.cutPower(winner); err != nil {
		return err
	}
	r.allowFailover(ctx, time.Duration(r.stagger.Seconds()*float64(r.ttl))) // up to 1.5 ttl
	return nil
}

// watchElection delivers the winner of the next election. The DCS only times the fault here.
func (r *round) watchElection(ctx context.Context) (<-chan *lab.Node, error) {
	epoch, err := r.ReadEpoch(ctx)
	if err != nil {
		return nil, err
	}
	elected := make(chan *lab.Node, 1)
	return elected, r.WatchRecords(ctx, func(key string, value []byte) {
		var record struct {
			Holder string
			Epoch  uint64
		}
		if key != "leader" || json.Unmarshal(value, &record) != nil || record.Epoch <= epoch {
			return
		}
		if winner := r.Node(record.Holder); winner != nil {
			select {
			case elected <- winner:
			default:
			}
		}
	})
}

func hasHistoryAfter(n *lab.Node, id uint32) bool {
	files, _ := filepath.Glob(filepath.Join(n.DataDir(), "pg_wal", "*.history"))
	return len(files) > 0 && filepath.Base(files[len(files)-1]) > historyFile(id)
}

// interruptRewind crashes a leader that has unsent WAL. While pg_rewind runs there, this host or
// the host of the new primary loses power. A half-rewound directory may need a copy.
func (r *round) interruptRewind(ctx context.Context) error {
	plugin := r.leader.PluginPID("postgres")
	if err := r.diverge(ctx); err != nil {
		return err
	}
	if err := r.killPostgres(); err != nil {
		return err
	}
	watching, cancel := context.WithTimeout(ctx, 4*r.ttl)
	defer cancel()
	var command string
	if !watchFor(watching, func() bool {
		command = findChild(plugin, "pg_rewind")
		return command != "" && (r.variant%3 == 0 || !strings.Contains(command, "--dry-run"))
	}) {
		return errors.New("no pg_rewind seen")
	}
	r.note("pg_rewind runs on %s", r.leader.Name)
	r.mayCopy = r.leader
	victim := r.leader
	if r.variant%2 == 0 {
		victim = r.other
		if r.sessions[r.chosen].expect(ctx, "select not pg_is_in_recovery()", "a standby") == nil {
			victim = r.chosen
		}
	}
	if err := r.cutPower(victim); err != nil {
		return err
	}
	sleep.WithContext(ctx, r.stagger)
	return nil
}

// findChild returns the command line of a child of a process that runs the program, or "".
func findChild(parent int, program string) string {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent))
	for _, list := range lists {
		children, _ := os.ReadFile(list) // threads and processes end at any time
		for _, child := range strings.Fields(string(children)) {
			command, _ := os.ReadFile("/proc/" + child + "/cmdline")
			if strings.Contains(string(command), "/"+program+"\x00") {
				return string(command)
			}
		}
	}
	return ""
}

// watchFor reports whether a short-lived condition became true before the context ended.
func watchFor(ctx context.Context, condition func() bool) bool {
	for !condition() {
		if !sleep.WithContext(ctx, 3*time.Millisecond) {
			return false
		}
	}
	return true
}
