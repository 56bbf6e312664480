// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/listener"
)

// Auth says who may do what. With the zero value, everybody may read, but only callers at the Unix
// socket may make changes.
type Auth struct {
	// Users are the users that can log in.
	Users []User
	// Verify says who must show a client certificate. It needs TLS with a ClientCAFile. If there
	// are no Users, everybody with a client certificate may do everything.
	Verify Verify
	// ReadersMustLogIn shows documents only to users that log in. Health checks tell everybody else
	// only the status code.
	ReadersMustLogIn bool
	// ChangesFrom are the networks from which users may make changes. Empty means all. The Unix socket
	// is always open.
	ChangesFrom []netip.Prefix
}

// User is a person or a program.
type User struct {
	Name string
	Role Role
	// Password returns the user's password. The server calls it for each request. If it is nil, the
	// user logs in with a client certificate that has the user's name as common name.
	Password func() (string, error)
}

// Role says what a user may do. Each role includes the roles before it.
type Role string

// The roles, from the least rights to the most.
const (
	// Viewer may read.
	Viewer Role = "viewer"
	// Operator may also switch over, pause and cancel. It may not request anything that loses or
	// replaces data.
	Operator Role = "operator"
	// Admin may do everything.
	Admin Role = "admin"
)

// mayActAs reports whether the role includes the role that is needed.
func (r Role) mayActAs(needed Role) bool {
	order := []Role{Viewer, Operator, Admin}
	return slices.Index(order, r) >= slices.Index(order, needed)
}

// Verify says who must show a client certificate. Empty means VerifyNone.
type Verify string

// The choices: nobody, callers that change something, everybody.
const (
	VerifyNone     Verify = "none"
	VerifyOptional Verify = "optional"
	VerifyRequired Verify = "required"
)

func (v Verify) requestsCertificate() bool { return v != "" && v != VerifyNone }

// requireRole returns a handler for requests that change something. It calls next only if the
// caller has the required role.
func (s *Server) requireRole(needed Role, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if f := s.refuseWebPage(r); f != nil {
			writeRefusal(w, r, f)
			return
		}
		user, f := s.authorizeRequest(r, needed)
		if f != nil {
			writeRefusal(w, r, f)
			return
		}
		next(w, r.WithContext(context.WithValue(r.Context(), userKey, user)))
	}
}

// userKey is the key of the user's name, a string, in the context of a request that changes
// something.
var userKey = &struct{ name string }{"user"}

// requireReader passes a request for a document to the next handler only if the caller may read
// documents.
func (s *Server) requireReader(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if f := s.checkReadAccess(r); f != nil {
			writeRefusal(w, r, f)
			return
		}
		next(w, r)
	}
}

// checkReadAccess returns why a caller may not read documents, or nil if the caller may.
func (s *Server) checkReadAccess(r *http.Request) *failure {
	if !s.config.Auth.ReadersMustLogIn {
		return nil
	}
	_, f := s.authorizeRequest(r, Viewer)
	return f
}

// authorizeRequest returns the name of the user that sent the request. If the user does not have
// the role that is needed, it returns a failure with the reason. After too many wrong passwords
// from one address, it refuses that address for a while.
func (s *Server) authorizeRequest(r *http.Request, needed Role) (string, *failure) {
	from, now := listener.HostOf(r.RemoteAddr), s.config.Now()
	if s.attempts.isBlocked(from, now) {
		return "", &failure{
			code:   http.StatusTooManyRequests,
			reason: "too many wrong passwords from this address: wait a minute",
		}
	}
	user, f := s.config.Auth.findAuthorizedUser(r, needed)
	if f == nil {
		return user, nil
	}
	if _, tried := readCredentials(r); tried && f.code == http.StatusUnauthorized {
		s.attempts.recordFailure(from, now)
		s.config.Log.Warn("request refused", "by", callerName(r), "method", r.Method,
			"path", truncateText(r.URL.Path), "reason", f.reason)
	}
	return "", f
}

