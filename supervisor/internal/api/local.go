// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/user"
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/api/listener"
)

// SocketFile is the name of the Unix socket in run_dir.
const SocketFile = "api.sock"

// PeerContextKey is the key of the caller's user ID, an int, in the context of a request that came
// over the Unix socket.
var PeerContextKey = &struct{ name string }{"peer's user id"}

// ServeLocal also serves the REST interface at a Unix socket. Call it after Serve. Close ends it.
// At this socket the kernel tells the server which user is calling. Only root and the user of the
// supervisor may make changes there, and they need no password.
func (s *Server) ServeLocal(path string) error {
	socket, err := listener.Unix(path)
	if err != nil {
		return fmt.Errorf("api socket: %w", err)
	}
	go func() {
		if err := s.server.Serve(socket); !errors.Is(err, http.ErrServerClosed) {
			s.config.Log.Error("api socket is not served any more", "error", err)
		}
	}()
	return nil
}

// withPeerUID adds the caller's user ID to the context of a connection to the Unix socket.
func withPeerUID(ctx context.Context, conn net.Conn) context.Context {
	if local, ok := conn.(*net.UnixConn); ok {
		return context.WithValue(ctx, PeerContextKey, listener.PeerUID(local))
	}
	return ctx
}

// localUserID returns the user ID of a caller at the Unix socket.
func localUserID(r *http.Request) (uid int, ok bool) {
	uid, ok = r.Context().Value(PeerContextKey).(int)
	return uid, ok
}

// userName returns the name of a user of this host, or the user ID if the user has no name.
func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}
