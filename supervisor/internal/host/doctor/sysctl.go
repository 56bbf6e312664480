// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"net/netip"
	"os"
	"strings"
)

// kernelSetting reads a setting such as "net.ipv4.ip_nonlocal_bind". It returns an empty string if
// the kernel does not have the setting.
func kernelSetting(name string) string {
	text, err := os.ReadFile("/proc/sys/" + strings.ReplaceAll(name, ".", "/"))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// nonlocalBindSetting returns the name of the setting that allows programs to listen on an address
// that this host does not have.
func nonlocalBindSetting(addr netip.Addr) string {
	if addr.Is6() {
		return "net.ipv6.ip_nonlocal_bind"
	}
	return "net.ipv4.ip_nonlocal_bind"
}

func allowsNonlocalBind(addr netip.Addr) bool { return kernelSetting(nonlocalBindSetting(addr)) == "1" }

// checkSysctl checks the kernel settings that matter for pgvigil.
func (d *Doctor) checkSysctl(ctx context.Context, r *report) {
	d.checkNonlocalBind(ctx, r)
	d.checkReservedPorts(ctx, r)
	d.checkAccountLimits(ctx, r)
	if kernelSetting("vm.overcommit_memory") != "2" {
		r.note(
			"kernel.overcommit",
			"set vm.overcommit_memory = 2 and a suitable vm.overcommit_ratio, as the manual of PostgreSQL explains",
			"vm.overcommit_memory is %s. So the kernel may kill PostgreSQL when memory runs out, and another member takes over",
			kernelSetting("vm.overcommit_memory"),
		)
	} else {
		r.ok("kernel.overcommit", "vm.overcommit_memory is 2")
	}
}

// checkNonlocalBind checks whether programs can listen on the virtual address while another host
// has it. This matters only if something listens on the virtual address itself.
func (d *Doctor) checkNonlocalBind(ctx context.Context, r *report) {
	const id = "kernel.nonlocal_bind"
	vip, is := d.Config.VirtualAddress()
	if !is {
		return
	}
	name, set := nonlocalBindSetting(vip), allowsNonlocalBind(vip)
	for _, p := range d.expectedPorts() {
		for _, at := range resolveListen(ctx, &report{}, p) {
			if at.Addr() == vip && !set {
				r.fail(id, "set "+name+" = 1 (see pgvigil render sysctl), or listen on all addresses",
					"%s names the virtual address %s, but %s is 0. So no program can listen on this address while another host has it",
					p.attribute, vip, name)
				return
			}
		}
	}
	if set {
		r.ok(id, "%s is 1", name)
	} else {
		r.note(id, "if HAProxy or PgBouncer listens on the address "+vip.String()+" itself, set "+name+" = 1 (see pgvigil render sysctl)",
			"%s is 0", name)
	}
}
