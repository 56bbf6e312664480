// SPDX-License-Identifier: Apache-2.0

package peers

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

const (
	// probeEvery is the interval between two probes. probeTimeout is how long one probe may take.
	probeEvery   = 150 * time.Millisecond
	probeTimeout = 300 * time.Millisecond
	// silentHostProbeEvery is the interval between two connections to a host that does not answer.
	// TCP would repeat a lost SYN only after a second, so a short blackout would look like a long one.
	silentHostProbeEvery = 50 * time.Millisecond
)

// prober asks the PostgreSQL of another member for a sign of life.
type prober struct {
	peer   core.Peer
	state  core.Probe
	cancel context.CancelFunc // nil while nobody is asked
	// grace fires when there has been no answer for a long time.
	grace *time.Timer
}

// SetProbeTarget repeatedly asks the PostgreSQL of a member for a sign of life, until the next
// call; nil asks nobody. It also tries whether the host accepts connections to the member's
// supervisor.
func (p *Peers) SetProbeTarget(peer *core.Peer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := &p.prober
	asking := r.cancel != nil
	if asking && peer != nil && *peer == r.peer || !asking && peer == nil {
		return
	}
	if asking {
		r.cancel()
		r.grace.Stop()
	}
	*r = prober{}
	if peer == nil {
		return
	}
	var ctx context.Context
	ctx, r.cancel = context.WithCancel(context.Background())
	r.peer, r.state = *peer, core.Probe{Name: peer.Name, Since: p.Clock()}
	r.grace = time.AfterFunc(time.Duration(p.ProbeGrace), p.wakeLoop)
	target := net.JoinHostPort(peer.Host, strconv.Itoa(int(peer.Port)))
	p.running.Go(func() { repeatProbe(ctx, probeEvery, func() { p.probePostgres(ctx, target) }) })
	p.running.Go(func() {
		repeatProbe(ctx, silentHostProbeEvery, func() {
			if p.Clock().Sub(p.ProbeState().HostAnsweredAt) > cluster.Span(probeEvery-silentHostProbeEvery) {
				p.running.Go(func() { p.probeSupervisor(ctx, peer.Name) })
			}
		})
	})
}

// ProbeState returns what is known about the member that SetProbeTarget named.
func (p *Peers) ProbeState() core.Probe {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.prober.state
}

// repeatProbe calls do once in every interval until ctx ends.
func repeatProbe(ctx context.Context, interval time.Duration, do func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		do()
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// probePostgres asks a PostgreSQL once.
func (p *Peers) probePostgres(ctx context.Context, target string) {
	if err := AskPostgres(ctx, target); err == nil {
		p.recordAnswer(ctx)
	}
}

// probeSupervisor connects to a member's supervisor once, and records whether the host accepts or
// refuses the connection. The kernel does both, even if no process there gets to run.
func (p *Peers) probeSupervisor(ctx context.Context, name string) {
	p.mu.Lock()
	c, _ := p.book.findContact(name)
	p.mu.Unlock()
	if !c.apiAddress.IsValid() {
		return
	}
	dialer := net.Dialer{Timeout: probeTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", c.apiAddress.String())
	if err == nil {
		conn.Close()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	state, refused := &p.prober.state, errors.Is(err, syscall.ECONNREFUSED)
	if err == nil || refused {
		state.HostAnsweredAt = p.Clock()
	}
	switch {
	case !refused:
		state.RefusedSince = 0
	case state.RefusedSince == 0:
		state.RefusedSince = p.Clock()
		p.wakeLoop()
	}
}

// recordAnswer records an answer to the probe that ctx belongs to.
func (p *Peers) recordAnswer(ctx context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	r := &p.prober
	first := r.state.AnsweredAt == 0
	r.state.AnsweredAt = p.Clock()
	if over := !r.grace.Reset(time.Duration(p.ProbeGrace)); first || over {
		p.wakeLoop()
	}
}

// encryptionQuestion is GSSENCRequest: its length and its code. PostgreSQL answers with one byte,
// and logs nothing if the client then leaves. After an SSLRequest it would log that the handshake
// is missing.
var encryptionQuestion = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, 8), 80877104)

// AskPostgres returns nil if a postmaster answers. PostgreSQL has to start a process for the
// answer, so this also proves that it can.
func AskPostgres(ctx context.Context, target string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", target)
	if err != nil {
		return fmt.Errorf("postgresql of %s: %w", target, err)
	}
	answer := make([]byte, 1)
	defer func() { closeWithReset(conn, answer[0]) }()
	deadline, _ := ctx.Deadline()
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	if err := conn.SetDeadline(deadline); err != nil {
		return fmt.Errorf("postgresql of %s: %w", target, err)
	}
	_, err = conn.Write(encryptionQuestion)
	if err == nil {
		_, err = conn.Read(answer)
	}
	switch {
	case err != nil:
		return fmt.Errorf("postgresql of %s: %w", target, err)
	case answer[0] != 'G' && answer[0] != 'N' && answer[0] != 'E':
		return fmt.Errorf("postgresql of %s: %w", target, errNoServer)
	}
	return nil
}

var errNoServer = errors.New("answer not from PostgreSQL")

// closeWithReset ends a connection with a reset, so that neither host keeps the closed connection
// for a minute. A server that did not answer with the byte G would log the reset, so closeWithReset
// first ends the stream for this server.
func closeWithReset(conn net.Conn, answer byte) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
		if answer != 'G' {
			_ = tcp.CloseWrite()
		}
	}
	conn.Close()
}
