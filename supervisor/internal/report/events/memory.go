// SPDX-License-Identifier: Apache-2.0

package events

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored"
)

// Limits of what a member keeps and publishes.
const (
	maxEpochs = 10
	maxEvents = 60
)

// memory is what a member keeps on its own disk.
type memory struct {
	// SystemID is the database system of the cluster to which the events belong.
	SystemID uint64 `json:"system_identifier,string"`
	// Token identifies the boot of the host in which the file was written.
	Token  string `json:"token"`
	Record Record `json:"record"`
}

// loadMemory reads the file. If the file is damaged, its events are lost.
func loadMemory(path string, log *slog.Logger) (m memory) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return m
	}
	if err == nil {
		err = stored.Unmarshal(text, &m)
	}
	if err != nil {
		log.Warn("stored events cannot be read", "error", err)
		return memory{}
	}
	return m
}

// save writes the file.
func (m memory) save(path string) error {
	text, err := stored.Marshal(m)
	if err == nil {
		err = atomicfile.Write(path, text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("file of the events: %w", err)
	}
	return nil
}

// remember returns the events with a new one. It leaves out a new event that says nothing new, and
// old events that are too many. It does not change the given list.
func remember(all []Event, e Event) []Event {
	if !isNews(all, e) {
		return all
	}
	all = append(withoutFalseAlarms(all, e), e)
	epochs := 0
	for i := len(all) - 1; i >= 0; i-- {
		if i == len(all)-1 || all[i].Epoch != all[i+1].Epoch {
			epochs++
		}
		if epochs > maxEpochs || len(all)-i > maxEvents {
			return all[i+1:]
		}
	}
	return all
}

// isNews reports whether an event says something new. For example, a standby may lose its
// connection to the leader and receive WAL again a moment later. Only the first time counts.
func isNews(all []Event, e Event) bool {
	switch e.Kind {
	case LeaderBack, DCSBack:
		last := Kind("")
		for _, x := range all {
			if e.isSameDoubt(x) {
				last = x.Kind
			}
		}
		return last != "" && last != e.Kind
	case PrimaryCrashed: // the report that a shutdown has ended may arrive late
		return !slices.ContainsFunc(all, func(x Event) bool {
			return x.Epoch == e.Epoch && (x.Kind == PrimaryStopping || x.Kind == PrimaryKilled)
		})
	case Opened, Routed, Rewinding, Copying, Follows:
		return !slices.ContainsFunc(all, func(x Event) bool { return x.Epoch == e.Epoch && x.Kind == e.Kind })
	}
	return true
}

// withoutFalseAlarms returns a new list. If a new alarm begins, the list lacks the alarms of the
// same epoch that are over.
func withoutFalseAlarms(all []Event, e Event) []Event {
	isOver := slices.ContainsFunc(all, func(x Event) bool { return e.isSameDoubt(x) && x.Kind.endsDoubt() })
	return slices.DeleteFunc(slices.Clone(all), func(x Event) bool {
		return isOver && !e.Kind.endsDoubt() && e.isSameDoubt(x)
	})
}

// The doubts that a member can have about a leader: whether the leader works, and whether it
// reaches the DCS. A doubt begins with an alarm, and may turn out to be wrong.
const (
	aboutLeader = "leader"
	aboutDCS    = "dcs"
)

// doubt returns the doubt to which a kind of event belongs. It is empty for most kinds.
func (k Kind) doubt() string {
	switch k {
	case LeaderSilent, LeaderSuspected, LeaseExpired, Voted, LeaderBack:
		return aboutLeader
	case DCSLost, DCSBack:
		return aboutDCS
	}
	return ""
}

// IsDoubt reports whether an event says that a leader is in doubt.
func (e Event) IsDoubt() bool { return e.Kind.doubt() == aboutLeader }

// endsDoubt reports whether a kind of event says that an alarm was false.
func (k Kind) endsDoubt() bool { return k == LeaderBack || k == DCSBack }

// isSameDoubt reports whether two events belong to the same doubt about the same leader.
func (e Event) isSameDoubt(x Event) bool {
	return e.Kind.doubt() != "" && e.Kind.doubt() == x.Kind.doubt() && e.Epoch == x.Epoch
}

// IsFalseAlarm reports whether an event belongs to a doubt that turned out to be wrong. The
// argument contains the other events, in their order.
func (e Event) IsFalseAlarm(all []Event) bool {
	return slices.ContainsFunc(all, func(x Event) bool {
		return x.Kind.endsDoubt() && x.Member == e.Member && e.isSameDoubt(x) && !e.At.After(x.At)
	})
}
