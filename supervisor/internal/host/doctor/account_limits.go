// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// HasMemoryForLimits reports whether 15 % of the memory is enough for the login session of an
// administrator. Otherwise pgvigil-limits.service could end dnf in the middle of an upgrade. A host
// with 8 GiB is large enough. The function compares with 7 GiB, because the kernel keeps a part of
// the memory for itself.
func HasMemoryForLimits() bool { return readMemory() >= 7<<30 }

// readMemory returns the memory that systemd takes for 100 %, in bytes. In a container, this may be
// less than the memory of the host.
func readMemory() uint64 {
	var host unix.Sysinfo_t
	if err := unix.Sysinfo(&host); err != nil {
		return 0
	}
	memory := uint64(host.Totalram) * uint64(host.Unit)
	text, _ := os.ReadFile("/sys/fs/cgroup/memory.max") // only containers have this file
	if limit, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil {
		memory = min(memory, limit)
	}
	return memory
}

// checkAccountLimits checks whether the memory of all login sessions together has a limit. It is no
// problem if there is none, because the administrator may trust all accounts.
func (d *Doctor) checkAccountLimits(ctx context.Context, r *report) {
	if limit := systemdProperty(ctx, "MemoryMax", "user.slice"); limit != "" {
		reportAccountLimits(r, limit, HasMemoryController(), HasPostgresInSession(), HasMemoryForLimits())
	}
}

// HasMemoryController reports whether the kernel can enforce a limit of memory here. systemd shows a
// limit also if it cannot.
func HasMemoryController() bool {
	controllers, _ := os.ReadFile("/sys/fs/cgroup/cgroup.controllers")
	_, errV1 := os.Stat("/sys/fs/cgroup/memory/user.slice")
	return slices.Contains(strings.Fields(string(controllers)), "memory") || errV1 == nil
}

// reportAccountLimits gets the limit as systemd writes it, whether the kernel enforces it, whether
// a PostgreSQL belongs to a login session, and whether the host has enough memory for the limits.
func reportAccountLimits(r *report, memory string, enforced, inSession, enough bool) {
	const id = "kernel.accounts"
	if memory != "infinity" && !enforced {
		r.note(id, "enable the memory controller of cgroups for this host or container",
			"login sessions have a limit of memory, but the kernel does not enforce it")
		return
	}
	if memory != "infinity" {
		r.ok(id, "the memory of all login sessions together is limited")
		return
	}
	advice := "if you do not trust all accounts of this host: systemctl enable --now pgvigil-limits"
	if !enough {
		advice += ". This host has little memory, so then start dnf or apt with systemd-run --pipe"
	}
	if inSession {
		advice = "PostgreSQL belongs to a login session: run pgvigil restart before you limit the sessions"
	}
	r.note(id, advice,
		"ordinary accounts of this host can use up its memory. The kernel can then end PostgreSQL")
}
