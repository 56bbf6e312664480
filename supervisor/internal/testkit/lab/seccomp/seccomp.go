// SPDX-License-Identifier: Apache-2.0

// Package seccomp makes system calls fail, as SystemCallFilter of a systemd unit does.
package seccomp

import (
	"errors"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Refuse makes system calls fail with EPERM on this thread and in the processes that it starts.
// Nothing undoes this, so the calling goroutine must stay locked to its thread until it ends.
func Refuse(numbers ...uint32) error {
	for _, number := range numbers {
		if err := refuseCall(number); err != nil {
			return err
		}
	}
	return nil
}

func refuseCall(number uint32) error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: number, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); errno != 0 {
		return errno
	}
	// No process and no descriptor has this number.
	if _, _, errno := unix.Syscall(uintptr(number), 1<<30, 0, 0); errno != unix.EPERM {
		return errors.New("the filter has no effect")
	}
	return nil
}
