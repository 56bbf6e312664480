// SPDX-License-Identifier: Apache-2.0

package api

import (
	"cmp"
	"maps"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Quorum describes quorum durability as it is in force now. Each commit waits for any K of the
// Standbys. A new leader needs ballots from Elect of the Members.
type Quorum struct {
	Members  []string `json:"members"`
	Standbys []string `json:"standbys"`
	K        int      `json:"k"`
	Elect    int      `json:"elect"`
	// Ballots are the ballots of this epoch, the best first.
	Ballots []Ballot `json:"ballots"`
}

// Ballot is the statement of a member that it has stopped receiving WAL permanently. It says where
// the member's WAL ends.
type Ballot struct {
	Member   string           `json:"member"`
	Timeline cluster.Timeline `json:"timeline"`
	LSN      string           `json:"lsn"`
	Replayed string           `json:"replayed"`
	Priority int              `json:"priority"`
}

// isSyncStandby reports whether a member is a synchronous standby.
func (v *view) isSyncStandby(name string) bool {
	c := v.Cohort()
	return c.K > 0 && name != v.View.Leader.Value.Holder && slices.Contains(c.Members, name)
}

// describeQuorum returns nil with asynchronous durability.
func (v *view) describeQuorum() *Quorum {
	c := v.Cohort()
	if len(c.Members) == 0 {
		return nil
	}
	q := &Quorum{Members: c.Members, Standbys: []string{}, K: c.K, Elect: len(c.Members) - c.K, Ballots: []Ballot{}}
	for _, name := range c.Members {
		if name != v.View.Leader.Value.Holder {
			q.Standbys = append(q.Standbys, name)
		}
	}
	for _, b := range v.currentBallots() {
		q.Ballots = append(q.Ballots, Ballot{b.Name, b.Timeline, b.LSN.String(), b.Replayed.String(), b.Priority})
	}
	return q
}

// currentBallots returns the valid ballots of the current epoch, the best first.
func (v *view) currentBallots() []cluster.Ballot {
	var out []cluster.Ballot
	for _, b := range v.View.Ballots {
		if b.Value.Epoch == v.View.Epoch.Value.Epoch && !b.Value.Withdrawn {
			out = append(out, b.Value)
		}
	}
	slices.SortStableFunc(out, func(a, b cluster.Ballot) int {
		return cmp.Or(
			cmp.Compare(b.Timeline, a.Timeline),
			cmp.Compare(b.LSN, a.LSN),
			cmp.Compare(b.Replayed, a.Replayed),
			cmp.Compare(b.Priority, a.Priority),
		)
	})
	return out
}

// Heartbeats counts the datagrams between supervisors since this supervisor started.
type Heartbeats struct {
	// Authenticated is true if the configuration has a secret for heartbeats.
	Authenticated bool              `json:"authenticated"`
	Received      uint64            `json:"received"`
	Sent          uint64            `json:"sent"`
	Unsent        uint64            `json:"unsent"`
	Dropped       map[string]uint64 `json:"dropped"`
	// Heard contains the last message of each of the other supervisors.
	Heard []Heard `json:"heard"`
}

// Heard is the last message that another supervisor sent about itself.
type Heard struct {
	Member string `json:"member"`
	// AgeSeconds is the age of the last heartbeat at the last tick. It is null if the supervisor
	// sends no heartbeats: only a leader does.
	AgeSeconds *float64      `json:"age_seconds"`
	Epoch      cluster.Epoch `json:"epoch,omitempty"`
	Open       bool          `json:"open,omitempty"`
	Gone       bool          `json:"gone,omitempty"`
	// Asks is true if that supervisor cannot reach the DCS and asks for promises. PromisedSeconds
	// is how long its last promise to this member is still valid.
	Asks            bool    `json:"asks,omitempty"`
	PromisedSeconds float64 `json:"promised_seconds,omitempty"`
}

func (v *view) describeHeartbeats(now cluster.Instant) Heartbeats {
	h := v.Heartbeats
	out := Heartbeats{h.Authenticated, h.Received, h.Sent, h.Unsent, maps.Clone(h.Dropped), []Heard{}}
	if out.Dropped == nil {
		out.Dropped = map[string]uint64{}
	}
	for _, x := range v.Heard {
		heard := Heard{
			Member: x.Name,
			Epoch:  x.Heartbeat.Epoch,
			Open:   x.Heartbeat.Open,
			Gone:   x.Heartbeat.Gone,
			Asks:   x.Heartbeat.Ask > 0,
		}
		if x.At != 0 {
			age := toSeconds(v.At.Sub(x.At))
			heard.AgeSeconds = &age
		}
		if left := x.Promise.SentAt.Add(x.Promise.For).Sub(now); x.Promise.For > 0 && left > 0 {
			heard.PromisedSeconds = toSeconds(left)
		}
		out.Heard = append(out.Heard, heard)
	}
	return out
}

// Probe describes the repeated check whether the PostgreSQL of another member still answers.
type Probe struct {
	Member       string  `json:"member"`
	SinceSeconds float64 `json:"since_seconds"`
	// AnsweredSeconds is the time since the last answer. It is null if there was no answer.
	AnsweredSeconds *float64 `json:"answered_seconds"`
}

// describeProbe returns nil if this member probes no other member.
func (v *view) describeProbe(now cluster.Instant) *Probe {
	p := v.Probe
	if p.Name == "" {
		return nil
	}
	out := &Probe{Member: p.Name, SinceSeconds: toSeconds(now.Sub(p.Since))}
	if p.AnsweredAt != 0 {
		ago := toSeconds(now.Sub(p.AnsweredAt))
		out.AnsweredSeconds = &ago
	}
	return out
}
