// SPDX-License-Identifier: Apache-2.0

package peers

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// A datagram consists of head, MAC and message. The MAC is HMAC-SHA256 over head and message.
// Without a secret, the MAC is all zeros. A message consists of
//
//	kind, session, nonce, to, cluster, from, and then
//	heartbeat: flags (1 open, 2 gone, 4 alone, 8 stalled), epoch, sent at, ask
//	promise:   to (a name), epoch, sent at, for
//
// kind and flags have one byte, and numbers have eight bytes, big-endian. A string follows its
// length, which has two bytes. Later versions may add fields at the end, which this version
// ignores.
const (
	head       = "PGV1"
	macSize    = sha256.Size
	maxMessage = 1400 // with head and MAC, so that no network has to fragment the datagram
)

// kind is the kind of a message.
type kind byte

const (
	kindBeat kind = iota + 1
	kindPromise
	// kindProofRequest asks the sender of a heartbeat to prove that it is alive. Its next heartbeat
	// must contain the same nonce.
	kindProofRequest
	// kindConfirmation confirms a heartbeat to its sender, whose session is in to. The nonce
	// contains when the heartbeat was sent.
	kindConfirmation
)

const (
	flagOpen = 1 << iota
	flagGone
	flagAlone
	flagStalled
)

// message is a message from one supervisor to another.
type message struct {
	kind kind
	// session identifies the process that sent the message.
	session uint64
	// nonce is the random number of a challenge. The heartbeat that answers the challenge contains
	// the same number.
	nonce uint64
	// to is the session that a promise is made to.
	to uint64
	// cluster is the namespace and the name of the cluster.
	cluster, from string
	beat          core.Heartbeat
	promise       core.Promise
}

var (
	errOversized = errors.New("longer than a message may be")
	errMalformed = errors.New("not a message")
	errForged    = errors.New("made without the secret of this host")
)

// encodeMessage returns the datagram of a message.
func encodeMessage(m message, secret []byte) ([]byte, error) {
	out := make([]byte, len(head)+macSize, 256)
	copy(out, head)
	out = append(out, byte(m.kind))
	out = appendNumbers(out, m.session, m.nonce, m.to)
	out = appendTexts(out, m.cluster, m.from)
	switch m.kind {
	case kindBeat:
		var flags byte
		if m.beat.Open {
			flags |= flagOpen
		}
		if m.beat.Gone {
			flags |= flagGone
		}
		if m.beat.Alone {
			flags |= flagAlone
		}
		if m.beat.Stalled {
			flags |= flagStalled
		}
		out = append(out, flags)
		out = appendNumbers(out, uint64(m.beat.Epoch), uint64(m.beat.SentAt), uint64(m.beat.Ask))
	case kindPromise:
		out = appendTexts(out, m.promise.To)
		out = appendNumbers(out, uint64(m.promise.Epoch), uint64(m.promise.SentAt), uint64(m.promise.For))
	}
	if len(out) > maxMessage {
		return nil, errOversized
	}
	copy(out[len(head):], computeMAC(out[len(head)+macSize:], secret))
	return out, nil
}

func appendNumbers(out []byte, ns ...uint64) []byte {
	for _, n := range ns {
		out = binary.BigEndian.AppendUint64(out, n)
	}
	return out
}

func appendTexts(out []byte, ts ...string) []byte {
	for _, t := range ts {
		out = binary.BigEndian.AppendUint16(out, uint16(len(t)))
		out = append(out, t...)
	}
	return out
}

// decodeMessage returns the message in a datagram. It refuses datagrams that were made with none of
// the secrets. Without secrets it accepts any datagram.
func decodeMessage(data []byte, secrets ...[]byte) (message, error) {
	switch {
	case len(data) > maxMessage:
		return message{}, errOversized
	case len(data) < len(head)+macSize || !bytes.HasPrefix(data, []byte(head)):
		return message{}, errMalformed
	}
	given, text := data[len(head):len(head)+macSize], data[len(head)+macSize:]
	proves := func(secret []byte) bool { return hmac.Equal(given, computeMAC(text, secret)) }
	if len(secrets) > 0 && !secretfile.AnyProves(secrets, proves) {
		return message{}, errForged
	}
	r := reader{rest: text}
	m := message{
		kind:    kind(r.readByte()),
		session: r.readNumber(),
		nonce:   r.readNumber(),
		to:      r.readNumber(),
		cluster: r.readText(),
		from:    r.readText(),
	}
	switch m.kind {
	case kindBeat:
		flags := r.readByte()
		m.beat = core.Heartbeat{
			Name:    m.from,
			Open:    flags&flagOpen != 0,
			Gone:    flags&flagGone != 0,
			Alone:   flags&flagAlone != 0,
			Stalled: flags&flagStalled != 0,
		}
		m.beat.Epoch, m.beat.SentAt, m.beat.Ask = cluster.Epoch(
			r.readNumber(),
		), cluster.Instant(
			r.readNumber(),
		), cluster.Span(
			r.readNumber(),
		)
	case kindPromise:
		m.promise = core.Promise{From: m.from, To: r.readText()}
		m.promise.Epoch, m.promise.SentAt, m.promise.For = cluster.Epoch(
			r.readNumber(),
		), cluster.Instant(
			r.readNumber(),
		), cluster.Span(
			r.readNumber(),
		)
	}
	if r.short || !m.isValid() {
		return message{}, errMalformed
	}
	return m, nil
}

// isValid reports whether a supervisor could send such a message.
func (m message) isValid() bool {
	if m.from == "" || m.session == 0 {
		return false
	}
	switch m.kind {
	case kindBeat:
		return m.beat.SentAt > 0 && m.beat.Ask >= 0
	case kindPromise:
		return m.promise.SentAt > 0 && m.promise.For > 0
	case kindProofRequest, kindConfirmation:
		return m.nonce != 0
	}
	return false
}

// computeMAC returns the authentication code of a text. Without a secret the code is all zeros.
func computeMAC(text, secret []byte) []byte {
	if secret == nil {
		return make([]byte, macSize)
	}
	h := hmac.New(sha256.New, secret)
	h.Write([]byte(head))
	h.Write(text)
	return h.Sum(nil)
}

// reader reads the parts of a message.
type reader struct {
	rest []byte
	// short says that a part was missing.
	short bool
}

func (r *reader) takeBytes(n int) []byte {
	if len(r.rest) < n {
		r.short, r.rest = true, nil
		return make([]byte, n)
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) readByte() byte { return r.takeBytes(1)[0] }

func (r *reader) readNumber() uint64 { return binary.BigEndian.Uint64(r.takeBytes(8)) }

func (r *reader) readText() string {
	return string(r.takeBytes(int(binary.BigEndian.Uint16(r.takeBytes(2)))))
}
