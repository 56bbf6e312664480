// SPDX-License-Identifier: Apache-2.0

package doctor

import "github.com/pgvigil/pgvigil/supervisor/internal/host/portguard"

// checkPortGuard checks whether the ports are protected from the ordinary accounts of this host. It
// is no problem if they are not, because the administrator may trust all accounts.
func (d *Doctor) checkPortGuard(r *report) {
	rules, err := portguard.RulesFor(d.Config)
	if err != nil {
		return // the topic "user" has the reason
	}
	state, reason := rules.State()
	reportPortGuard(r, rules, state, reason)
}

func reportPortGuard(r *report, rules portguard.Rules, state portguard.State, reason string) {
	const id = "ports.accounts"
	switch state {
	case portguard.On:
		r.ok(id, "ordinary accounts of this host cannot %s", rules)
	case portguard.Outdated:
		r.warn(id, "systemctl reload pgvigil-ports",
			"the ports are protected from ordinary accounts as an earlier configuration says")
	case portguard.Impossible:
		r.note(id, "if you do not trust all accounts of this host, see the section \"Ordinary accounts\" in docs/hardening.md",
			"ordinary accounts of this host can %s, and pgvigil cannot prevent this: %s", rules, reason)
	default:
		r.note(id, "if you do not trust all accounts of this host: systemctl enable --now pgvigil-ports",
			"ordinary accounts of this host can %s", rules)
	}
}
