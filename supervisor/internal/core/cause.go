// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// requestedCause returns the kind of leader change that an operator asked for. It is empty when
// there is none. A restart in place does not ask for another leader.
func (f *facts) requestedCause() cluster.Cause {
	switch {
	case f.op.IsInPlace():
		return ""
	case f.op.Kind == cluster.Switchover:
		return cluster.CauseSwitchover
	case f.op.Kind == cluster.Failover:
		return cluster.CauseFailover
	}
	return ""
}

// releaseCause returns why this member gives up its leadership.
func (f *facts) releaseCause() cluster.Cause {
	switch {
	case f.requestedCause() != "":
		return f.requestedCause()
	case f.op.IsInPlace():
		return cluster.CauseRestart
	case !f.hasOpened():
		return cluster.CauseGaveUp // clients have had no primary since an earlier leader ended
	case f.o.Stopping:
		return cluster.CauseShutdown
	}
	return cluster.CauseCrash // only a crash ends a primary that leads
}

// hasOpened reports whether PostgreSQL here has been an open primary in the epoch of this
// leadership.
func (f *facts) hasOpened() bool { return f.s.WalEpoch == f.s.Hold.Epoch }

// primaryOwed reports whether pgvigil itself has left the cluster without a primary: it has ended
// the last primary for an operation, or the next leader did not open. The members then elect a
// leader even though the cluster is paused.
func (f *facts) primaryOwed() bool {
	switch f.leader.Cause {
	case cluster.CauseSwitchover, cluster.CauseFailover, cluster.CauseRestart, cluster.CauseGaveUp:
		return true
	}
	return f.s.EndedPrimary
}

// takeCause returns why this member takes the leadership.
func (f *facts) takeCause() cluster.Cause {
	switch {
	case f.requestedCause() != "":
		return f.requestedCause()
	case !f.view.Epoch.Exists():
		return cluster.CauseFirst
	case f.leader.Released && f.leader.Cause == cluster.CauseRestart && f.leader.Holder != f.p.Self.Name:
		return cluster.CauseLost // the leader did not come back from its restart
	case f.leader.Released && f.leader.Cause != "":
		return f.leader.Cause
	case f.leader.Released:
		return cluster.CauseGaveUp
	}
	return cluster.CauseLost
}
