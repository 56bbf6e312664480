// SPDX-License-Identifier: Apache-2.0

package clustersettings

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// memory is what a member keeps on its own disk.
type memory struct {
	// SystemID is the database system of the cluster to which the settings belong.
	SystemID uint64 `json:"system_identifier,string"`
	// Settings are the last ones that the DCS had.
	Settings cluster.ClusterSettings `json:"settings"`
	// InUse is the revision that this host uses. If the host cannot use some of its parameters, InUse
	// has the former values of these parameters.
	InUse cluster.SettingsRevision `json:"in_use"`

	// rev is the revision of the record in the DCS that Settings came from.
	rev cluster.Revision
}

// loadMemory reads the file. If the file is damaged, the member learns the settings from the DCS.
func loadMemory(path string, log *slog.Logger) (m memory) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return m
	}
	if err == nil {
		err = stored.Unmarshal(text, &m)
	}
	if err != nil {
		log.Warn("stored settings for the whole cluster cannot be read", "error", err)
		return memory{}
	}
	return m
}

// save writes the file. The caller holds mu.
func (k *Keeper) save() error {
	text, err := stored.Marshal(k.memory)
	if err == nil {
		err = atomicfile.Write(k.path, text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("settings for the whole cluster: %w", err)
	}
	return nil
}

func (k *Keeper) knownSettings() cluster.ClusterSettings {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.memory.Settings
}

// remember stores the settings of the DCS if they have changed.
func (k *Keeper) remember(record cluster.Versioned[cluster.ClusterSettings]) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if record.Rev == k.memory.rev {
		return nil
	}
	before := k.memory
	k.memory.Settings, k.memory.rev = record.Value, record.Rev
	if err := k.save(); err != nil {
		k.memory = before
		return err
	}
	return nil
}

// forgetOtherCluster forgets settings that belong to another database system. This happens when
// somebody creates a new cluster with the name and the directories of an earlier one.
func (k *Keeper) forgetOtherCluster(systemID uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.memory.SystemID != 0 && k.memory.SystemID != systemID {
		k.memory = memory{}
		k.tried, k.unused, k.published.Revision = "", true, 0
	}
	k.memory.SystemID = systemID
}
