// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// Seals prove that a supervisor of the cluster wrote a record. Each record is a JSON object and
// ends with a member "seal": the HMAC-SHA256 of the record's key in the DCS and of everything
// before the seal. The first secret makes new seals, and all secrets are accepted. Without secrets,
// records have no seals and need none.
type Seals [][]byte

const sealBegin, sealEnd = `,"seal":"`, `"}`

var (
	errSeal = errors.New("not written by a supervisor with the secret of this host")
	// errUnsealed says that a record has no seal at all.
	errUnsealed = errors.New("not sealed by a supervisor that has the secret of this host")
)

// Add adds the seal to a record.
func (s Seals) Add(key string, record []byte) []byte {
	if len(s) == 0 {
		return record
	}
	open := bytes.TrimSuffix(record, []byte("}"))
	out := append(bytes.Clone(open), sealBegin...)
	return append(append(out, computeSeal(s[0], key, open)...), sealEnd...)
}

// Check returns an error unless the record has a correct seal.
func (s Seals) Check(key string, record []byte) error {
	if len(s) == 0 {
		return nil
	}
	at := bytes.LastIndex(record, []byte(sealBegin))
	given, closed := bytes.CutSuffix(record[max(at, 0):], []byte(sealEnd))
	if at < 0 || !closed {
		return errUnsealed
	}
	proves := func(secret []byte) bool {
		return hmac.Equal(given[len(sealBegin):], computeSeal(secret, key, record[:at]))
	}
	if !secretfile.AnyProves(s, proves) {
		return errSeal
	}
	return nil
}

// isFormer reports whether a record has the correct seal of another secret than the first.
func (s Seals) isFormer(kv dcsdata.KeyValue) bool {
	return s.Check(kv.Key, kv.Value) == nil && s[:1].Check(kv.Key, kv.Value) != nil
}

// withoutSeal returns a record without its seal.
func withoutSeal(record []byte) []byte {
	if at := bytes.LastIndex(record, []byte(sealBegin)); at >= 0 {
		return append(bytes.Clone(record[:at]), '}')
	}
	return record
}

func computeSeal(secret []byte, key string, open []byte) []byte {
	h := hmac.New(sha256.New, secret)
	h.Write([]byte("pgvigil record\x00" + key + "\x00"))
	h.Write(open)
	return base64.RawURLEncoding.AppendEncode(nil, h.Sum(nil))
}
