// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// checkIdentity compares the system identifier in the data directory with the one in the DCS. A
// difference means that the data belongs to another database cluster. keys has the keys of this
// cluster in the DCS.
func (d *Doctor) checkIdentity(ctx context.Context, r *report, keys []dcsdata.KeyValue) {
	known, own := recordedSystemID(keys, d.keyPrefix()+cluster.KeyIdentity), d.localSystemID(ctx)
	switch dir := d.Config.Server.DataDir; {
	case known == 0 || own == 0: // one of them is still to be made, or another check says why it cannot be read
	case known != own:
		r.fail(
			"data.identity",
			"if you do not need these data, run pgvigil reinit "+d.Config.Cluster.Member+", or move the data away. "+
				"If you need them, set another cluster name or namespace",
			"%s has the system identifier %d, but cluster %q has the system identifier %d. So pgvigil does not use these data",
			dir,
			own,
			d.Config.Cluster.Name,
			known,
		)
	default:
		r.ok("data.identity", "%s has the system identifier %d, which is the identifier of the cluster", dir, own)
	}
}

// keyPrefix returns the beginning of all keys of this cluster in the DCS.
func (d *Doctor) keyPrefix() string {
	return d.Config.Cluster.Namespace + "/" + d.Config.Cluster.Name + "/"
}

// recordedSystemID reads the system identifier from the identity record in the DCS. It returns 0 if
// there is none.
func recordedSystemID(keys []dcsdata.KeyValue, name string) uint64 {
	for _, kv := range keys {
		var id cluster.Identity
		if kv.Key == name && json.Unmarshal(kv.Value, &id) == nil {
			return id.SystemID
		}
	}
	return 0
}

var systemIdentifier = regexp.MustCompile(`(?m)^Database system identifier: +(\d+)$`)

// localSystemID returns the system identifier of the data directory. It returns 0 if there is none
// or if it cannot be read.
func (d *Doctor) localSystemID(ctx context.Context) uint64 {
	dir := d.binDir()
	if dir == "" || d.Config.Server.DataDir == "" {
		return 0
	}
	c := exec.CommandContext(ctx, filepath.Join(dir, "pg_controldata"), d.Config.Server.DataDir)
	c.Env = []string{"LC_ALL=C"}
	out, err := c.Output()
	found := systemIdentifier.FindSubmatch(out)
	if err != nil || found == nil {
		return 0
	}
	id, _ := strconv.ParseUint(string(found[1]), 10, 64)
	return id
}
