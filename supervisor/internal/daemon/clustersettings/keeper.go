// SPDX-License-Identifier: Apache-2.0

// Package clustersettings applies the PostgreSQL parameters that operators have set for the whole
// cluster.
//
// Each change is a new revision in the DCS. Every live member checks the revision with its own
// PostgreSQL, and publishes the result in its record. The leader then puts the revision into force,
// or refuses it. Each member keeps the revisions on its own disk. So it starts with its parameters
// before it has read the DCS, and the members write the revisions again after the DCS has lost
// them.
//
// The package only reads the snapshots of the loop. No rule of the core depends on it.
package clustersettings

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Plugin is the PostgreSQL plugin of this host.
type Plugin interface {
	// Check returns the parameters that this host cannot use, each with a sentence that says why. It
	// changes nothing.
	Check(ctx context.Context, parameters map[string]string) (refused map[string]string, err error)
	// Use makes PostgreSQL use the parameters that Keeper.Parameters returns now.
	Use(ctx context.Context) error
}

// DCS is the part of the client of the DCS that a Keeper needs.
type DCS interface {
	// WriteSettings replaces the record in the DCS if it still has the given revision. If somebody
	// else has changed the record, the error is a *cluster.Refusal.
	WriteSettings(ctx context.Context, rev cluster.Revision, s cluster.ClusterSettings) error
}

// retryPause is the pause after a failure, for example while the plugin restarts.
const retryPause = 2 * time.Second

// Keeper keeps the parameters of one member up to date. SetFiles and Warnings also accept a nil
// Keeper.
type Keeper struct {
	path   string
	log    *slog.Logger
	plugin Plugin
	dcs    DCS
	wake   func() // makes the loop publish what Published returns

	snapshot atomic.Pointer[status.Snapshot]
	changed  chan struct{}
	// awaited is the revision that this leader waits for, and awaitedSince is the beginning.
	awaited      string
	awaitedSince cluster.Instant

	mu        sync.Mutex
	memory    memory
	published cluster.MemberSettings
	// warning says which parameters of the revision in force this host cannot use. It may be empty.
	warning string
	// files contains a hash of each setting in this host's configuration files that should be the
	// same on every host. It is nil before SetFiles.
	files map[string]string
	// tried is the ID of the last revision in force that was checked for use. unused says that the
	// plugin may not use the present parameters yet.
	tried  string
	unused bool
}

// New returns a Keeper that has not started. It continues with what an earlier process has stored
// in the file.
func New(path string, log *slog.Logger) *Keeper {
	k := &Keeper{path: path, log: log, changed: make(chan struct{}, 1)}
	k.memory = loadMemory(path, log)
	k.published.Revision = k.memory.InUse.Number
	return k
}

// Connect sets what the Keeper works with. It must be called before Run and Change.
func (k *Keeper) Connect(p Plugin, dcs DCS, wake func()) { k.plugin, k.dcs, k.wake = p, dcs, wake }

// Parameters returns the parameters for the whole cluster that PostgreSQL of this host should use.
func (k *Keeper) Parameters() map[string]string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.memory.InUse.Parameters)
}

// Published returns what the record of this member says. It does not block.
func (k *Keeper) Published() cluster.MemberSettings {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.published
}

// Warnings returns a sentence if this host cannot use all parameters. It does not block.
func (k *Keeper) Warnings() []string {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.warning == "" {
		return nil
	}
	return []string{k.warning}
}

// SetFiles sets the hashes of the settings in this host's configuration files, after they were
// read. The parameters are then checked again, because the files may allow others than before.
func (k *Keeper) SetFiles(hashes map[string]string) {
	if k == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.files, k.tried = hashes, ""
}

// OnTick takes the latest snapshot. It does not block.
func (k *Keeper) OnTick(s *status.Snapshot) {
	k.snapshot.Store(s)
	select {
	case k.changed <- struct{}{}:
	default:
	}
}

// Run does the work until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	told := ""
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.changed:
		}
		err := k.takeTurn(ctx, k.snapshot.Load())
		if err == nil {
			told = ""
			continue
		}
		if err.Error() != told && ctx.Err() == nil {
			told = err.Error()
			k.log.Warn("settings for the whole cluster not handled, the supervisor tries again", "error", err)
		}
		sleep.WithContext(ctx, retryPause)
	}
}

// takeTurn does what the snapshot asks for.
func (k *Keeper) takeTurn(ctx context.Context, s *status.Snapshot) error {
	if s.View == nil || s.View.Identity.Value.SystemID == 0 {
		return nil // the stored revisions may belong to an earlier cluster
	}
	k.forgetOtherCluster(s.View.Identity.Value.SystemID)
	record := s.View.Settings
	if known := k.knownSettings(); record.Value.LastNumber() < known.LastNumber() {
		k.log.Warn("dcs has lost settings for the whole cluster, and the supervisor writes them again",
			"revision", known.LastNumber())
		return withoutRefusal(k.dcs.WriteSettings(ctx, record.Rev, known))
	}
	if err := k.remember(record); err != nil {
		return err
	}
	if err := k.useRevision(ctx, record.Value.InForce()); err != nil {
		return err
	}
	k.checkRevision(ctx, record.Value.Pending())
	k.compareFiles(record.Value, s.Leads())
	if s.Leads() {
		return k.lead(ctx, s)
	}
	return nil
}

// withoutRefusal returns nil for a refusal: somebody else has changed the record, and the next
// snapshot shows the change.
func withoutRefusal(err error) error {
	if errors.As(err, new(*cluster.Refusal)) {
		return nil
	}
	return err
}

// publish changes what the record of this member says.
func (k *Keeper) publish(change func(*cluster.MemberSettings)) {
	k.mu.Lock()
	change(&k.published)
	k.mu.Unlock()
	k.wake()
}
