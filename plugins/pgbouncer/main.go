// SPDX-License-Identifier: Apache-2.0

// Command pgvigil-plugin-pgbouncer makes PgBouncer connect to the primary, and makes PgBouncer hold
// back its clients during a switchover.
package main

import (
	"github.com/pgvigil/pgvigil/plugins/pgbouncer/internal/config"
	"github.com/pgvigil/pgvigil/plugins/pgbouncer/internal/service"
	"github.com/pgvigil/pgvigil/plugins/sdk"
)

const version = "0.1.0"

func main() {
	sdk.LimitResources(32 << 20)
	sdk.Serve(newPlugin())
}

func newPlugin() sdk.Plugin {
	r := service.New(sdk.Logger())
	return sdk.Plugin{
		Name:         "pgbouncer",
		Version:      version,
		Capabilities: []string{"router.apply", "router.pause", "router.examine"},
		Schema:       config.Schema(),
		Validate:     r.Validate,
		Configure:    r.Configure,
		Health:       r.Health,

		PassesClients: r.PassesClients,

		Stop:   r.Stop,
		Router: r,
	}
}
