// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/doctor"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
)

// limitsUnit limits what the login sessions and the cron jobs of this host can use up.
const limitsUnit = "pgvigil-limits.service"

// limitAccounts starts the service that limits ordinary accounts, if asked, also at every boot. If the
// administrator trusts all accounts, limitAccounts stops the service. If a running PostgreSQL
// belongs to a login session, the limits begin at the next boot. Otherwise they could end this
// PostgreSQL. On a host with little memory, limitAccounts changes nothing.
func (r *setupRun) limitAccounts(ctx context.Context) {
	if !r.isForUnits() || r.plan.OtherAccounts == "" {
		return
	}
	if r.plan.OtherAccounts == setup.Trusted {
		_ = systemctl(ctx, "disable", "--quiet", "--now", limitsUnit) // fails if there is no such unit
		return
	}
	if !doctor.HasMemoryForLimits() {
		fmt.Fprintln(r.app.Err, "Setup does not limit the memory of ordinary accounts, because this host has less than 7 GiB.\n"+
			"The section \"Ordinary accounts\" in docs/hardening.md says what you can do.")
		return
	}
	enable, inSession := []string{"enable", "--quiet", limitsUnit}, doctor.HasPostgresInSession()
	if !inSession {
		enable = append(enable, "--now")
	}
	if err := systemctl(ctx, enable...); err != nil {
		fmt.Fprintf(r.app.Err, "Ordinary accounts of this host can still use up its memory: %s\n",
			makeLinesPrintable(err.Error()))
		return
	}
	if inSession {
		fmt.Fprintln(r.app.Err, "PostgreSQL belongs to a login session, so the limits for sessions begin at the next boot.")
		return
	}
	if !doctor.HasMemoryController() {
		fmt.Fprintln(r.app.Err, "The kernel cannot enforce the limits of memory here, because cgroups lack the memory controller.")
		return
	}
	fmt.Fprintln(r.app.Err, "Each account of this host can now use at most 15 % of its memory.")
}
