// SPDX-License-Identifier: Apache-2.0

package operation

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// An operator can dismantle a cluster: pgvigil stops managing it, and the data stay. The cluster is
// paused from the first moment on, so no member takes over by itself, neither now nor later. Then
// the members leave in this order, which core.DepartureDue enforces:
//
//  1. The leader makes its PostgreSQL wait for no standby.
//  2. Each standby stops its PostgreSQL, and removes its own record.
//  3. When no other member is left, the leader removes all records. Its PostgreSQL keeps running.

func dismantlingIntent(v *cluster.View) core.Intent {
	if !v.Config.Value.Dismantling {
		return core.Intent{}
	}
	_, busy := findPending(v, anyRun)
	return core.Intent{Standalone: true, Leave: !busy}
}

func planDismantle(x core.Situation, r Request) (Change, *cluster.Refusal) {
	other, busy := findPending(x.View, anyRun)
	switch {
	case x.View.Config.Value.Dismantling:
		return done(r, cluster.Transaction{})
	case !x.HasLeader():
		return refuse("no member leads: the data to keep are those of a leader")
	case !x.HasOpenLeader():
		return refuse("PostgreSQL of the leader %s does not accept writes yet: try again later", x.Leader())
	case busy:
		return refuse("a %s is under way: wait for the end, or run pgvigil cancel", other.Kind)
	}
	for _, m := range x.View.Members {
		if name := m.Value.Name; name != x.Self() && !x.IsAlive(name) {
			return refuse("%s: start it, or remove the member with pgvigil forget %s", isSilent(name), name)
		}
	}
	return done(r, cluster.Replace(cluster.KeyConfig, x.View.Config.Rev, cluster.Config{Paused: true, Dismantling: true}))
}

// planForget removes a member that will not come back. The leader then drops its replication slot.
func planForget(x core.Situation, r Request) (Change, *cluster.Refusal) {
	name := r.To
	other, needed := findPending(x.View, func(run Run) bool {
		if _, is := run.stored.(procedure); is && isStep(x.View, r.ID) {
			return false // the procedure itself asks for this
		}
		return run.To == name || run.Kind.IsHandover() && run.From == name || slices.Contains(run.Members, name)
	})
	switch {
	case !x.View.Member(name).Exists():
		return refuse("there is no member %s", name)
	case name == x.Self() || x.IsAlive(name):
		return refuse("the supervisor of %s is running: stop and disable pgvigil there first", name)
	case name == x.Leader():
		return refuse("%s led last, and no other member has taken over", name)
	case needed:
		return refuse("%s is under way: cancel it first", other)
	case x.HasQuorumDurability() && slices.Contains(x.View.Cohort.Value.Members, name):
		return refuse("commits still wait for %s: the leader stops waiting as soon as min_sync and the other standbys allow", name)
	}
	return done(r, cluster.RemoveMember(x.View, name))
}

// planGiveBack lets Patroni lead again, on the host of this leader. From then on, the supervisors
// change nothing. The write goes to Patroni's keys, so the transaction has only the compares: the
// cluster must still have this leader and this pause.
func planGiveBack(x core.Situation, r Request) (Change, *cluster.Refusal) {
	other, busy := findPending(x.View, anyRun)
	switch {
	case r.To == "":
		return refuse("name the member of Patroni that is to lead")
	case !x.View.Config.Value.Paused:
		return refuse("the cluster is not paused: run pgvigil pause first")
	case x.Leader() != x.Self() || !x.HasLeader():
		return refuse("%q is the leader: run this command on the host of the leader", x.Leader())
	case busy:
		return refuse("%s is under way: wait for the end, or run pgvigil cancel", other)
	}
	for _, record := range x.View.Members {
		if m := record.Value; m.Name != x.Self() && (!x.IsAlive(m.Name) || m.Role != cluster.RoleStandby) {
			return refuse("%s is no running standby: repair this member, or remove it with pgvigil forget", m.Name)
		}
	}
	return done(r, cluster.Transaction{Compares: []cluster.Compare{
		{Key: cluster.KeyEpoch, Rev: x.View.Epoch.Rev}, {Key: cluster.KeyConfig, Rev: x.View.Config.Rev},
	}})
}
