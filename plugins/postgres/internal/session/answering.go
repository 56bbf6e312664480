// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
)

// queueTimeout is how long a client waits for room in the queue of a unix socket.
const queueTimeout = 300 * time.Millisecond

// dialSocket connects to a unix socket. If too many clients wait there, it tries again for a
// moment. Every account of the host can fill this queue. There is room for a new client whenever
// PostgreSQL has accepted another one.
func dialSocket(ctx context.Context, path string) (net.Conn, error) {
	for end := time.Now().Add(queueTimeout); ; {
		conn, err := (&net.Dialer{}).DialContext(ctx, "unix", path)
		if !errors.Is(err, syscall.EAGAIN) || time.Now().After(end) || !sleep.WithContext(ctx, time.Millisecond) {
			return conn, err
		}
	}
}

// encryptionRequest is the message GSSENCRequest: its length and its code. Every server answers it
// with one byte before it looks at anything else. If the client then leaves, the server writes
// nothing into its log.
var encryptionRequest = []byte{0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x30}

// IsAnswering reports whether a server answers at the protocol level: its postmaster accepts a
// connection and starts a process, and that process answers. For this, the server needs no login,
// no catalog and no free connection slot, and it may still be in recovery. The server is asked over
// TCP if somebody has removed the file of the unix socket, or if too many clients wait there for a
// long time. PostgreSQL has another queue for TCP.
func IsAnswering(ctx context.Context, a Address) bool { return len(askForEncryption(ctx, a)) > 0 }

// ForkFailure returns the message of a postmaster that cannot start a process for a new connection.
// It is empty otherwise. The message has the format of protocol 2, which pgconn does not understand.
func ForkFailure(ctx context.Context, a Address) string {
	if message, failed := strings.CutPrefix(askForEncryption(ctx, a), "E"); failed {
		return strings.TrimRight(message, "\n\x00")
	}
	return ""
}

// askForEncryption returns the answer of a server to encryptionRequest. It is empty if none came.
func askForEncryption(ctx context.Context, a Address) string {
	port := strconv.Itoa(int(a.Port))
	conn, err := dialSocket(ctx, filepath.Join(a.SocketDir, ".s.PGSQL."+port))
	unusable := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EAGAIN)
	if unusable && a.Host != "" {
		conn, err = (&net.Dialer{}).DialContext(ctx, "tcp", net.JoinHostPort(strings.Trim(a.Host, "*"), port))
	}
	if err != nil {
		return ""
	}
	defer conn.Close()
	if limit, ok := ctx.Deadline(); ok && conn.SetDeadline(limit) != nil {
		return ""
	}
	// If PostgreSQL cannot start a process, it says so and closes the connection at once. Then the
	// request cannot be written, but the answer can be read.
	_, _ = conn.Write(encryptionRequest)
	var answer [256]byte
	n, _ := conn.Read(answer[:])
	return string(answer[:n])
}
