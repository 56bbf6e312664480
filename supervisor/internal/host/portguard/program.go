// SPDX-License-Identifier: Apache-2.0

package portguard

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/cilium/ebpf/link"
	"golang.org/x/sys/unix"
)

// hook is a place in the kernel at which a program can refuse a system call.
type hook struct {
	at ebpf.AttachType
	// ports returns the ports that are refused here. datagrams returns the ports that are refused only
	// to sockets for datagrams.
	ports, datagrams func(Rules) []uint16
}

func noPorts(Rules) []uint16          { return nil }
func listenPorts(r Rules) []uint16    { return r.Listen }
func connectPorts(r Rules) []uint16   { return r.Connect }
func heartbeatPorts(r Rules) []uint16 { return r.Heartbeats }

var hooks = []hook{
	{ebpf.AttachCGroupInet4Bind, listenPorts, noPorts},
	{ebpf.AttachCGroupInet6Bind, listenPorts, noPorts},
	{ebpf.AttachCGroupInet4Connect, connectPorts, heartbeatPorts},
	{ebpf.AttachCGroupInet6Connect, connectPorts, heartbeatPorts},
	{ebpf.AttachCGroupUDP4Sendmsg, noPorts, heartbeatPorts},
	{ebpf.AttachCGroupUDP6Sendmsg, noPorts, heartbeatPorts},
}

// These are the offsets of user_port and type in struct bpf_sock_addr.
const portOffset, typeOffset = 24, 32

// instructions returns the program for a hook. The program refuses a call with EPERM if the port is
// one of the hook's ports, the process belongs to an ordinary account, and the process uses the
// network of the host. Containers with a network of their own are free to use the same ports. If
// the network is 0, the kernel cannot tell networks apart. The program then treats every network as
// the network of the host.
//
// Linux 4.18 has all other instructions and functions. Comparisons of 32 bits came later.
func (r Rules) instructions(h hook, network uint64) asm.Instructions {
	out := asm.Instructions{
		asm.Mov.Reg(asm.R6, asm.R1),
		asm.LoadMem(asm.R7, asm.R6, portOffset, asm.Word),
		asm.HostTo(asm.BE, asm.R7, asm.Half),
	}
	for _, port := range h.ports(r) {
		out = append(out, asm.JEq.Imm(asm.R7, int32(port), "protected"))
	}
	out = append(out,
		asm.LoadMem(asm.R8, asm.R6, typeOffset, asm.Word),
		asm.JNE.Imm(asm.R8, unix.SOCK_DGRAM, "allow"),
	)
	for _, port := range h.datagrams(r) {
		out = append(out, asm.JEq.Imm(asm.R7, int32(port), "protected"))
	}
	out = append(out,
		asm.Ja.Label("allow"),

		asm.FnGetCurrentUidGid.Call().WithSymbol("protected"),
		asm.Mov.Reg32(asm.R0, asm.R0), // only the lower 32 bits are the user id
		asm.JLT.Imm(asm.R0, int32(r.FirstOrdinary), "allow"),
		asm.JEq.Imm(asm.R0, int32(r.Service), "allow"),
	)
	if network != 0 {
		out = append(out,
			asm.Mov.Reg(asm.R1, asm.R6),
			asm.FnGetNetnsCookie.Call(),
			asm.LoadImm(asm.R1, int64(network), asm.DWord),
			asm.JNE.Reg(asm.R0, asm.R1, "allow"),
		)
	}
	return append(out,
		asm.Mov.Imm(asm.R0, 0),
		asm.Return(),

		asm.Mov.Imm(asm.R0, 1).WithSymbol("allow"),
		asm.Return(),
	)
}

// attach makes the kernel run the programs for all processes of this host. They stay until the next
// boot, or until Release removes them.
func (r Rules) attach(group *os.File) error {
	network := networkOfHost()
	for _, h := range hooks {
		if len(h.ports(r))+len(h.datagrams(r)) == 0 {
			continue
		}
		program, err := ebpf.NewProgram(&ebpf.ProgramSpec{
			Name: r.name(), Type: ebpf.CGroupSockAddr, AttachType: h.at, License: "Apache-2.0",
			Instructions: r.instructions(h, network),
		})
		if err != nil {
			return fmt.Errorf("the kernel does not accept a BPF program: %w", err)
		}
		err = link.RawAttachProgram(link.RawAttachProgramOptions{
			Target: int(group.Fd()), Program: program, Attach: h.at, Flags: unix.BPF_F_ALLOW_MULTI,
		})
		program.Close()
		if err != nil {
			return fmt.Errorf("the kernel does not use a BPF program: %w", err)
		}
	}
	return nil
}

// attached returns the programs of this package that the kernel runs at a hook.
func (h hook) attached(group *os.File) (ours []*ebpf.Program, err error) {
	all, err := link.QueryPrograms(link.QueryOptions{Target: int(group.Fd()), Attach: h.at})
	if err != nil {
		return nil, fmt.Errorf("root cannot use BPF programs here, as in many containers: %w", err)
	}
	for _, found := range all.Programs {
		program, err := ebpf.NewProgramFromID(found.ID)
		if errors.Is(err, os.ErrNotExist) {
			continue // removed in the meantime
		}
		if err != nil {
			return ours, err
		}
		if info, err := program.Info(); err == nil && strings.HasPrefix(info.Name, namePrefix) {
			ours = append(ours, program)
			continue
		}
		program.Close()
	}
	return ours, nil
}

// networkOfHost returns the kernel's number of the network that this process uses. Before Linux
// 5.14, the kernel does not tell this number, and networkOfHost returns 0.
func networkOfHost() uint64 {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0
	}
	defer unix.Close(fd)
	number, err := unix.GetsockoptUint64(fd, unix.SOL_SOCKET, unix.SO_NETNS_COOKIE)
	if err != nil {
		return 0
	}
	return number
}

// openRootGroup opens the control group that contains all processes of this host.
func openRootGroup() (*os.File, error) {
	for _, dir := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(filepath.Join(dir, "cgroup.procs")); err == nil {
			return os.Open(dir)
		}
	}
	return mountRootGroup()
}

// mountRootGroup opens the same control group on hosts that use only the control groups of version
// 1, as RHEL 8 does. Every kernel has the group, but it must be mounted to be opened.
func mountRootGroup() (group *os.File, err error) {
	dir, err := os.MkdirTemp("", "pgvigil-cgroup-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(dir)
	if err := unix.Mount("cgroup2", dir, "cgroup2", 0, ""); err != nil {
		return nil, fmt.Errorf("no cgroup2 file system can be mounted: %w", err)
	}
	defer func() { err = errors.Join(err, unix.Unmount(dir, unix.MNT_DETACH)) }()
	return os.Open(dir)
}
