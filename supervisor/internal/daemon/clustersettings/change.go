// SPDX-License-Identifier: Apache-2.0

package clustersettings

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// maxRevisionBytes limits the size of one revision.
const maxRevisionBytes = 8 << 10

// Change implements status.SettingsKeeper.
func (k *Keeper) Change(ctx context.Context, c status.SettingsChange) (cluster.SettingsRevision, error) {
	s := k.snapshot.Load()
	if s == nil || s.View == nil {
		return cluster.SettingsRevision{}, errors.New("the DCS has not been read yet")
	}
	record := s.View.Settings
	if reason := whyNotNow(s, k.knownSettings(), c); reason != "" {
		return cluster.SettingsRevision{}, &cluster.Refusal{Reason: reason}
	}
	r := nextRevision(record.Value, c)
	overridden := overriddenEverywhere(s, r)
	switch {
	case r.Size() > maxRevisionBytes:
		return r, &cluster.Refusal{Reason: fmt.Sprintf("the parameters need more than %d bytes", maxRevisionBytes)}
	case maps.Equal(r.Parameters, record.Value.InForce().Parameters):
		return record.Value.InForce(), nil
	case len(overridden) > 0:
		return r, &cluster.Refusal{Reason: fmt.Sprintf("the change would have no effect: the configuration file of every live member "+
			"sets %s in postgres.parameters, and a value there wins. On each host, remove the value or move it to "+
			"postgres.default_parameters, and reload pgvigil", strings.Join(overridden, ", "))}
	case c.DryRun:
		return r, k.tryOut(ctx, r)
	}
	return r, k.dcs.WriteSettings(ctx, record.Rev, record.Value.With(r))
}

// whyNotNow returns why no change is possible now. It is empty if a change is possible.
func whyNotNow(s *status.Snapshot, known cluster.ClusterSettings, c status.SettingsChange) string {
	settings := s.View.Settings.Value
	pending, inForce := settings.Pending(), settings.InForce().Number
	switch {
	case !s.LeaderLive:
		return "no member leads, and only a leader puts settings into force"
	case settings.LastNumber() < known.LastNumber():
		return "the DCS has lost the settings, and the members are writing them again: try again in a moment"
	case pending.ID != "":
		return fmt.Sprintf("the members are still checking revision %d: try again in a moment", pending.Number)
	case c.Base != nil && *c.Base != inForce:
		return fmt.Sprintf("somebody else has changed the settings: revision %d is in force, and not %d", inForce, *c.Base)
	}
	return ""
}

// nextRevision returns the revision that a change asks for.
func nextRevision(settings cluster.ClusterSettings, c status.SettingsChange) cluster.SettingsRevision {
	parameters := map[string]string{}
	if !c.Replace {
		maps.Copy(parameters, settings.InForce().Parameters)
	}
	for name, value := range c.Parameters {
		name = strings.ToLower(strings.TrimSpace(name))
		if value == nil {
			delete(parameters, name)
		} else {
			parameters[name] = *value
		}
	}
	return cluster.SettingsRevision{
		Number: settings.LastNumber() + 1, ID: rand.Text(), Parameters: parameters, State: cluster.Pending,
		By: c.By, Reason: c.Reason, At: time.Now().UnixNano(),
	}
}

// overriddenEverywhere returns the parameters that a revision changes, if the files of every live
// member set all of them. Otherwise it returns nil. It also returns nil if the revision removes a
// parameter, because operators must be able to remove a value that has no effect.
func overriddenEverywhere(s *status.Snapshot, r cluster.SettingsRevision) []string {
	changed := maps.Clone(r.Parameters)
	for name, before := range s.View.Settings.Value.InForce().Parameters {
		value, kept := r.Parameters[name]
		if !kept {
			return nil
		}
		if value == before {
			delete(changed, name)
		}
	}
	var overridden []string
	for _, m := range s.View.Members {
		if !hasSay(s, m.Value) {
			continue
		}
		overridden = slices.Sorted(maps.Keys(changed))
		if slices.ContainsFunc(overridden, func(name string) bool { return !slices.Contains(m.Value.Settings.InFiles, name) }) {
			return nil
		}
	}
	return overridden
}

// tryOut returns a refusal if PostgreSQL of this host refuses a revision. It changes nothing.
func (k *Keeper) tryOut(ctx context.Context, r cluster.SettingsRevision) error {
	refused, err := k.plugin.Check(ctx, r.Parameters)
	if err == nil && len(refused) > 0 {
		err = &cluster.Refusal{Reason: joinReasons(refused)}
	}
	return err
}
