// SPDX-License-Identifier: Apache-2.0

// Package listener accepts the connections of the REST interface, and keeps a flood of them from
// starving the loop of file descriptors or of the processor. ADR 0028 has the measurements.
package listener

import (
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"

	"golang.org/x/sys/unix"
)

// Guard returns the listener that server must serve instead of socket, and sets server.ConnState.
// It limits the open connections. With certificates, it accepts both HTTPS and HTTP, and each
// handshake waits for its turn.
func Guard(server *http.Server, socket net.Listener, files *Certificates, turns *Turns, log *slog.Logger) (net.Listener, error) {
	limited := newConnLimiter(socket, turns, log)
	server.ConnState = limited.trackState
	if files == nil {
		return limited, nil
	}
	config, err := reloadingConfig(*files, log)
	if err != nil {
		return nil, err
	}
	return newMixedListener(limited, config, server.ReadHeaderTimeout), nil
}

// Unix listens at a Unix socket that only its owner and root can use.
func Unix(path string) (net.Listener, error) {
	// A killed supervisor may have left its socket.
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	socket, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	return socket, nil
}

// PeerUID returns the user ID of the caller. It returns -1, which no user has, if the kernel does
// not tell.
func PeerUID(conn *net.UnixConn) int {
	uid := -1
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
				uid = int(cred.Uid)
			}
		})
	}
	return uid
}
