// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// socket is a TCP socket of any process on this host, as sock_diag(7) describes it.
type socket struct {
	connection
	family byte
	// id is the kernel's struct inet_diag_sockid. It contains a cookie, so it never means a later
	// socket with the same ports.
	id [48]byte
}

// openStates are the states of TCP in which the other side may still wait for this side.
const openStates = 1<<unix.BPF_TCP_ESTABLISHED | 1<<unix.BPF_TCP_SYN_SENT | 1<<unix.BPF_TCP_SYN_RECV |
	1<<unix.BPF_TCP_FIN_WAIT1 | 1<<unix.BPF_TCP_CLOSE_WAIT | 1<<unix.BPF_TCP_LAST_ACK | 1<<unix.BPF_TCP_CLOSING

// lingeringStates are the states in which the kernel remembers a connection that this side has closed.
const lingeringStates = 1<<unix.BPF_TCP_FIN_WAIT2 | 1<<unix.BPF_TCP_TIME_WAIT

// listSockets returns the sockets in one of the states whose local address is the given address.
func listSockets(address netip.Addr, states uint32) ([]socket, error) {
	var found []socket
	collect := func(message []byte) {
		s := socket{family: message[0], id: [48]byte(message[4:])}
		local, client := netip.AddrFrom16([16]byte(s.id[4:])), netip.AddrFrom16([16]byte(s.id[20:]))
		if s.family == unix.AF_INET {
			local, client = netip.AddrFrom4([4]byte(s.id[4:])), netip.AddrFrom4([4]byte(s.id[20:]))
		}
		if local.Unmap() == address {
			s.connection = connection{client.As16(), binary.BigEndian.Uint16(s.id[2:]), binary.BigEndian.Uint16(s.id[:])}
			found = append(found, s)
		}
	}
	d, err := openDiag()
	if err != nil {
		return nil, err
	}
	defer d.close()
	if address.Is4() {
		err = d.ask(unix.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP, states, socket{family: unix.AF_INET}, collect)
	}
	if err == nil {
		// A socket of IPv6 can have a connection of IPv4, too.
		err = d.ask(unix.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP, states, socket{family: unix.AF_INET6}, collect)
	}
	if err != nil {
		return nil, fmt.Errorf("list of sockets: %w", err)
	}
	return found, nil
}

// destroySockets closes sockets. Their processes get the error ECONNABORTED.
func destroySockets(sockets []socket) error {
	d, err := openDiag()
	if err != nil {
		return err
	}
	defer d.close()
	for _, s := range sockets {
		err := d.ask(unix.SOCK_DESTROY, unix.NLM_F_ACK, 0, s, func([]byte) {})
		switch {
		case err == nil, errors.Is(err, unix.ENOENT), errors.Is(err, unix.ESTALE): // the socket is gone
		case errors.Is(err, unix.EOPNOTSUPP):
			return fmt.Errorf("kernel without CONFIG_INET_DIAG_DESTROY: %w", err)
		default:
			return fmt.Errorf("closing of a socket: %w", err)
		}
	}
	return nil
}

// checkDestroy returns an error if destroySockets cannot work. No socket has the port 0.
func checkDestroy() error { return destroySockets([]socket{{family: unix.AF_INET}}) }

// diag is a connection to the kernel's sock_diag.
type diag struct {
	fd     int
	buffer []byte
}

func openDiag() (*diag, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil, fmt.Errorf("socket for sock_diag: %w", err)
	}
	return &diag{fd, make([]byte, 32<<10)}, nil
}

func (d *diag) close() { _ = unix.Close(d.fd) }

// ask sends a struct inet_diag_req_v2, and calls each for every struct inet_diag_msg of the answer.
func (d *diag) ask(kind, flags uint16, states uint32, s socket, each func([]byte)) error {
	order := binary.NativeEndian
	request := make([]byte, unix.SizeofNlMsghdr, 72)
	request = append(request, s.family, unix.IPPROTO_TCP, 0, 0)
	request = append(order.AppendUint32(request, states), s.id[:]...)
	order.PutUint32(request, uint32(len(request)))
	order.PutUint16(request[4:], kind)
	order.PutUint16(request[6:], unix.NLM_F_REQUEST|flags)
	if _, err := unix.Write(d.fd, request); err != nil {
		return err
	}
	for {
		n, err := unix.Read(d.fd, d.buffer)
		if err != nil {
			return err
		}
		messages, err := syscall.ParseNetlinkMessage(d.buffer[:n])
		if err != nil {
			return err
		}
		for _, m := range messages {
			if m.Header.Type != unix.NLMSG_DONE && m.Header.Type != unix.NLMSG_ERROR {
				each(m.Data)
			} else if code := int32(order.Uint32(m.Data)); code < 0 {
				return unix.Errno(-code)
			} else {
				return nil
			}
		}
	}
}
