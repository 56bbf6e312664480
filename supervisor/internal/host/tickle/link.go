// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
)

// A link is a TCP connection from a follower to the holder. Each side first sends the greeting and
// a random nonce. Then it sends messages:
//
//	kind (1 byte), number of entries (4 bytes), MAC, entries, MAC
//	entry: address of the client (16 bytes), its port, the holder's port, serial number (4 bytes)
//
// Numbers are big-endian. A MAC is HMAC-SHA256 over the virtual address, both nonces, the side of
// the sender, the number of earlier MACs, and the bytes since the last MAC. So nobody can replay,
// reflect or reorder messages, and nobody without the secret can make the receiver allocate memory.
const (
	greeting  = "PGVT1"
	nonceSize = 16
	entrySize = 24
)

// kind is the kind of a message. The holder sends kindHello. The follower sends kindReset and
// kindList. From then on, only the holder sends: kindList and kindOpened.
type kind byte

const (
	kindHello kind = iota + 1
	// kindList contains all connections that the sender knows.
	kindList
	// kindOpened contains new connections.
	kindOpened
	// kindReset contains connections of other holders that the sender has reset.
	kindReset
)

// side says who has signed a message.
type side byte

const (
	sideHolder side = iota
	sideFollower
)

// linkTimeout limits the start of a link, and the sending of a message.
const linkTimeout = 5 * time.Second

// linkKeepAlive lets the kernel find a broken link that got no tickle.
var linkKeepAlive = net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: time.Second, Count: 3}

var (
	errForged    = errors.New("message that was made without the secret of this host")
	errMalformed = errors.New("message that this version does not understand")
)

type link struct {
	conn    net.Conn
	side    side
	secrets [][]byte
	// session contains the virtual address and both nonces.
	session        []byte
	sent, received uint64
}

// openLink exchanges the nonces. The other side has not proven anything yet.
func openLink(conn net.Conn, own side, address netip.Addr, secrets [][]byte) (*link, error) {
	if err := conn.SetDeadline(time.Now().Add(linkTimeout)); err != nil {
		return nil, err
	}
	var nonces [2][len(greeting) + nonceSize]byte
	_, _ = rand.Read(nonces[own][copy(nonces[own][:], greeting):]) // never fails
	if _, err := conn.Write(nonces[own][:]); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(conn, nonces[1-own][:]); err != nil {
		return nil, err
	}
	if string(nonces[1-own][:len(greeting)]) != greeting {
		return nil, errMalformed
	}
	session := slices.Concat(nonces[sideHolder][:], nonces[sideFollower][:], address.AsSlice())
	return &link{conn: conn, side: own, secrets: secrets, session: session}, nil
}

func (l *link) computeMAC(secret []byte, signer side, number uint64, text []byte) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write(l.session)
	mac.Write(binary.BigEndian.AppendUint64([]byte{byte(signer)}, number))
	mac.Write(text)
	return mac.Sum(nil)
}

// message is an encoded table. Several links can send the same message.
type message struct {
	kind    kind
	entries []byte
}

func newMessage(k kind, t table) message {
	entries := make([]byte, 0, len(t)*entrySize)
	for c, serial := range t {
		entries = append(entries, c.client[:]...)
		entries = binary.BigEndian.AppendUint16(entries, c.clientPort)
		entries = binary.BigEndian.AppendUint16(entries, c.port)
		entries = binary.BigEndian.AppendUint32(entries, serial)
	}
	return message{k, entries}
}

func (l *link) send(m message) error {
	head := binary.BigEndian.AppendUint32([]byte{byte(m.kind)}, uint32(len(m.entries)/entrySize))
	var parts net.Buffers
	for _, part := range [][]byte{head, m.entries} {
		if len(part) > 0 {
			parts = append(parts, part)
		}
		parts = append(parts, l.computeMAC(l.secrets[0], l.side, l.sent, part))
		l.sent++
	}
	if err := l.conn.SetWriteDeadline(time.Now().Add(linkTimeout)); err != nil {
		return err
	}
	_, err := parts.WriteTo(l.conn)
	return err
}

// receive returns the next message, which must have one of the expected kinds.
func (l *link) receive(expected ...kind) (kind, table, error) {
	head, err := l.readSigned(5)
	if err != nil {
		return 0, nil, err
	}
	k, count := kind(head[0]), binary.BigEndian.Uint32(head[1:])
	if !slices.Contains(expected, k) || count > maxConnections {
		return 0, nil, fmt.Errorf("%w: kind %d with %d entries", errMalformed, k, count)
	}
	entries, err := l.readSigned(int(count) * entrySize)
	if err != nil {
		return 0, nil, err
	}
	t := make(table, count)
	for e := range slices.Chunk(entries, entrySize) {
		c := connection{[16]byte(e), binary.BigEndian.Uint16(e[16:]), binary.BigEndian.Uint16(e[18:])}
		t[c] = binary.BigEndian.Uint32(e[20:])
	}
	return k, t, nil
}

func (l *link) readSigned(size int) ([]byte, error) {
	data := make([]byte, size+sha256.Size)
	if _, err := io.ReadFull(l.conn, data); err != nil {
		return nil, err
	}
	proves := func(secret []byte) bool {
		return hmac.Equal(data[size:], l.computeMAC(secret, 1-l.side, l.received, data[:size]))
	}
	if !secretfile.AnyProves(l.secrets, proves) {
		return nil, errForged
	}
	l.received++
	return data[:size], nil
}
