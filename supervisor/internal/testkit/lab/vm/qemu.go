// SPDX-License-Identifier: Apache-2.0

package vm

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
)

// qemuArguments returns the arguments of QEMU. The machine is emulated in software. This works
// everywhere, even inside another virtual machine.
func qemuArguments(c Config, k kernel) []string {
	args := []string{
		"-nodefaults", "-no-user-config", "-display", "none", "-no-reboot",
		"-machine", "pc", "-accel", "tcg,thread=multi", "-cpu", "max", "-smp", "2", "-m", strconv.Itoa(c.Memory),
		"-kernel", k.image, "-initrd", c.initramfsPath(), "-append", commandLine + c.systemdArguments(),
		"-chardev", "stdio,id=console,signal=off", "-serial", "chardev:console",
		"-device", "virtio-serial-pci",
		"-chardev", "socket,id=orders,server=on,wait=off,path=" + filepath.Join(c.Dir, "orders"),
		"-device", "virtserialport,chardev=orders,name=" + PortName,
		"-virtfs", "local,security_model=none,multidevs=remap,readonly=on,mount_tag=" + RootTag +
			",path=" + cmp.Or(c.System, "/"),
		"-virtfs", "local,security_model=passthrough,mount_tag=" + ShareTag + ",path=" + c.Share,
	}
	if c.System == "" {
		args = append(args, "-netdev", "tap,id=net,script=no,downscript=no,ifname="+c.Tap,
			"-device", "virtio-net-pci,romfile=,netdev=net,mac="+macAddress(c.Address))
	}
	if c.System != "" && c.Watchdog {
		args = append(
			args,
			"-device",
			"i6300esb",
			"-action",
			"watchdog=reset",
			"-qmp",
			"unix:"+c.monitorSocket()+",server=on,wait=off",
		)
	}
	return args
}

// commandLine contains the arguments of the kernel. QEMU emulates the chosen clock source exactly.
// The processor's own clock is calibrated at boot, and on a busy machine the result can be wrong.
// But pgvigil relies on clocks that run at about the same rate.
const commandLine = "console=ttyS0 loglevel=4 panic=-1 rdinit=/init tsc=unstable clocksource=hpet mitigations=off audit=0 random.trust_cpu=on"

// systemdArguments returns kernel arguments for a guest with systemd. They switch off logins, and
// console output that the journal has as well. They also switch off work that takes long on an
// emulated machine and that no test needs, such as asking for all devices.
func (c Config) systemdArguments() string {
	if c.System == "" {
		return ""
	}
	return " systemd.hostname=" + c.Name + " systemd.getty_auto=no systemd.show_status=no systemd.log_target=journal" +
		" systemd.condition_needs_update=no systemd.mask=systemd-udev-trigger.service"
}

// macAddress returns a network card's address that is made from an IP address. So no two guests
// have the same one.
func macAddress(address string) string {
	text := "52:54"
	for part := range strings.SplitSeq(address, ".") {
		number, _ := strconv.Atoi(part)
		text += fmt.Sprintf(":%02x", number)
	}
	return text
}
