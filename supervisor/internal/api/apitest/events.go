// SPDX-License-Identifier: Apache-2.0

package apitest

import (
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
)

// Events returns what the members have recorded about epoch 7, in which mdw replaced standby. The
// record of standby1 is missing.
func Events() []events.Record {
	records := []events.Record{{Member: "mdw", Epoch: 7}, {Member: "standby", Epoch: 7}}
	for _, x := range []struct {
		ms, record int
		events.Event
	}{
		{-300, 1, events.Event{Kind: events.PrimaryStopping, About: "standby"}},
		{-160, 1, events.Event{Kind: events.GaveUp, About: "standby", Detail: string(cluster.CauseSwitchover)}},
		{-160, 0, events.Event{Kind: events.GaveUp, About: "standby", Detail: string(cluster.CauseSwitchover)}},
		{-150, 0, events.Event{Kind: events.TookOver, About: "mdw", Detail: "V-190"}},
		{0, 0, events.Event{Kind: events.Opened, About: "mdw"}},
		{400, 1, events.Event{Kind: events.Follows, About: "mdw"}},
	} {
		r := &records[x.record]
		x.At = time.Unix(wallClock-600, 0).UTC().Add(time.Duration(x.ms) * time.Millisecond)
		x.Member, x.Epoch = r.Member, r.Epoch
		x.Text = x.Sentence(r.Member)
		r.Events = append(r.Events, x.Event)
	}
	return records
}
