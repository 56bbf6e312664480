// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

type namedIntent struct {
	name string
	core.Intent
}

// intents returns what operations may want from a node. No engine has checked these wishes, and the
// nodes need not agree. Leave only makes the loop end, which the search covers as a crash.
func intents(self string) []namedIntent {
	restart, copies := core.Restart{ID: "restart"}, []core.Copy{{ID: "copy", Member: self}}
	return []namedIntent{
		{"nothing", core.Intent{}},
		{"a restart", core.Intent{Restart: restart, KeepRunning: true}},
		{"a restart in place", core.Intent{Restart: core.Restart{ID: "in place", InPlace: true}}},
		{"a copy", core.Intent{Copies: copies}},
		{"a copy from C", core.Intent{Copies: []core.Copy{{ID: "from C", Member: self, From: "C"}}}},
		{"commits without standbys", core.Intent{Standalone: true}},
		{"everything", core.Intent{Restart: restart, KeepRunning: true, Copies: copies, Standalone: true, Leave: true}},
	}
}

// intentEvents yields every change of a node's intent.
func intentEvents(i int, n *node, yield func(event)) {
	for j := range intents(names[i]) {
		if j != n.intent {
			yield(event{evIntent, i, j})
		}
	}
}

// renewed is an initial state in which the standbys have seen a renewal. Only then do they trust the
// leader enough to copy or to restart.
var renewed = scriptedStart((*model).steadyWorld, func(p *player) {
	for _, i := range []int{b, c} {
		p.updateNode(p.w, i, func(n *node) { n.state.LeaderMoved = true })
	}
	p.runCalm(a, b, c)
})

// wanting returns an initial state in which only B has acknowledged a commit of A, and operations
// have just begun to want something from a node.
func wanting(what string, node int) func(*model) world {
	return scriptedStart(renewed, func(p *player) {
		p.do(evWrite, a)
		p.do(evReceive, b)
		p.do(evIntent, node, slices.IndexFunc(intents(""), func(x namedIntent) bool { return x.name == what }))
	})
}
