// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"context"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// maxStrangers limits the links that have not proven the secret yet. A new link replaces the
	// oldest, so that silent connections cannot keep a follower out.
	maxStrangers = 64
	// maxBacklog limits the messages that wait for a slow follower.
	maxBacklog = 1024
)

// joiner is the holder's side of a follower.
type joiner struct {
	// known and reset are what the follower has handed over.
	known, reset table
	outbox       chan message
	// ctx ends with the link. drop ends the link.
	ctx  context.Context
	drop context.CancelFunc
}

// tell queues a message. It reports whether the link still works. A follower that is too slow loses
// its link. It then connects again, and gets a whole list.
func (j *joiner) tell(m message) bool {
	select {
	case j.outbox <- m:
	default:
		j.drop()
	}
	return j.ctx.Err() == nil
}

// acceptFollowers passes the hosts that prove the secret to the holder, until the context ends.
func (h *Helper) acceptFollowers(ctx context.Context, listener net.Listener) {
	var links sync.WaitGroup
	defer links.Wait()
	var strangers []func() // each function drops a link, unless it has proven the secret
	for {
		conn, err := listener.Accept()
		if err != nil {
			select {
			case <-ctx.Done():
				return
			case <-time.After(longestPause):
				continue
			}
		}
		j := &joiner{}
		j.ctx, j.drop = context.WithCancel(ctx)
		context.AfterFunc(j.ctx, func() { _ = conn.Close() })
		var decided sync.Once
		if strangers = append(strangers, func() { decided.Do(j.drop) }); len(strangers) > maxStrangers {
			strangers[0]()
			strangers = slices.Delete(strangers, 0, 1)
		}
		links.Go(func() {
			defer j.drop()
			// The follower logs why its link fails. Here, anybody could fill the log.
			_ = h.serveFollower(conn, j, func() { decided.Do(func() {}) })
		})
	}
}

func (h *Helper) serveFollower(conn net.Conn, j *joiner, proven func()) error {
	secrets, err := h.Secrets()
	if err != nil {
		return err
	}
	l, err := openLink(conn, sideHolder, h.Address, secrets)
	if err != nil {
		return err
	}
	if err := l.send(message{kind: kindHello}); err != nil {
		return err
	}
	if _, j.reset, err = l.receive(kindReset); err != nil {
		return err
	}
	proven()
	if _, j.known, err = l.receive(kindList); err != nil {
		return err
	}
	if err := conn.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	go func() {
		_, _ = io.CopyN(io.Discard, conn, 1) // the follower sends nothing more
		j.drop()
	}()
	j.outbox = make(chan message, maxBacklog)
	for join := h.joined; ; {
		select {
		case join <- j:
			join = nil
		case m := <-j.outbox:
			if err := l.send(m); err != nil {
				return err
			}
		case <-j.ctx.Done():
			return nil
		}
	}
}
