// SPDX-License-Identifier: Apache-2.0

package clustersettings

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// checkRevision checks a pending revision with the PostgreSQL of this host, and publishes the
// result.
func (k *Keeper) checkRevision(ctx context.Context, r cluster.SettingsRevision) {
	if r.ID == "" || r.ID == k.Published().Checked {
		return
	}
	refused, err := k.plugin.Check(ctx, r.Parameters)
	why := joinReasons(refused)
	if err != nil {
		why = fmt.Sprintf("the parameters could not be checked: %v.", err)
	}
	k.publish(func(p *cluster.MemberSettings) { p.Checked, p.Refused = r.ID, why })
}

// joinReasons returns the reasons in the order of the parameters.
func joinReasons(refused map[string]string) string {
	var reasons []string
	for _, name := range slices.Sorted(maps.Keys(refused)) {
		reasons = append(reasons, refused[name])
	}
	return strings.Join(reasons, " ")
}

// useRevision makes PostgreSQL of this host use the revision in force.
func (k *Keeper) useRevision(ctx context.Context, r cluster.SettingsRevision) error {
	k.mu.Lock()
	known, unused := k.tried == r.ID, k.unused
	k.mu.Unlock()
	if !known {
		refused, err := k.plugin.Check(ctx, r.Parameters)
		if err != nil {
			return fmt.Errorf("check of revision %d: %w", r.Number, err)
		}
		if unused, err = k.chooseParameters(r, refused); err != nil {
			return err
		}
	}
	if unused {
		if err := k.plugin.Use(ctx); err != nil {
			return fmt.Errorf("use of revision %d: %w", r.Number, err)
		}
		k.mu.Lock()
		k.unused = false
		k.mu.Unlock()
		k.log.Info("settings for the whole cluster in use", "revision", r.Number)
	}
	if k.Published().Revision != r.Number {
		k.publish(func(p *cluster.MemberSettings) { p.Revision = r.Number })
	}
	return nil
}

// chooseParameters stores the parameters that this host should use. A parameter that the host
// cannot use keeps its former value. The function reports whether the plugin must use other
// parameters than before.
func (k *Keeper) chooseParameters(r cluster.SettingsRevision, refused map[string]string) (changed bool, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.memory.InUse
	parameters := map[string]string{}
	maps.Copy(parameters, r.Parameters)
	for name := range refused {
		delete(parameters, name)
		if value, had := before.Parameters[name]; had && value != r.Parameters[name] {
			parameters[name] = value
		}
	}
	k.warning = ""
	if len(refused) > 0 {
		k.warning = fmt.Sprintf(
			"this host cannot use all settings for the whole cluster, and keeps the former values: %s", joinReasons(refused),
		)
		k.log.Error("settings for the whole cluster refused on this host", "revision", r.Number, "reason", joinReasons(refused))
	}
	r.Parameters = parameters
	k.memory.InUse = r
	if err := k.save(); err != nil {
		k.memory.InUse = before
		return false, err
	}
	k.tried, k.unused = r.ID, k.unused || !maps.Equal(before.Parameters, parameters)
	return k.unused, nil
}
