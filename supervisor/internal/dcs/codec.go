// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// encodeWrites returns the keys and values for a list of writes. The argument seen is the revision
// of the DCS that this member has read.
func (c *Client) encodeWrites(ws []cluster.Write, seen cluster.Revision) ([]dcsdata.KeyValue, error) {
	out := make([]dcsdata.KeyValue, 0, len(ws))
	for _, w := range ws {
		if w.Record == nil {
			out = append(out, dcsdata.KeyValue{Key: c.Prefix + w.Key})
			continue
		}
		value, err := stored.Marshal(w.Record)
		if err != nil {
			return nil, fmt.Errorf("record of %s: %w", w.Key, err)
		}
		if hasSeen(w.Key) {
			value = addSeen(value, seen)
		}
		out = append(out, dcsdata.KeyValue{Key: c.Prefix + w.Key, Value: c.Seals.Add(c.Prefix+w.Key, value)})
	}
	return out, nil
}

// buildView builds a view of the cluster from the keys of the DCS. A record that cannot be verified
// counts as present but empty. It keeps its revision, so that nobody overwrites it by mistake, and
// the log names it. If the view must not be used because of a record, this record is returned as
// foreign.
func (c *Client) buildView(p dcsdata.ReadResult) (v *cluster.View, foreign *dcsdata.KeyValue) {
	v = &cluster.View{Revision: p.Revision}
	for _, kv := range p.Keys {
		if !c.decodeRecord(v, kv) {
			foreign = &kv
		}
	}
	return v, foreign
}

// applyChange returns a view that includes one change of the DCS. It returns false if the view
// must not be used after this change.
func (c *Client) applyChange(old *cluster.View, change dcsdata.Change) (*cluster.View, bool) {
	v := *old
	v.Revision = change.Revision
	for _, k := range change.Keys {
		kv := k.KeyValue
		if k.Deleted {
			kv.Rev = 0
		}
		if !c.decodeRecord(&v, kv) {
			return nil, false
		}
	}
	return &v, true
}

// decidesLeadership reports whether a key belongs to a record that decides who leads.
func decidesLeadership(key string) bool { return cluster.FindKey(key).Class == cluster.DecidingKey }

// decodeRecord puts one record into the view. It returns false if the view must not be used: the
// record decides who leads and cannot be verified, or a newer release wrote it.
func (c *Client) decodeRecord(v *cluster.View, kv dcsdata.KeyValue) bool {
	key := strings.TrimPrefix(kv.Key, c.Prefix)
	if !isKnownKey(key) {
		return true
	}
	original := kv
	err := c.checkRecord(kv)
	switch {
	case err == nil && hasSeen(key):
		c.believed.remember(kv)
	case err == nil:
	case c.belongsToOther(key): // such records may be numerous, and no member should wait for members that do not exist
		kv.Rev = 0
	default:
		kv.Value = []byte("{}")
	}
	err = errors.Join(err, decodeKey(v, key, kv))
	if err != nil && c.complaints.isNew(original) {
		c.Log.Error("record in the dcs ignored", "key", kv.Key, "error", err)
	}
	return err == nil || !decidesLeadership(key) && c.checkFormat(original) == nil
}

// checkFormat returns an error if a newer release wrote a record that this member might replace or
// remove. The record or the ballot of another member only counts as empty, so that one newer member
// does not stop the others.
func (c *Client) checkFormat(kv dcsdata.KeyValue) error {
	key := strings.TrimPrefix(kv.Key, c.Prefix)
	if err := stored.Check(kv.Value); err != nil && isKnownKey(key) && !c.belongsToOther(key) && c.checkRecord(kv) == nil {
		return fmt.Errorf("%s: %w", kv.Key, err)
	}
	return nil
}

// checkRecord returns an error if the record must not be believed.
func (c *Client) checkRecord(kv dcsdata.KeyValue) error {
	if kv.Rev == 0 {
		return nil // the record was removed
	}
	err := c.Seals.Check(kv.Key, kv.Value)
	switch {
	case errors.Is(err, errUnsealed) && !c.strict:
		return nil
	case err != nil:
		return err
	case len(c.Seals) > 0 && hasSeen(strings.TrimPrefix(kv.Key, c.Prefix)) && c.believed.isReplayed(kv):
		return errReplayed
	}
	return nil
}

// isKnownKey reports whether a key of the cluster has a meaning.
func isKnownKey(key string) bool { return cluster.FindKey(key).Class != cluster.UnknownKey }

