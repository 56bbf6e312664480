// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"errors"
	"os"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// disturbance is an ordinary event or fault in a cluster.
type disturbance struct {
	name string
	// play injects the disturbance. It returns the repair that an operator would make, such as
	// switching on a lost host. Clients must be able to write before this repair.
	play func(*hostile) (mend func())
}

func disturbances() []disturbance {
	return []disturbance{
		{"PostgreSQL of the primary is killed", func(h *hostile) func() {
			h.do(h.primary.KillPostmaster())
			return func() {}
		}},
		{"the host of the primary is lost", loseHost},
		{"all hosts lose power", func(h *hostile) func() {
			powerCycle(h.story)
			return func() {}
		}},
		{"a switchover", func(h *hostile) func() {
			// The leader may refuse the switchover, as long as clients can continue to write.
			if err := h.primary.RequestSwitchover(h.Context(), nil); err != nil {
				h.Log(err)
			}
			return func() {}
		}},
		{"the standbys are restarted and the host of the primary is lost", func(h *hostile) func() {
			for _, n := range h.standbys {
				h.restartServer(n)
			}
			return loseHost(h)
		}},
		{"the DCS is emptied and PostgreSQL of the primary is killed", func(h *hostile) func() {
			h.do(h.DeleteRecords(h.Context()))
			h.eventually("somebody leads by the DCS again", func() bool {
				epoch, err := h.ReadEpoch(h.Context())
				return err == nil && epoch > 0
			})
			h.moreAcks(20)
			h.do(h.primary.KillPostmaster())
			return func() {}
		}},
	}
}

func loseHost(h *hostile) func() {
	h.do(h.primary.KillHost())
	return func() { h.do(h.primary.StartHost()) }
}

// restartServer kills a node's PostgreSQL and waits until the supervisor has started it again.
func (h *hostile) restartServer(n *lab.Node) {
	h.Helper()
	old, err := n.PostmasterPID()
	if errors.Is(err, os.ErrNotExist) {
		return // somebody has stopped this server
	}
	h.do(err)
	h.do(n.KillPostmaster())
	h.eventually("PostgreSQL of "+n.Name+" is started again", func() bool {
		pid, err := n.PostmasterPID()
		return err == nil && pid != old
	})
}
