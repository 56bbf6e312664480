// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
	"golang.org/x/sys/unix"
)

// These are the limits of one connection. All commands are short. A reply that nobody reads is
// dropped after writeTimeout.
const (
	maxLine      = 256
	writeTimeout = time.Second
	acceptPause  = 20 * time.Millisecond
)

// server accepts connections and turns lines into commands.
type server struct {
	listener *net.UnixListener
	commands chan<- command
	open     sync.WaitGroup // commands that have not been answered yet
	over     chan struct{}  // closed when the launcher accepts no more commands
	exit     deadman.Exit   // set before over is closed
}

// listenSocket creates the socket. The run directory must be locked.
func listenSocket(runDir string, commands chan<- command) (*server, error) {
	path := filepath.Join(runDir, deadman.SocketFile)
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, fmt.Errorf("control socket: %w", err)
	}
	l.SetUnlinkOnClose(false) // removeFiles removes the socket together with the other files
	// Until here the umask determines the mode of the socket. The user of each connection is
	// checked in any case.
	if err := os.Chmod(path, 0o600); err != nil {
		l.Close()
		return nil, fmt.Errorf("control socket: %w", err)
	}
	return &server{listener: l, commands: commands, over: make(chan struct{})}, nil
}

func (s *server) run() {
	for {
		conn, err := s.listener.AcceptUnix()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // the process has no free file descriptors, or the client has gone
			<-time.After(acceptPause)
		default:
			go s.serveConn(conn)
		}
	}
}

func (s *server) serveConn(conn *net.UnixConn) {
	defer conn.Close()
	if err := checkPeer(conn); err != nil {
		_ = s.writeReply(conn, deadman.Reply{Error: err.Error()})
		return
	}
	lines := bufio.NewScanner(conn)
	lines.Buffer(make([]byte, maxLine), maxLine)
	for lines.Scan() {
		if !s.answerLine(conn, lines.Text()) {
			return
		}
	}
}

func (s *server) answerLine(conn *net.UnixConn, line string) bool {
	s.open.Add(1)
	defer s.open.Done()
	c, err := parseCommand(line, deadman.BootNow())
	if err != nil {
		return s.writeReply(conn, deadman.Reply{Error: err.Error()})
	}
	select {
	case s.commands <- c:
		return s.writeReply(conn, <-c.reply)
	case <-s.over:
		return s.writeReply(conn, s.afterEnd(c))
	}
}

// afterEnd returns the reply to a command that came after PostgreSQL had ended. For kill and wait
// that is a success.
func (s *server) afterEnd(c command) deadman.Reply {
	if c.verb == "kill" || c.verb == "wait" {
		return deadman.Reply{OK: true, Exit: &s.exit}
	}
	return deadman.Reply{Error: "postgres has ended", Exit: &s.exit}
}

func (s *server) writeReply(conn *net.UnixConn, r deadman.Reply) bool {
	b, err := json.Marshal(r)
	if err != nil {
		return false
	}
	if err := conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return false
	}
	_, err = conn.Write(append(b, '\n'))
	return err == nil
}

// close stops accepting commands. Commands that still arrive are answered with exit.
func (s *server) close(exit deadman.Exit, limit time.Duration) {
	s.exit = exit
	s.listener.Close()
	close(s.over)
	s.waitForReplies(limit)
}

// waitForReplies waits until all replies have been written, but not longer than limit.
func (s *server) waitForReplies(limit time.Duration) {
	done := make(chan struct{})
	go func() {
		s.open.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(limit):
	}
}

// checkPeer returns an error unless the other side is root or the user of this process.
func checkPeer(conn *net.UnixConn) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return fmt.Errorf("peer credentials: %w", err)
	}
	var cred *unix.Ucred
	var credErr error
	err = raw.Control(func(fd uintptr) {
		cred, credErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	})
	if err == nil {
		err = credErr
	}
	if err != nil {
		return fmt.Errorf("peer credentials: %w", err)
	}
	if cred.Uid != 0 && int(cred.Uid) != os.Geteuid() {
		return fmt.Errorf("user %d may not command this launcher", cred.Uid)
	}
	return nil
}
