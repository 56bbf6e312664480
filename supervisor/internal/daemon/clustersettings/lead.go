// SPDX-License-Identifier: Apache-2.0

package clustersettings

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// checkLimit is how long the members may take to check a revision.
const checkLimit = 30 * cluster.Second

// lead does what only the leader does: it ends the pending revision, and it publishes which
// settings its configuration files have.
func (k *Keeper) lead(ctx context.Context, s *status.Snapshot) error {
	record := s.View.Settings
	next, changed := record.Value, false
	if pending := next.Pending(); pending.ID != "" {
		if k.awaited != pending.ID {
			k.awaited, k.awaitedSince = pending.ID, s.At
		}
		if ended, over := judgeRevision(s, pending, s.At.Sub(k.awaitedSince)); over {
			next, changed = next.With(ended), true
			k.log.Info("settings for the whole cluster checked", "revision", ended.Number, "state", ended.State,
				"by", ended.By, "result", ended.Result)
		}
	}
	k.mu.Lock()
	files := k.files
	k.mu.Unlock()
	if files != nil && !maps.Equal(files, next.Files) {
		next.Files, changed = files, true
	}
	if !changed {
		return nil
	}
	return withoutRefusal(k.dcs.WriteSettings(ctx, record.Rev, next))
}

// judgeRevision returns how a pending revision ends. It returns false while members are still
// checking. The members whose supervisors are dead do not count: they check the revision when they
// are back. The argument waited is how long the leader has waited for the members.
func judgeRevision(s *status.Snapshot, r cluster.SettingsRevision, waited cluster.Span) (cluster.SettingsRevision, bool) {
	var refusals, missing []string
	for _, m := range s.View.Members {
		m := m.Value
		switch {
		case !hasSay(s, m):
		case m.Settings.Checked != r.ID:
			missing = append(missing, m.Name)
		case m.Settings.Refused != "":
			refusals = append(refusals, m.Name+": "+m.Settings.Refused)
		}
	}
	switch {
	case len(refusals) > 0:
		r.State, r.Result = cluster.Failed, strings.Join(refusals, " ")
	case len(missing) == 0:
		r.State = cluster.Done
	case waited >= checkLimit:
		r.State = cluster.Failed
		r.Result = fmt.Sprintf("no answer within 30 s from %s", strings.Join(missing, ", "))
	default:
		return r, false
	}
	return r, true
}

// hasSay reports whether a member is alive, and has no data of another cluster.
func hasSay(s *status.Snapshot, m cluster.Member) bool {
	foreign := m.SystemID != 0 && m.SystemID != s.View.Identity.Value.SystemID
	return !foreign && !slices.Contains(s.Stale, m.Name)
}

// parameterPrefix begins the names of PostgreSQL's parameters among the settings in the files.
const parameterPrefix = "postgres.parameters."

// compareFiles publishes which settings in the files of this host differ from those of the leader,
// which parameters the files set, and which of these are also set for the whole cluster.
func (k *Keeper) compareFiles(settings cluster.ClusterSettings, leads bool) {
	k.mu.Lock()
	files, before := k.files, k.published
	k.mu.Unlock()
	var inFiles, own, differing []string
	for _, path := range slices.Sorted(maps.Keys(files)) {
		name, isParameter := strings.CutPrefix(path, parameterPrefix)
		if !isParameter {
			continue
		}
		inFiles = append(inFiles, name)
		if _, set := settings.InForce().Parameters[name]; set {
			own = append(own, name)
		}
	}
	if !leads && files != nil && settings.Files != nil {
		differing = differingNames(files, settings.Files)
	}
	if !slices.Equal(inFiles, before.InFiles) || !slices.Equal(own, before.Own) || !slices.Equal(differing, before.Differing) {
		k.publish(func(p *cluster.MemberSettings) { p.InFiles, p.Own, p.Differing = inFiles, own, differing })
	}
}

// differingNames returns the sorted names that do not have the same value in both maps.
func differingNames(a, b map[string]string) []string {
	all := maps.Clone(a)
	maps.Copy(all, b)
	maps.DeleteFunc(all, func(name, _ string) bool { return a[name] == b[name] })
	return slices.Sorted(maps.Keys(all))
}
