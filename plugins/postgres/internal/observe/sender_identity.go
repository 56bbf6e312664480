// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/syncnames"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Replication describes the replication clients and the slots of the server at one moment. It never
// changes after it was published.
type Replication struct {
	// At is when the server answered.
	At time.Time
	// Namesakes are the clients that have the name of a member without being that member. The keys
	// are the names in lower case, and the values are the addresses.
	Namesakes map[string]string
	// Flushed is the flushed position of each member that streams with its slot, by slot.
	Flushed map[string]wal.LSN
	// FailoverSlots are the logical slots with the option failover.
	FailoverSlots []string

	// senders lacks the walsenders that have the name of a member and may serve somebody else.
	senders     []*pluginv1.Sender
	namesakeLSN wal.LSN
}

// AfterEachAnswer calls f whenever a running server has answered the observer, until ctx ends.
func (o *Observer) AfterEachAnswer(ctx context.Context, f func(*pluginv1.ObserveResponse, *Replication)) {
	var seen *Replication
	for last := range o.Snapshots(ctx) {
		if r := o.senders.latest.Load(); last.IsRunning() && r != nil && r != seen {
			seen = r
			f(last.State, r)
		}
	}
}

// identifySenders finds out whom the walsenders of an answer serve.
func (o *Observer) identifySenders(a *answer, in pgconf.Intent) *Replication {
	ids := &o.senders.identities
	if ids.server != o.server.postmaster.PID {
		*ids = senderIdentities{server: o.server.postmaster.PID}
	}
	if ids.answer != a {
		o.senders.latest.Store(ids.identify(a, in, time.Now()))
		if ids.hasSuspect() {
			o.Wake()
		}
	}
	return o.senders.latest.Load()
}

// client is the other end of a walsender.
type client struct {
	logical bool
	address string
}

// identity says whom a walsender with the name of a member serves.
type identity int

const (
	// undecided is a walsender that sends no WAL yet. It takes its slot when it begins to send.
	undecided identity = iota
	// slotHolder was seen with the slot of the member.
	slotHolder
	// slotless counts as the member, because the member cannot have used a slot yet.
	slotless
	// suspect was seen once without the slot. It may be a member's walsender that was just ending.
	suspect
	// namesake serves somebody else.
	namesake
)

// slotGrace is how long a member may still stream without its slot after the slot was created. Such
// a member asks for its slot every ten seconds.
const slotGrace = 30 * time.Second

// senderIdentities recognizes members by their slots. PostgreSQL itself only compares the
// application_name, which every replication client can choose.
type senderIdentities struct {
	server int
	answer *answer // the last answer that was examined
	byPID  map[int]identity
	// slotMissing says when a slot that nobody has used since was last seen to be missing.
	slotMissing map[string]time.Time
	// namesakeCounted says that PostgreSQL counted a namesake as a synchronous standby in the last
	// answer. This namesake may have acknowledged commits until the next answer.
	namesakeCounted bool
	namesakeLSN     wal.LSN
}

func (ids *senderIdentities) identify(a *answer, in pgconf.Intent, now time.Time) *Replication {
	out := &Replication{
		At: now, Namesakes: map[string]string{}, Flushed: map[string]wal.LSN{}, FailoverSlots: a.failoverSlots,
	}
	ids.noteMissingSlots(a, in, now)
	names, _ := syncnames.Parse(in.SyncNames)
	byPID, counted := map[int]identity{}, false
	for n, s := range a.senders {
		slot := pgconf.SlotName(s.GetMember())
		if !slices.Contains(in.Slots, slot) && !names.Lists(s.GetMember()) {
			out.senders = append(out.senders, s)
			continue
		}
		id := ids.identityOf(a, n, names)
		byPID[a.senderPIDs[n]] = id
		if id == slotHolder || id == slotless {
			out.senders = append(out.senders, s)
		}
		if id == slotHolder && s.GetState() == "streaming" {
			out.Flushed[slot] = wal.LSN(s.GetFlushLsn())
		}
		if id == namesake {
			out.Namesakes[strings.ToLower(s.GetMember())] = a.clients[n].address
			counted = counted || s.GetSyncState() != "async"
		}
	}
	if counted || ids.namesakeCounted {
		ids.namesakeLSN = max(ids.namesakeLSN, a.flush)
	}
	ids.answer, ids.byPID, ids.namesakeCounted, out.namesakeLSN = a, byPID, counted, ids.namesakeLSN
	return out
}

// noteMissingSlots updates slotMissing. It includes the names of all clients, because a standby may
// stream before it becomes a member, as in an adoption.
func (ids *senderIdentities) noteMissingSlots(a *answer, in pgconf.Intent, now time.Time) {
	if ids.slotMissing == nil {
		ids.slotMissing = map[string]time.Time{}
	}
	wanted := slices.Clone(in.Slots)
	for _, s := range a.senders {
		wanted = append(wanted, pgconf.SlotName(s.GetMember()))
	}
	for _, slot := range wanted {
		if !slices.Contains(a.slots, slot) {
			ids.slotMissing[slot] = now
		}
	}
	maps.DeleteFunc(ids.slotMissing, func(slot string, at time.Time) bool {
		return a.slotHolders[slot] != 0 || now.Sub(at) > slotGrace
	})
}

// identityOf judges the walsender with the index n, which has the name of a member.
func (ids *senderIdentities) identityOf(a *answer, n int, names syncnames.Names) identity {
	name, pid := a.senders[n].GetMember(), a.senderPIDs[n]
	slot, before := pgconf.SlotName(name), ids.byPID[pid]
	_, wasMissing := ids.slotMissing[slot]
	otherCase := names.Lists(name) && !slices.Contains(names.Names, name)
	switch {
	case a.clients[n].logical || otherCase:
		return namesake
	case a.slotHolders[slot] == pid || before == slotHolder:
		return slotHolder
	case before == namesake:
		return namesake
	case !sendsWAL(a.senders[n]):
		return undecided
	case wasMissing && a.sendersNamed(name) == 1:
		return slotless
	case before == suspect:
		return namesake
	}
	return suspect
}

func (ids *senderIdentities) hasSuspect() bool {
	return slices.Contains(slices.Collect(maps.Values(ids.byPID)), suspect)
}

// sendersNamed counts the walsenders that send WAL under a name.
func (a *answer) sendersNamed(name string) (n int) {
	for _, s := range a.senders {
		if sendsWAL(s) && strings.EqualFold(s.GetMember(), name) {
			n++
		}
	}
	return n
}

func sendsWAL(s *pluginv1.Sender) bool { return s.GetState() != "startup" && s.GetState() != "backup" }
