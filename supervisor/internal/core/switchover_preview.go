// SPDX-License-Identifier: Apache-2.0

package core

import (
	"cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Forecast describes what a switchover would do now. Making a forecast changes nothing.
type Forecast struct {
	From, To string
	// Blocker says why the switchover would not happen. It is empty if the switchover would happen.
	Blocker string
	// ReceiveLag is the WAL that the candidate still has to receive. ReplayLag is the WAL that the
	// candidate still has to replay before it accepts writes. Both are in bytes.
	ReceiveLag, ReplayLag uint64
	// Poolers are the members whose poolers would hold clients back.
	Poolers []string
	// Unfit are the other members that could not take over, with the reason.
	Unfit []Unfit
	// Hindrances are the things that a stop of PostgreSQL would interrupt or leave behind. The
	// supervisor asks PostgreSQL for them.
	Hindrances []Hindrance
}

// Hindrance is one sentence that speaks against a planned stop of PostgreSQL. An operator is asked
// before a severe one is ignored.
type Hindrance struct {
	What   string
	Severe bool
}

// Unfit is a member and the reason why it cannot take over.
type Unfit struct{ Name, Why string }

// Forecast returns what this leader would do about a switchover that the engine has admitted. Other
// members refuse, because only the leader knows.
func (x Situation) Forecast(op cluster.Operation) (Forecast, *cluster.Refusal) {
	f, p := gatherFacts(x.f.s, x.f.o, x.f.p), x.Policy
	if !f.holdsLeadership() || f.o.Postgres == nil {
		return Forecast{}, &cluster.Refusal{Reason: p.Self.Name + " does not lead: ask the leader, " + f.leader.Holder}
	}
	f.op = op
	to := f.handoverCandidate()
	out := Forecast{From: p.Self.Name, To: to, Blocker: f.handoverBlocker()}
	for _, m := range f.membersWithPoolers() {
		out.Poolers = append(out.Poolers, m.Name)
	}
	for _, m := range f.view.Members {
		why := cmp.Or(f.whyNotPromotable(m.Value.Name), f.objectionTo(m.Value.Name))
		if why != "" && m.Value.Name != p.Self.Name {
			out.Unfit = append(out.Unfit, Unfit{m.Value.Name, why})
		}
	}
	if sender := f.senderTo(to); out.Blocker == "" && sender.State != "streaming" && !f.streamsUnseen(to) {
		out.Blocker = to + " does not stream from " + p.Self.Name
	} else if out.Blocker == "" {
		out.ReceiveLag, out.ReplayLag = f.pg.LSN.BytesPast(sender.Flush), f.pg.LSN.BytesPast(sender.Replay)
	}
	return out, nil
}
