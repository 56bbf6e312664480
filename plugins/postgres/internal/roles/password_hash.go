// SPDX-License-Identifier: Apache-2.0

package roles

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

const (
	scramIterations = 4096
	scramSalt       = 16
)

// scramVerifier returns what PostgreSQL stores for a password, with a new random salt.
func scramVerifier(password string) (string, error) {
	salt := make([]byte, scramSalt)
	_, _ = rand.Read(salt) // rand.Read never fails
	return hashScram(password, salt, scramIterations)
}

func hashScram(password string, salt []byte, iterations int) (string, error) {
	salted, err := pbkdf2.Key(sha256.New, session.PreparePassword(password), salt, iterations, sha256.Size)
	if err != nil {
		return "", fmt.Errorf("password verifier: %w", err)
	}
	stored := sha256.Sum256(hmacSHA256(salted, "Client Key"))
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf(
		"SCRAM-SHA-256$%d:%s$%s:%s",
		iterations,
		b64(salt),
		b64(stored[:]),
		b64(hmacSHA256(salted, "Server Key")),
	), nil
}

// matchesPassword reports whether the verifier that PostgreSQL stores for a role belongs to the
// account's password.
func matchesPassword(stored string, a config.Account) bool {
	var salt string
	var iterations int
	if n, _ := fmt.Sscanf(strings.Replace(stored, "$", " ", 1), "SCRAM-SHA-256 %d:%s", &iterations, &salt); n == 2 {
		salt, _, _ = strings.Cut(salt, "$")
		raw, err := base64.StdEncoding.DecodeString(salt)
		if err != nil {
			return false
		}
		want, err := hashScram(a.Password, raw, iterations)
		return err == nil && want == stored
	}
	return stored == md5Verifier(a.Username, a.Password)
}

// allowsRemoteLogin reports whether an account can log in from another member with the verifier
// that PostgreSQL stores for its role. Members refuse an MD5 login unless the configuration chooses
// MD5.
func allowsRemoteLogin(c *config.Config, stored string, a config.Account) bool {
	return matchesPassword(stored, a) && (c.InitDB.Auth == "md5" || !strings.HasPrefix(stored, "md5"))
}

func hmacSHA256(key []byte, text string) []byte {
	m := hmac.New(sha256.New, key)
	m.Write([]byte(text))
	return m.Sum(nil)
}

// md5Verifier returns what PostgreSQL stores for a password with password_encryption = md5.
func md5Verifier(user, password string) string {
	sum := md5.Sum([]byte(password + user))
	return "md5" + hex.EncodeToString(sum[:])
}
