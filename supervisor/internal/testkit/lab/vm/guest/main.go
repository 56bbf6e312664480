// SPDX-License-Identifier: Apache-2.0

//go:build linux

// Command guest is the first process of a virtual machine of the lab. It sets the machine up as a
// host and then receives commands over a serial port. If the program ends, the machine is switched
// off. On a host with systemd, the program lets systemd become the first process. Systemd then
// starts the program again, so that it can receive the commands.
package main

import (
	"encoding/json"
	"fmt"
	"net/rpc"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/vm"
)

func main() {
	err := run()
	fmt.Fprintln(os.Stderr, "guest:", err)
	_ = unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF)
}

// run returns only if something went wrong.
func run() error {
	guest := &Guest{children: newChildren()}
	if os.Getpid() == 1 {
		plan, err := readPlan("/")
		if err != nil {
			return err
		}
		if err := makeHost(plan); err != nil {
			return err
		}
	}
	port, err := openPort()
	if err != nil {
		return err
	}
	if err := rpc.RegisterName("Guest", guest); err != nil {
		return err
	}
	rpc.ServeConn(port)
	return fmt.Errorf("nobody gives orders any more")
}

func readPlan(dir string) (vm.Plan, error) {
	var plan vm.Plan
	text, err := os.ReadFile(filepath.Join(dir, vm.PlanFile))
	if err != nil {
		return plan, err
	}
	return plan, json.Unmarshal(text, &plan)
}

// openPort finds the serial port by its name and opens it.
func openPort() (*os.File, error) {
	names, err := filepath.Glob("/sys/class/virtio-ports/*/name")
	if err != nil {
		return nil, err
	}
	for _, path := range names {
		name, err := os.ReadFile(path)
		if err == nil && strings.TrimSpace(string(name)) == vm.PortName {
			return os.OpenFile(filepath.Join("/dev", filepath.Base(filepath.Dir(path))), os.O_RDWR, 0)
		}
	}
	return nil, fmt.Errorf("no serial port %s among %q", vm.PortName, names)
}
