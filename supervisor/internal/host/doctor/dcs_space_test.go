// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
)

// Ensure the doctor warns of an etcd whose history has filled half of the quota.
func TestEtcdFillsUp(t *testing.T) {
	const quota = 16 << 20
	h := newHost(t)
	h.dcs = startEtcdWithQuota(t, quota)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{h.dcs}})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for range 9 {
		if _, err := client.Put(t.Context(), "/key", strings.Repeat("x", 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	plugintest.Eventually(t, "etcd has counted the writes", func() bool {
		status, err := client.Status(t.Context(), h.dcs)
		return err == nil && status.DbSizeInUse > quota/2
	})
	expect(t, h.examine(t), "dcs.space", Warning, "of its quota of 16 MiB")
}
