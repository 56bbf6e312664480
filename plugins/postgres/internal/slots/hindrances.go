// SPDX-License-Identifier: Apache-2.0

package slots

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Foreign contains the slots of other programs.
type Foreign slotList

// ReadForeign returns the slots of other programs. Before an adoption, it is not known which
// physical slots belong to members, so they are all left out.
func (s *Keeper) ReadForeign(ctx context.Context, i *instance.Session) (Foreign, error) {
	slots, err := readSlots(ctx, i.Conn)
	own, isAdopted := s.settings.Intent().Slots, pgconf.HasPgvigilConfig(i.Config)
	return slices.DeleteFunc(Foreign(slots), func(r replicationSlot) bool {
		return !r.logical && (!isAdopted || slices.Contains(own, r.name) || r.name == pgconf.ArchiveSlot)
	}), err
}

// LeftBehind names the slots of a primary that the next primary would lack.
func (slots Foreign) LeftBehind(ctx context.Context, c *config.Config, successors []pgconf.Peer) (out []*pluginv1.Hindrance) {
	if len(slots) == 0 {
		return nil
	}
	theirs, errs := make([]slotList, len(successors)), make([]error, len(successors))
	var wait sync.WaitGroup
	for n, member := range successors {
		wait.Go(func() { theirs[n], errs[n] = readSlotsOf(ctx, c, member) })
	}
	wait.Wait()
	for _, slot := range slots {
		var lacking []string
		for n, member := range successors {
			if errs[n] != nil {
				lacking = append(lacking, fmt.Sprintf("%s (not examined: %v)", member.Name, errs[n]))
			} else if !theirs[n].canContinue(slot) {
				lacking = append(lacking, member.Name)
			}
		}
		if len(lacking) > 0 || len(successors) == 0 {
			out = append(out, describeSlotLeftBehind(slot, strings.Join(lacking, ", ")))
		}
	}
	return out
}

// describeSlotLeftBehind gets the members that lack the slot. They are empty if the successors are
// not known. Only a missing copy is severe, because waiting or another candidate saves that slot. A
// slot that never moves along would make a site's scripts fail at every switchover.
func describeSlotLeftBehind(slot replicationSlot, lacking string) *pluginv1.Hindrance {
	h := &pluginv1.Hindrance{}
	switch {
	case !slot.logical:
		h.What = "physical slot " + slot.name + " would stay behind: create it on the next primary first"
	case !slot.failover:
		h.What = "logical slot " + slot.name + " would stay behind, and its consumer could not go on: " +
			"only slots with the option failover move along, since PostgreSQL 17"
	case lacking == "":
		h.What = "logical slot " + slot.name + " moves along only if the next primary has a ready copy"
	default:
		h.What = "logical slot " + slot.name + " has no ready copy on " + lacking + ", and would be lost if such a member takes over"
		h.Severe = true
	}
	return h
}

// LostByCopy names the slots of a standby that a new copy of its data destroys.
func (slots Foreign) LostByCopy(c *config.Config) (out []*pluginv1.Hindrance) {
	if !pgconf.HasPgvigilConfig(c) {
		return nil
	}
	for _, slot := range slots {
		what := "replication slot " + slot.name + " would be destroyed by a new copy of the data"
		if slot.synced {
			what = "the copy of logical slot " + slot.name + " would be destroyed by a new copy of the data, " +
				"and is ready again only after the consumer has read on"
		}
		out = append(out, &pluginv1.Hindrance{What: what, Severe: !slot.synced})
	}
	return out
}
