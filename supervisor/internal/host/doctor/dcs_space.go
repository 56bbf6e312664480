// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost"
)

// checkDCSSpace reports whether the DCS is filling up. It follows a read, from which the plugin has
// learnt a key that it may use for its examination.
func (d *Doctor) checkDCSSpace(ctx context.Context, r *report, probe *pluginhost.Probe, block config.PluginBlock, body []byte) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	found, _, _, err := probe.Examine(ctx, body)
	if err != nil {
		return // the reads have judged whether the DCS answers
	}
	for _, f := range found {
		if len(f.Path) == 0 { // the warnings about attributes have been told as those of Validate
			r.warn("dcs.space", f.Detail, "%s", f.Summary)
			return
		}
	}
	if embedded, _ := d.Config.DecodeEmbedded(); block.Name == "etcd" && embedded == nil {
		r.note("dcs.space", "check that every etcd server has auto-compaction-retention, such as 1h",
			"etcd has room. But by default etcd never compacts its history, and then it is full after about two months")
	}
}
