// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// TestEvents ensures that a member learns at once about the events of another one, that it does not
// believe foreign records, and that nobody writes into the place of a cluster that was dismantled.
func TestEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		a, b := newNode(t, "a", dcs), newNode(t, "b", dcs)
		var changes atomic.Int32
		b.DCS.EventsChanged = func() { changes.Add(1) }
		a.share("the secret of the cluster")
		b.share("the secret of the cluster")
		a.start()
		a.primary()
		b.start()
		pass(5 * time.Second)
		before := changes.Load()
		if err := a.DCS.WriteEvents(t.Context(), []byte(`{"epoch":1}`)); err != nil {
			t.Fatal(err)
		}
		await(t, "b knows that there are events", time.Second, func() bool { return changes.Load() > before })
		dcs.Set(func(r *dcstest.Register) {
			r.Apply(dcsdata.KeyValue{Key: prefix + cluster.KeyEvents + "evil", Value: []byte(`{"epoch":9}`)})
		})
		records, err := b.DCS.ReadEvents(t.Context())
		if err != nil || len(records) != 1 || !strings.HasPrefix(string(records["a"]), `{"pgvigil_format":1,"epoch":1`) {
			t.Errorf("b reads %q (%v)", records, err)
		}
		dcs.Put(cluster.KeyIdentity, nil)
		if err := a.DCS.WriteEvents(t.Context(), []byte(`{"epoch":2}`)); err == nil {
			t.Error("a has written a record without a cluster")
		}
	})
}
