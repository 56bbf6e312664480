// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"testing"
)

// tape is a connection that reads from one buffer and writes to another.
type tape struct {
	net.Conn
	in  io.Reader
	out bytes.Buffer
}

func (t *tape) Read(p []byte) (int, error)  { return t.in.Read(p) }
func (t *tape) Write(p []byte) (int, error) { return t.out.Write(p) }

// Ensure that a link accepts only what the other side of this link has signed with a known secret.
func TestLinkAuthentication(t *testing.T) {
	pipe, _ := net.Pipe()
	old, fresh := []byte("the old secret of the cluster"), []byte("the new secret of the cluster")
	list := table{{netip.MustParseAddr("10.83.0.4").As16(), 40000, 5000}: 7}
	record := func(signer side, session string, m message, secret []byte) []byte {
		conn := &tape{Conn: pipe}
		l := &link{conn: conn, side: signer, secrets: [][]byte{secret}, session: []byte(session)}
		if err := l.send(m); err != nil {
			t.Fatal(err)
		}
		return conn.out.Bytes()
	}
	follower := func(data []byte) *link {
		conn := &tape{Conn: pipe, in: bytes.NewReader(data)}
		return &link{conn: conn, side: sideFollower, secrets: [][]byte{fresh, old}, session: []byte("now")}
	}
	m := newMessage(kindList, list)
	good := record(sideHolder, "now", m, old)

	twice := follower(slices.Concat(good, good))
	if _, got, err := twice.receive(kindList); err != nil || !maps.Equal(got, list) {
		t.Fatalf("got %v, %v; want %v", got, err, list)
	}
	if _, _, err := twice.receive(kindList); !errors.Is(err, errForged) {
		t.Errorf("repeated message: %v", err)
	}
	tooLong := message{kindList, make([]byte, (maxConnections+1)*entrySize)}
	for name, c := range map[string]struct {
		data []byte
		want error
	}{
		"another secret":   {record(sideHolder, "now", m, []byte("another secret")), errForged},
		"another link":     {record(sideHolder, "earlier", m, old), errForged},
		"reflected":        {record(sideFollower, "now", m, old), errForged},
		"too many entries": {record(sideHolder, "now", tooLong, old), errMalformed},
		"unexpected kind":  {record(sideHolder, "now", newMessage(kindReset, list), old), errMalformed},
		"cut short":        {good[:len(good)-1], io.ErrUnexpectedEOF},
	} {
		if _, _, err := follower(c.data).receive(kindList); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
	for i := range good {
		changed := slices.Clone(good)
		changed[i] ^= 1
		if _, _, err := follower(changed).receive(kindList); !errors.Is(err, errForged) {
			t.Errorf("byte %d changed: %v", i, err)
		}
	}
}

// FuzzReceive ensures that no input without the secret is accepted, or crashes the helper.
func FuzzReceive(f *testing.F) {
	f.Add(append([]byte{byte(kindList), 0, 0, 0, 1}, make([]byte, 100)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		l := &link{conn: &tape{in: bytes.NewReader(data)}, secrets: [][]byte{[]byte("the secret of the cluster")}}
		if _, got, err := l.receive(kindList); err == nil {
			t.Errorf("accepted: %v", got)
		}
	})
}
