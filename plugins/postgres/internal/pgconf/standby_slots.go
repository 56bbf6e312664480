// SPDX-License-Identifier: Apache-2.0

package pgconf

import (
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/syncnames"
)

// ArchiveSlot is the name of the replication slot that keeps the WAL that is not archived yet. No
// client reads from this slot.
const ArchiveSlot = "pgvigil_archive"

// standbySlotsParameter lists physical slots. Consumers of failover slots get only WAL that the
// standbys of all these slots have flushed.
const standbySlotsParameter = "synchronized_standby_slots"

// SyncSlots returns the slots of the synchronous standbys, and how many of them must flush a commit.
func (in Intent) SyncSlots() (slots []string, k int) {
	parsed, _ := syncnames.Parse(in.SyncNames)
	for _, name := range parsed.Names {
		slots = append(slots, SlotName(name))
	}
	return slots, min(parsed.K, len(slots))
}

// StandbySlots returns the members' slots for synchronized_standby_slots. If commits wait for k
// standbys, these are always the slots of k of them, whatever PreferredSlots contains. So WAL that
// a consumer gets is as safe as an acknowledged commit.
func (in Intent) StandbySlots() []string {
	if !in.HoldsConsumers {
		return nil
	}
	slots, k := in.SyncSlots()
	if k == 0 {
		slots = in.Slots
	}
	var preferred, others []string
	for _, slot := range slots {
		if slices.Contains(in.PreferredSlots, slot) {
			preferred = append(preferred, slot)
		} else {
			others = append(others, slot)
		}
	}
	if k == 0 {
		return preferred
	}
	return slices.Concat(preferred, others)[:k]
}

// synchronizedStandbySlots returns the members' slots together with those that the site has listed.
// It is empty if the site's value can stay as it is. The slot of this member is left out, because
// only other members have it.
func synchronizedStandbySlots(c *config.Config, in Intent) string {
	slots := in.StandbySlots()
	if len(slots) == 0 || c.DataVersion() < 17 {
		return ""
	}
	site := in.Site
	if site == nil {
		stored := LoadSite(c)
		site = &stored
	}
	listed := StartSettings{Settings: site.AcceptedLines(Settings)}.lastValue(standbySlotsParameter)
	isSeparator := func(r rune) bool { return strings.ContainsRune(", \t\"", r) }
	for _, slot := range strings.FieldsFunc(strings.ToLower(listed), isSeparator) {
		if slot != SlotName(c.Member) && !slices.Contains(slots, slot) {
			slots = append(slots, slot)
		}
	}
	return strings.Join(slots, ", ")
}
