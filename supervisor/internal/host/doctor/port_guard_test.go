// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/portguard"
)

// Ensure the doctor warns only if the administrator wanted the protection, and names the command
// that puts it in force.
func TestPortGuard(t *testing.T) {
	rules := portguard.Rules{Listen: []uint16{5432, 8008}}
	for state, want := range map[portguard.State]struct {
		severity Severity
		words    string
	}{
		portguard.Off:        {Note, "systemctl enable --now pgvigil-ports"},
		portguard.On:         {OK, "cannot listen on the ports 5432 and 8008"},
		portguard.Outdated:   {Warning, "systemctl reload pgvigil-ports"},
		portguard.Impossible: {Note, "the kernel is too old"},
	} {
		r := &report{}
		reportPortGuard(r, rules, state, "the kernel is too old")
		expect(t, r.copyFindings(), "ports.accounts", want.severity, want.words)
	}
}
