// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	. "github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// defects contains what the self-tests of a node would find.
type defects struct {
	// loginsFailOf is the postmaster that refuses logins.
	loginsFailOf int
	// brokenDisk lasts. With brokenAsPrimary, logins fail whenever the node is the primary.
	brokenDisk, brokenAsPrimary bool
	// walled says that other hosts cannot open new connections to PostgreSQL.
	walled, overloaded bool
	// untested says that the node has a release without self-tests.
	untested bool
	// walledIn says that this host cannot open new connections to the PostgreSQL of other hosts.
	walledIn bool
	// backlog says that the standby reports much WAL that it has not replayed.
	backlog bool
}

// setDefect performs a command that changes the defects of a node. It returns false for all other
// commands.
func (n *node) setDefect(what string) bool {
	d := &n.defects
	switch what {
	case "fail-logins":
		d.loginsFailOf = n.pg.PID
	case "break-disk":
		d.brokenDisk = true
	case "fragile":
		d.brokenAsPrimary = true
	case "wall":
		d.walled = true
	case "overload":
		d.overloaded = true
	case "untested":
		d.untested = true
	case "backlog":
		d.backlog = true
	case "mend":
		*d = defects{}
	default:
		return false
	}
	return true
}

// selfTest returns the last self-test of a node. There is a new one every three seconds, and when
// the leader waits for it.
func (w *world) selfTest(n *node) SelfTest {
	d := n.defects
	if d.untested || w.now.Sub(n.o.SelfTest.At) < 3*cluster.Second && !SelfTestIsAwaited(n.state, n.o) {
		return n.o.SelfTest
	}
	test := SelfTest{At: w.now, PostmasterPID: n.pg.PID, Overloaded: d.overloaded}
	switch {
	case d.brokenDisk:
		test.Defect = cluster.Defect{Cause: cluster.DefectDisk, Detail: "a write fails"}
	case d.loginsFailOf == n.pg.PID, d.brokenAsPrimary && n.pg.Primary:
		test.Defect, test.RestartCures = cluster.Defect{Cause: cluster.DefectLogin, Detail: "a new login fails"}, true
	}
	for _, m := range w.nodes {
		if m != n && (m.defects.walled || d.walledIn) {
			c := cluster.FailedConnection{Name: m.name, Postmaster: w.view().Member(m.name).Value.Postmaster, Why: "no answer", Blocked: true}
			test.Failed = append(test.Failed, FailedSince{c, w.now})
		}
	}
	return test
}
