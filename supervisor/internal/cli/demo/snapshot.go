// SPDX-License-Identifier: Apache-2.0

package demo

import "time"

// snapshot is what the demo shows at one moment. It never changes.
type snapshot struct {
	at     time.Time
	epoch  uint64
	leader string
	nodes  []nodeView

	acknowledged, unknown, failed int
	// gap is the longest time between two acknowledged writes since the last event. quiet is the
	// time since the last acknowledged write.
	gap, quiet time.Duration
	violations []string
	// decisions contains the decisions of all nodes, oldest first.
	decisions []decision
}

// nodeView is what the demo shows of one node.
type nodeView struct {
	name, address string
	// etcd, supervisor and postgres say which processes run. answers says that the supervisor
	// answered.
	etcd, supervisor, postgres, answers bool
	role, state, job                    string
	timeline                            uint32
	lsn                                 string
	// lag is the number of bytes that the standby has not flushed. It is nil for the leader, and if
	// the lag is not known.
	lag *uint64
}

// decision is a new decision of one supervisor.
type decision struct {
	at                   time.Time
	node, rule, sentence string
	plan                 []string
}
