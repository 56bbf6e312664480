// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// addressWatch learns from the kernel when an address of this host changes.
type addressWatch struct {
	address netip.Addr
	events  *os.File
}

func watchAddress(address netip.Addr) (*addressWatch, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("socket for changes of addresses: %w", err)
	}
	groups := uint32(unix.RTMGRP_IPV4_IFADDR)
	if address.Is6() {
		groups = unix.RTMGRP_IPV6_IFADDR
	}
	if err := unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: groups}); err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("subscription to changes of addresses: %w", err)
	}
	return &addressWatch{address, os.NewFile(uintptr(fd), "netlink")}, nil
}

// waitUntil returns when this host has the address, or when it does not have it.
func (w *addressWatch) waitUntil(held bool) error {
	for {
		if has, err := hasAddress(w.address); err != nil || has == held {
			return err
		}
		// The content of an event does not matter, so lost events (ENOBUFS) do no harm.
		if _, err := w.events.Read(make([]byte, 1)); err != nil && !errors.Is(err, unix.ENOBUFS) {
			return fmt.Errorf("changes of addresses: %w", err)
		}
	}
}

func (w *addressWatch) close() { _ = w.events.Close() }

// hasAddress reports whether this host has the address and may use it.
func hasAddress(address netip.Addr) (bool, error) {
	dump, err := syscall.NetlinkRIB(unix.RTM_GETADDR, familyOf(address))
	if err != nil {
		return false, fmt.Errorf("addresses of this host: %w", err)
	}
	messages, err := syscall.ParseNetlinkMessage(dump)
	if err != nil {
		return false, fmt.Errorf("addresses of this host: %w", err)
	}
	for _, m := range messages {
		const flags = 2 // the offset in struct ifaddrmsg
		if m.Header.Type != unix.RTM_NEWADDR || m.Data[flags]&unix.IFA_F_TENTATIVE != 0 {
			continue
		}
		attributes, err := syscall.ParseNetlinkRouteAttr(&m)
		if err != nil {
			return false, fmt.Errorf("addresses of this host: %w", err)
		}
		// If there is an IFA_LOCAL, IFA_ADDRESS can be the other end of a point-to-point link.
		var local []byte
		for _, a := range attributes {
			if a.Attr.Type == unix.IFA_LOCAL || a.Attr.Type == unix.IFA_ADDRESS && local == nil {
				local = a.Value
			}
		}
		if bytes.Equal(local, address.AsSlice()) {
			return true, nil
		}
	}
	return false, nil
}

func familyOf(address netip.Addr) int {
	if address.Is4() {
		return unix.AF_INET
	}
	return unix.AF_INET6
}
