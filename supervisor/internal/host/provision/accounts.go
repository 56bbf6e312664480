// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/doctor"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/portguard"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
)

const (
	// portsUnit keeps ordinary accounts from the ports of the cluster.
	portsUnit = "pgvigil-ports.service"
	// limitsUnit limits what the login sessions and the cron jobs of this host can use up.
	limitsUnit = "pgvigil-limits.service"

	accountsAdvice = "The section \"Ordinary accounts\" in docs/hardening.md says what you can do."
)

// RestrictAccounts starts the services that restrict ordinary accounts, now and at every boot, or stops
// them if the administrator trusts all accounts. say gets what has come of it.
func RestrictAccounts(ctx context.Context, wanted *setup.Plan, say func(string)) {
	switch {
	case !isForUnits(wanted):
	case wanted.OtherAccounts == setup.Trusted:
		for _, unit := range []string{portsUnit, limitsUnit} {
			_ = Systemctl(ctx, "disable", "--quiet", "--now", unit) // fails if there is no such unit
		}
	case wanted.OtherAccounts != "":
		protectPorts(ctx, wanted.Dir, say)
		say(limitAccounts(ctx))
	case isEnabled(ctx, portsUnit): // a protection that runs already must follow the new configuration
		protectPorts(ctx, wanted.Dir, say)
	}
}

// isForUnits reports whether the units of the package use the new configuration, and setup may
// start them.
func isForUnits(wanted *setup.Plan) bool {
	return HasSystemd() && os.Geteuid() == 0 && wanted.Dir == platform.ConfigDir
}

func protectPorts(ctx context.Context, dir string, say func(string)) {
	cfg, _ := config.Load(dir)
	if cfg == nil {
		return // setup has reported this
	}
	rules, err := portguard.RulesFor(cfg)
	if err == nil {
		err = Systemctl(ctx, "reload-or-restart", portsUnit)
	}
	if err == nil {
		err = Systemctl(ctx, "enable", "--quiet", portsUnit)
	}
	if err == nil {
		say(fmt.Sprintf("Ordinary accounts of this host can no longer %s.", rules))
		return
	}
	if state, reason := rules.State(); state == portguard.Impossible {
		err = errors.New(reason)
		_ = Systemctl(ctx, "reset-failed", portsUnit)
	}
	say(fmt.Sprintf("Ordinary accounts of this host can still %s: %s\n%s", rules, err, accountsAdvice))
}

// limitAccounts returns what it has achieved. If a running PostgreSQL belongs to a login session, the
// limits begin at the next boot, because they could end this PostgreSQL.
func limitAccounts(ctx context.Context) string {
	if !doctor.HasMemoryForLimits() {
		return "Setup does not limit the memory of ordinary accounts, because this host has less than 7 GiB.\n" + accountsAdvice
	}
	enable, inSession := []string{"enable", "--quiet", limitsUnit}, doctor.HasPostgresInSession()
	if !inSession {
		enable = append(enable, "--now")
	}
	switch err := Systemctl(ctx, enable...); {
	case err != nil:
		return "Ordinary accounts of this host can still use up its memory: " + err.Error()
	case inSession:
		return "PostgreSQL belongs to a login session, so the limits for sessions begin at the next boot."
	case !doctor.HasMemoryController():
		return "The kernel cannot enforce the limits of memory here, because cgroups lack the memory controller."
	}
	return "Each account of this host can now use at most 15 % of its memory."
}

// AddRestrictions appends a step if the restrictions of ordinary accounts must change.
func (p *Plan) AddRestrictions(ctx context.Context, wanted *setup.Plan, say func(string)) {
	restricted := isForUnits(wanted) && isEnabled(ctx, portsUnit)
	what := "restrict the ordinary accounts of this host"
	switch wanted.OtherAccounts {
	case setup.Trusted:
		what = "lift the restrictions of ordinary accounts"
		if !restricted {
			return
		}
	case setup.Restricted:
		if restricted && wanted.IsInPlace() {
			return
		}
	default:
		if !restricted || wanted.IsInPlace() {
			return
		}
	}
	p.Add(what, func(ctx context.Context) (string, error) {
		RestrictAccounts(ctx, wanted, say)
		return "", nil
	})
}
