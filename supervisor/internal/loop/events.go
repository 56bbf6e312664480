// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"errors"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// WriteEvents replaces the record with the events of this member. It returns an error if the
// cluster has no identity, because nobody would remove the record of a cluster that was dismantled.
func (l *Loop) WriteEvents(ctx context.Context, record []byte) error {
	s := l.Snapshot()
	if s == nil || s.View == nil || !s.View.Identity.Exists() {
		return errors.New("the cluster has no identity")
	}
	key := l.reader.prefix + cluster.KeyEvents + l.Policy.Self.Name
	a := l.sendEncoded(ctx, transaction{
		compares: []cluster.Compare{{Key: l.reader.prefix + cluster.KeyIdentity, Rev: s.View.Identity.Rev}},
		writes:   []dcsdata.KeyValue{{Key: key, Value: l.reader.seals.addSeal(key, stored.Stamp(record))}},
	})
	if a.Outcome != core.OutcomeDone {
		return errors.New(a.Message)
	}
	return nil
}

// ReadEvents returns the records with the events of all members, by the names of the members. It
// leaves out records that somebody else or a newer release wrote.
func (l *Loop) ReadEvents(ctx context.Context) (map[string][]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, l.dcsTimeout())
	defer cancel()
	read, err := l.DCS.Read(ctx, l.reader.prefix, cluster.KeyEvents)
	if err != nil {
		return nil, err
	}
	records := map[string][]byte{}
	for _, kv := range read.Keys {
		name, is := strings.CutPrefix(kv.Key, l.reader.prefix+cluster.KeyEvents)
		if is && l.reader.isGenuine(kv) && stored.Check(kv.Value) == nil {
			records[name] = kv.Value
		}
	}
	return records, nil
}

// isGenuine reports whether a record that the core does not read may be believed.
func (r *reader) isGenuine(kv dcsdata.KeyValue) bool {
	r.mu.Lock()
	strict := r.strict
	r.mu.Unlock()
	err := r.seals.checkSeal(kv.Key, kv.Value)
	return err == nil || errors.Is(err, errUnsealed) && !strict
}

// noteEvents tells the recorder that a member may have published its events.
func (r *reader) noteEvents() {
	if r.EventsChanged != nil {
		r.EventsChanged()
	}
}

// containsEvents reports whether a change contains the events of a member.
func (r *reader) containsEvents(c dcsdata.Change) bool {
	for _, k := range c.Keys {
		if strings.HasPrefix(k.Key, r.prefix+cluster.KeyEvents) {
			return true
		}
	}
	return false
}
