// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"os"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// Ensure the doctor reports data that belongs to another database cluster than the records in the
// DCS.
func TestIdentity(t *testing.T) {
	h := newHost(t)
	if err := os.Mkdir(h.path("bin"), 0o755); err != nil {
		t.Fatal(err)
	}
	write(
		t,
		h.path("bin/pg_controldata"),
		"#!/bin/sh\necho 'pg_control version number:            1300'\necho 'Database system "+
			"identifier:           7'\n",
		0o755,
	)
	h.postgres = `bin_dir = "` + h.path("bin") + `"`
	d := h.doctor(t)
	with := func(id string) []Finding {
		keys := []dcsdata.KeyValue{
			{Key: "/service/demo/identity", Value: []byte(`{"system_identifier":"` + id + `"}`)},
		}
		return alone(t, d, func(ctx context.Context, r *report) { d.checkIdentity(ctx, r, keys) })
	}
	expect(t, with("8"), "data.identity", Error, "has the system identifier 7",
		"has the system identifier 8", "pgvigil reinit mdw")
	expect(t, with("7"), "data.identity", OK, "the identifier of the cluster")
	none := alone(t, d, func(ctx context.Context, r *report) { d.checkIdentity(ctx, r, nil) })
	if len(none) != 0 {
		t.Errorf("a cluster that is still to be made: %v", none)
	}
}
