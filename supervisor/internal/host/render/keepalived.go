// SPDX-License-Identifier: Apache-2.0

package render

import (
	"hash/fnv"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
)

// Keepalived describes the Keepalived of one host.
type Keepalived struct {
	Cluster
	// Suggest is true if pgvigil's configuration has no block for Keepalived yet. Then the text
	// shows such a block.
	Suggest bool
	// Self is the member on this host.
	Self Member
	// VIP is the virtual address, with or without a prefix length.
	VIP       string
	Interface string
	// Backend is the section of HAProxy that the VIP follows. If it is empty, the VIP follows the
	// primary.
	Backend   string
	TrackFile string
	// IsShared reports whether a directory exists and belongs to another user. It may be nil.
	IsShared func(dir string) bool
}

// String returns the text of keepalived.conf.
func (k Keepalived) String() string { return fillTemplate(keepalivedText, k) }

// Path returns the path of the configuration file.
func (k Keepalived) Path() string { return k.Instance.Name("/etc/keepalived/keepalived.conf") }

// PackagedDir reports whether pgvigil's package creates the directory of the track file.
func (k Keepalived) PackagedDir() bool {
	dir := filepath.Dir(k.TrackFile)
	return dir == filepath.Dir(platform.Debian.TrackFile) || dir == filepath.Dir(platform.EL9.TrackFile)
}

// Address returns the VIP without its prefix length.
func (k Keepalived) Address() string {
	address, _, _ := strings.Cut(k.VIP, "/")
	return address
}

// RouterID returns the number that distinguishes this VIP from other VIPs on the network. It is
// from 1 to 255 and the same on all hosts.
func (k Keepalived) RouterID() int {
	h := fnv.New32a()
	h.Write([]byte(k.Name))
	return int(h.Sum32()%255) + 1
}

// Priority returns a number that is different on each host. The greatest and the least number
// differ by less than the weight of one step of the track file, so that the track file decides
// first. The greatest number plus three steps is below 250, and the least plus four steps is not.
func (k Keepalived) Priority() int {
	step := 20
	if n := len(k.Members); n > 3 {
		step = 59 / (n - 1)
	}
	before := slices.IndexFunc(k.Members, func(m Member) bool { return m.Name == k.Self.Name })
	return 10 + step*(len(k.Members)-1-before)
}

// Unicast reports whether the hosts can send to each other directly. For this, all members need
// addresses of the same family as the VIP.
func (k Keepalived) Unicast() bool {
	vip, err := netip.ParseAddr(k.Address())
	return err == nil && len(k.Members) > 1 && k.allInFamily(vip.Is4())
}

// Peers returns the other members.
func (k Keepalived) Peers() []Member { return k.membersExcept(k.Self.Name) }

// Dirs returns the directories that must exist before Keepalived starts. Below /run these are all
// directories on the path of the track file, because /run is empty after a boot. Elsewhere it is
// only the directory of the track file. Shared directories are left out.
func (k Keepalived) Dirs() []string {
	dir := filepath.Dir(k.TrackFile)
	var dirs []string
	for strings.HasPrefix(dir, "/run/") {
		dirs = append(dirs, dir)
		dir = filepath.Dir(dir)
	}
	if dirs == nil {
		dirs = []string{dir}
	}
	slices.Reverse(dirs)
	return slices.DeleteFunc(dirs, func(dir string) bool { return k.IsShared != nil && k.IsShared(dir) })
}