// findAuthorizedUser returns the name of the user that sent the request. If the user does not have
// the role that is needed, it returns a failure with the reason.
func (a Auth) findAuthorizedUser(r *http.Request, needed Role) (string, *failure) {
	if uid, local := localUserID(r); local {
		if uid == 0 || uid == os.Geteuid() {
			return userName(uid), nil
		}
		return "", &failure{
			code:   http.StatusForbidden,
			reason: userName(uid) + " may not do this here: only root and the user of the supervisor may",
		}
	}
	if needed != Viewer && !a.acceptsChangesFrom(r.RemoteAddr) {
		return "", &failure{code: http.StatusForbidden, reason: "changes are not accepted from this address (changes_from)"}
	}
	if len(a.Users) == 0 && !a.Verify.requestsCertificate() {
		return "", &failure{
			code: http.StatusForbidden,
			reason: "without authentication configured (api block), changes are accepted only over the " +
				"supervisor's Unix socket: run pgvigil on this host, as root",
		}
	}
	user := User{Role: Admin} // without configured users, every caller with a certificate has all rights
	if len(a.Users) > 0 {
		var f *failure
		if user, f = a.findUser(r); f != nil {
			return "", f
		}
	}
	switch {
	case a.Verify.requestsCertificate() && !hasVerifiedCertificate(r):
		return "", &failure{code: http.StatusForbidden, reason: "a client certificate is required"}
	case !user.Role.mayActAs(needed):
		return "", &failure{
			code:   http.StatusForbidden,
			reason: fmt.Sprintf("this needs the role %s, and %s is %s", needed, user.Name, user.Role),
		}
	case user.Name == "":
		return commonName(r), nil
	}
	return user.Name, nil
}

// acceptsChangesFrom reports whether users may make changes from an address with a port.
func (a Auth) acceptsChangesFrom(remote string) bool {
	address, err := netip.ParseAddrPort(remote)
	contains := func(network netip.Prefix) bool { return network.Contains(address.Addr().Unmap().WithZone("")) }
	return len(a.ChangesFrom) == 0 || err == nil && slices.ContainsFunc(a.ChangesFrom, contains)
}

// loginCredentials is what a caller sends to prove who it is: a name with a password, or only a
// password, as a bearer token.
type loginCredentials struct{ name, password string }

// readCredentials returns the contents of the request's Authorization header. It returns false if
// there is no such header.
func readCredentials(r *http.Request) (loginCredentials, bool) {
	if name, password, ok := r.BasicAuth(); ok {
		return loginCredentials{name, password}, true
	}
	if login, ok := readConsoleLogin(r); ok {
		return login, true
	}
	token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	return loginCredentials{password: token}, ok
}

// findUser returns the user that sent the request.
func (a Auth) findUser(r *http.Request) (User, *failure) {
	given, tried := readCredentials(r)
	refused := &failure{
		code:   http.StatusUnauthorized,
		reason: "user name and password are required, and those given are missing or wrong",
	}
	for _, u := range a.Users {
		switch {
		case u.Password == nil:
			if !tried && hasVerifiedCertificate(r) && commonName(r) == u.Name {
				return u, nil
			}
		case tried && (given.name == "" || given.name == u.Name):
			wanted, err := u.Password()
			wanted = secretfile.Clean(wanted)
			readable := err == nil && wanted != ""
			switch {
			case readable && equalConstantTime(secretfile.Clean(given.password), wanted):
				return u, nil
			case !readable && given.name != "":
				// A wrong token counts as a wrong password, even if this password cannot be read.
				refused = &failure{
					code:   http.StatusServiceUnavailable,
					reason: "the password of " + u.Name + " cannot be read on this host",
				}
			}
		}
	}
	return User{}, refused
}

// equalConstantTime reports whether two strings are equal. It always takes the same time, also if
// their lengths differ. So nobody can guess a password from the time of the answer.
func equalConstantTime(a, b string) bool {
	x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
	return subtle.ConstantTimeCompare(x[:], y[:]) == 1
}

func hasVerifiedCertificate(r *http.Request) bool {
	return r.TLS != nil && len(r.TLS.VerifiedChains) > 0
}

func commonName(r *http.Request) string { return r.TLS.VerifiedChains[0][0].Subject.CommonName }

// callerName returns the name and address of the caller, for logs and for the operation's record.
func callerName(r *http.Request) string {
	if uid, local := localUserID(r); local {
		return userName(uid) + "@localhost"
	}
	from, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		from = r.RemoteAddr
	}
	name, known := r.Context().Value(userKey).(string)
	if !known { // for a refused request, use the name that the caller gave
		login, _ := readCredentials(r)
		name = login.name
	}
	if name == "" {
		return from
	}
	return truncateText(name) + "@" + from
}
