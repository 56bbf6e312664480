// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// checkReservedPorts checks whether an outgoing connection could get a port of the cluster. The
// service that needs this port could then not start. With the default of Linux, outgoing
// connections have ports from 32768 on, but many sites allow more ports.
func (d *Doctor) checkReservedPorts(ctx context.Context, r *report) {
	const id, reserve = "kernel.reserved_ports", "net.ipv4.ip_local_reserved_ports"
	var needed []int
	for _, p := range d.expectedPorts() {
		for _, at := range resolveListen(ctx, &report{}, p) {
			needed = append(needed, int(at.Port()))
		}
	}
	reserved := kernelSetting(reserve)
	free := unreservedPorts(needed, kernelSetting("net.ipv4.ip_local_port_range"), reserved)
	if len(free) == 0 {
		r.ok(id, "outgoing connections do not use the ports of the cluster")
		return
	}
	list := strings.Join(free, ",")
	r.warn(id, "set "+reserve+" = "+strings.TrimPrefix(reserved+","+list, ","),
		"outgoing connections may use the ports %s, and then the service at this port cannot start", list)
}

// unreservedPorts returns the ports that the kernel may give to outgoing connections. usable is a
// range such as "32768\t60999", and reserved is a list such as "2379-2380,5432".
func unreservedPorts(ports []int, usable, reserved string) (out []string) {
	first, last := parseRange(strings.Join(strings.Fields(usable), "-"))
	slices.Sort(ports)
	for _, port := range slices.Compact(ports) {
		isReserved := slices.ContainsFunc(strings.Split(reserved, ","), func(part string) bool {
			from, to := parseRange(part)
			return from <= port && port <= to
		})
		if first <= port && port <= last && !isReserved {
			out = append(out, strconv.Itoa(port))
		}
	}
	return out
}

// parseRange parses "2379-2380" or "5432". For any other text, it returns a range without ports.
func parseRange(text string) (first, last int) {
	if n, _ := fmt.Sscanf(text, "%d-%d", &first, &last); n == 0 {
		return 0, -1
	}
	return first, max(first, last)
}