// belongsToOther reports whether a key belongs to the record or the ballot of another member.
func (c *Client) belongsToOther(key string) bool {
	return (strings.HasPrefix(key, cluster.KeyMembers) || strings.HasPrefix(key, cluster.KeyBallots)) &&
		key != cluster.KeyMember(c.Self.Name) && key != cluster.KeyBallot(c.Self.Name)
}

// complaints remembers which records the log has already complained about, since the same records
// are read again and again.
type complaints struct {
	mu   sync.Mutex
	revs map[string]cluster.Revision
}

// maxComplaints limits the number of records that the log complains about.
const maxComplaints = 100

// isNew reports whether the log has not complained about this record yet, and remembers the record.
func (s *complaints) isNew(kv dcsdata.KeyValue) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	before, there := s.revs[kv.Key]
	if there && before == kv.Rev || !there && len(s.revs) >= maxComplaints {
		return false
	}
	s.revs[kv.Key] = kv.Rev
	return true
}

// decodeKey puts one record into the view. A revision of 0 removes the record. Unknown keys are
// ignored.
func decodeKey(v *cluster.View, key string, kv dcsdata.KeyValue) error {
	switch slot := cluster.FindKey(key).Slot; {
	case slot != nil:
		return decodeInto(slot(v), kv)
	case strings.HasPrefix(key, cluster.KeyMembers):
		return decodeMember(v, strings.TrimPrefix(key, cluster.KeyMembers), kv)
	case strings.HasPrefix(key, cluster.KeyBallots):
		return decodeBallot(v, strings.TrimPrefix(key, cluster.KeyBallots), kv)
	case strings.HasPrefix(key, cluster.KeyHistory):
		var h cluster.Versioned[cluster.History]
		err := decodeInto(&h, kv)
		v.History = replaceEntry(
			v.History,
			h,
			func(x cluster.Versioned[cluster.History]) string { return cluster.KeyOfHistory(x.Value.Epoch) },
		)
		return err
	}
	return nil
}

// decodeMember puts the record of a member into the view. If the record is damaged, the member
// stays in the view with its name only.
func decodeMember(v *cluster.View, name string, kv dcsdata.KeyValue) error {
	if !cluster.ValidName(name) {
		return errForeignName
	}
	var m cluster.Versioned[cluster.Member]
	err := decodeInto(&m, kv)
	if err == nil {
		err = checkAddresses(m.Value)
	}
	if err != nil {
		m.Value = cluster.Member{}
	}
	m.Value.Name = name
	v.Members = replaceEntry(v.Members, m, func(x cluster.Versioned[cluster.Member]) string { return x.Value.Name })
	return err
}

func decodeBallot(v *cluster.View, name string, kv dcsdata.KeyValue) error {
	if !cluster.ValidName(name) {
		return errForeignName
	}
	var b cluster.Versioned[cluster.Ballot]
	err := decodeInto(&b, kv)
	b.Value.Name = name
	v.Ballots = replaceEntry(v.Ballots, b, func(x cluster.Versioned[cluster.Ballot]) string { return x.Value.Name })
	return err
}

var errForeignName = errors.New("no member can have this name, so the record is ignored")

// checkAddresses returns an error if a member record contains impossible addresses. Other members
// connect to these addresses and write them into connection strings and configuration files.
func checkAddresses(m cluster.Member) error {
	api, _, err := net.SplitHostPort(m.API)
	switch {
	case m.API != "" && (err != nil || !cluster.ValidHost(api)):
		return fmt.Errorf("%q is no address of a REST interface", m.API)
	case m.Host != "" && !cluster.ValidHost(m.Host):
		return fmt.Errorf("%q is neither the name of a host nor an address", m.Host)
	}
	return nil
}

// decodeInto replaces a record by that of a key. The record of a removed key does not exist.
func decodeInto(slot cluster.Slot, kv dcsdata.KeyValue) error {
	record := slot.Reset(kv.Rev)
	if kv.Rev == 0 {
		return nil
	}
	return stored.Unmarshal(kv.Value, record)
}

// replaceEntry returns a copy of a sorted list in which x replaces the entry with the same name. If
// x does not exist, the entry is removed.
func replaceEntry[T any](
	list []cluster.Versioned[T],
	x cluster.Versioned[T],
	name func(cluster.Versioned[T]) string,
) []cluster.Versioned[T] {
	i, found := slices.BinarySearchFunc(
		list,
		name(x),
		func(e cluster.Versioned[T], n string) int { return strings.Compare(name(e), n) },
	)
	out := slices.Clone(list)
	switch {
	case found && x.Rev == 0:
		return slices.Delete(out, i, i+1)
	case found:
		out[i] = x
		return out
	case x.Rev == 0:
		return out
	}
	return slices.Insert(out, i, x)
}
