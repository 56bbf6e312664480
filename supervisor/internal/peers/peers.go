// SPDX-License-Identifier: Apache-2.0

// Package peers exchanges datagrams between the supervisors: heartbeats that say who leads, and
// promises that answer heartbeats. It also checks whether the PostgreSQL and the supervisor of
// another member respond. All this is evidence and not proof. The core never lets safety depend on
// it.
//
// An attacker may record, delay or forge datagrams. With a secret, every datagram has a MAC, so
// that only recorded datagrams are accepted. A heartbeat counts only if it comes from the sender's
// present process and is not too old. A new process, or a process whose heartbeats come late, must
// first answer a challenge: a new random number that it must send back. So recorded heartbeats
// cannot make a dead process look alive. An attacker who delays datagrams can make a dead leader
// look alive for two seconds at most. A promise names the process that requested it. It also
// contains the time of the requesting heartbeat, on the clock of that process. So a promise that is
// repeated or delayed still ends at the same time.
//
// Without a secret, a datagram must come from the host of the member that it names. The challenges
// then protect against attackers who cannot read the traffic between the members. If an attacker
// may be able to read the traffic, set a secret.
package peers

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// Config is what Peers is made of. All fields are required except Secrets.
type Config struct {
	Cluster, Namespace string
	// Name is the name of this member.
	Name string
	// Listen is the UDP address to receive at and to send from.
	Listen string
	// Secrets are known to all members; nil for none. The first one authenticates messages of this
	// member. All of them are accepted.
	Secrets [][]byte
	// Interval is the time between two heartbeats.
	Interval cluster.Span
	// ProbeGrace is how long PostgreSQL may take to answer before the loop is woken.
	ProbeGrace cluster.Span
	// Clock is CLOCK_BOOTTIME.
	Clock func() cluster.Instant
	Log   *slog.Logger
}

// Peers exchanges messages with the other supervisors. Between Open and Close any goroutine may
// call its methods. They do not block.
type Peers struct {
	Config
	cluster string
	// session identifies this process.
	session uint64
	changed chan struct{}
	socket  socket

	// sendNow makes the sending goroutine send a heartbeat immediately. outgoing contains datagrams
	// for this goroutine. lookUpNow starts a lookup of addresses.
	sendNow   chan struct{}
	outgoing  chan datagram
	lookUpNow chan struct{}

	mu           sync.Mutex
	book         addressBook
	ownHeartbeat ownHeartbeat
	senders      []*sender // sorted by name
	watch        silenceWatch
	prober       prober
	counts       Counts
	lastLoggedAt cluster.Instant
	// unreachedSince contains the members whose REST interfaces do not accept connections.
	unreachedSince map[string]cluster.Instant

	cancel  context.CancelFunc
	running sync.WaitGroup
}

// socket is a *net.UDPConn.
type socket interface {
	ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error)
	WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error)
	Close() error
}

// datagram is a datagram to send.
type datagram struct {
	data []byte
	to   netip.AddrPort
}

// New returns a Peers that has not started.
func New(c Config) *Peers {
	p := &Peers{
		Config: c, cluster: c.Namespace + "/" + c.Cluster, session: randomNumber(), changed: make(chan struct{}, 1),
		sendNow: make(chan struct{}, 1), outgoing: make(chan datagram, 16), lookUpNow: make(chan struct{}, 1),
		unreachedSince: map[string]cluster.Instant{},
	}
	return p
}

// Open starts to receive and to send. If another process uses the address, both begin when the
// address is free.
func (p *Peers) Open() error {
	at, err := net.ResolveUDPAddr("udp", p.Listen)
	if err != nil {
		return fmt.Errorf("heartbeats: %w", err)
	}
	conn, err := p.openSocket(at)
	if err != nil {
		return fmt.Errorf("heartbeats: %w", err)
	}
	bell, err := newKernelAlarm(p.running.Go, p.handleSilence)
	if err != nil {
		conn.Close()
		return fmt.Errorf("heartbeats: %w", err)
	}
	p.startGoroutines(conn, bell)
	return nil
}

func (p *Peers) startGoroutines(s socket, bell alarm) {
	var ctx context.Context
	ctx, p.cancel = context.WithCancel(context.Background())
	p.socket, p.watch.alarm = s, bell
	p.running.Go(func() { p.receiveDatagrams(ctx) })
	p.running.Go(func() { p.sendHeartbeats(ctx) })
	p.running.Go(func() { p.refreshAddresses(ctx) })
	p.running.Go(func() { p.checkRESTInterfaces(ctx) })
}

// Close stops what Open started, and the probes of PostgreSQL.
func (p *Peers) Close() {
	p.SetProbeTarget(nil)
	p.cancel()
	p.watch.alarm.close()
	p.socket.Close()
	p.running.Wait()
}

// Changed receives a value when something may lead to another decision.
func (p *Peers) Changed() <-chan struct{} { return p.changed }

// wakeLoop makes the loop run a tick. It never blocks.
func (p *Peers) wakeLoop() { sendSignal(p.changed) }

func sendSignal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// LastHeard returns the last message of each other supervisor, sorted by name.
func (p *Peers) LastHeard() []core.Heard {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := make([]core.Heard, 0, len(p.senders))
	for _, s := range p.senders {
		if s.at != 0 || s.answered != 0 || s.promise.For != 0 {
			out = append(
				out,
				core.Heard{Name: s.name, At: s.at, Heartbeat: s.beat, Answered: s.answered, Promise: s.promise},
			)
		}
	}
	return out
}

// senderNamed returns the sender with a name, and creates it if it is new. The caller holds mu.
func (p *Peers) senderNamed(name string) *sender {
	i, found := slices.BinarySearchFunc(
		p.senders,
		name,
		func(s *sender, n string) int { return strings.Compare(s.name, n) },
	)
	if !found {
		p.senders = slices.Insert(p.senders, i, &sender{name: name})
	}
	return p.senders[i]
}

// randomNumber returns a random number that is not 0.
func randomNumber() uint64 {
	var b [8]byte
	rand.Read(b[:]) // rand.Read never fails
	return binary.LittleEndian.Uint64(b[:]) | 1
}