const keepalivedText = `# {{.Path}} for the cluster "{{.Name}}", on {{.Self.Name}}.
# Each host has its own router_id, priority and addresses.
# Check the file with: keepalived -t -f {{.Path}}
#
# The directory of the track file must exist before Keepalived starts. Otherwise the virtual address
# (VIP) can appear on the wrong host.
{{- if .PackagedDir}}
# The package of pgvigil creates the directory with /usr/lib/tmpfiles.d/pgvigil.conf.
{{- else if .Dirs}}
# Write these lines into /etc/tmpfiles.d/pgvigil-keepalived.conf, and run systemd-tmpfiles --create:
#
{{- range .Dirs}}
#   d {{.}} 0755 {{$.User}} {{$.User}} -
{{- end}}
{{- end}}
{{- if .Suggest}}
#
# Add this block to the configuration of pgvigil:
#
#   router "keepalived" {
#     vip             = "{{.Address}}"
{{- if ne .TrackFile "/run/pgvigil/keepalived/vrrp"}}
#     track_file      = "{{.TrackFile}}"
{{- end}}
{{- if .Backend}}
#     follow          = "haproxy"
#     haproxy_backend = "{{.Backend}}"
#     # If clients use PgBouncer at the VIP: pgbouncer_address = "127.0.0.1:6432"
{{- end}}
#   }
{{- end}}

global_defs {
    router_id {{.Self.Name}}
    # Version 2 does not allow intervals shorter than a second.
    vrrp_version 3
    # Keepalived must send its adverts in time on a busy host, too.
    vrrp_priority -20
    vrrp_no_swap
}

# pgvigil's plugin writes into this file whether the VIP may be on this host. Keepalived sees each
# change at once.
track_file pgvigil {
    file {{.TrackFile}}
}
{{- if .Backend}}
# Keepalived also uses the number in the same file to compare the hosts. The host that has the VIP
# and can serve has 3 or 4, so the VIP stays there. 2 means that HAProxy reaches the primary. 1
# means that the host should get the VIP only if no other host is better.
track_file pgvigil_rank {
    file {{.TrackFile}}
}
{{- end}}

vrrp_instance pgvigil {
    # Write BACKUP on every host, and do not add nopreempt: the track file decides which host has
    # the VIP.
    state BACKUP
    interface {{.Interface}}
    # This number comes from the name of the cluster. No other VRRP router on this network may have
    # the same number.
    virtual_router_id {{.RouterID}}
{{- if .Backend}}
    # If several hosts have the same number in the track file, the host with the highest priority
    # gets the VIP. The priorities differ by less than the weight below, so the number in the track
    # file comes first.
    priority {{.Priority}}
    # Interval in seconds. Another host takes the VIP 0.3 to 0.5 s after its holder is lost. With a
    # shorter interval, a pause of 250 ms would move the VIP.
    advert_int 0.13
    # Keepalived repeats the announcement of the VIP, because other hosts can ignore an announcement
    # that comes within a second of an earlier one.
    garp_master_delay 1
    garp_master_refresh 1
{{- else}}
    # Each host has another priority. The priority has no effect, because the track file allows the
    # VIP on only one host.
    priority {{.Priority}}
    # Interval in seconds. The VIP moves to the new primary after three intervals.
    advert_int 0.1
    # Keepalived repeats the announcement of the VIP, because other hosts can ignore an announcement
    # that comes within a second of an earlier one.
    garp_master_delay 1
    garp_master_refresh 1
{{- end}}
{{- if .Unicast}}
    # The hosts send VRRP (IP protocol 112) directly to each other, because not every network has
    # multicast. When you add a member, add its address on every host.
    unicast_src_ip {{.Self.Host}}
    unicast_peer {
{{- range .Peers}}
        {{.Host}}
{{- end}}
    }
{{- else}}
    # The hosts send VRRP (IP protocol 112) by multicast. If your network has no multicast, add
    # unicast_src_ip and unicast_peer with the addresses of the hosts.
{{- end}}
    virtual_ipaddress {
        {{.VIP}}
    }
    track_file {
        # If the file has the number 0 or is missing, the VIP must not be on this host. Keepalived
        # then removes the VIP within about 10 ms.
        pgvigil weight 0 reverse
{{- if .Backend}}
        # Keepalived adds this weight to the priority, multiplied by the number in the file.
        pgvigil_rank weight 60
{{- end}}
    }
}
`
