// SPDX-License-Identifier: Apache-2.0

package notifications

import (
	"errors"
	"net/smtp"
	"slices"
	"strings"
)

// login logs in with the mechanism PLAIN, or with LOGIN if the server offers only this one, as
// Microsoft 365 does.
type login struct {
	// Auth is PLAIN. It also decides whether the connection is safe enough for a password.
	smtp.Auth
	// answers are for the questions of LOGIN that are still to come. Servers word these questions
	// differently, but the order is always the same.
	answers []string
}

func newLogin(username, password, host string) *login {
	return &login{smtp.PlainAuth("", username, password, host), []string{username, password}}
}

// Start implements smtp.Auth.
func (l *login) Start(server *smtp.ServerInfo) (string, []byte, error) {
	offers := func(name string) bool {
		return slices.ContainsFunc(server.Auth, func(m string) bool { return strings.EqualFold(m, name) })
	}
	mechanism, first, err := l.Auth.Start(server)
	if err == nil && !offers("PLAIN") && offers("LOGIN") {
		return "LOGIN", nil, nil
	}
	l.answers = nil
	return mechanism, first, err
}

// Next implements smtp.Auth.
func (l *login) Next(_ []byte, more bool) ([]byte, error) {
	if !more {
		return nil, nil
	}
	if len(l.answers) == 0 {
		return nil, errors.New("unexpected question of the server")
	}
	answer := l.answers[0]
	l.answers = l.answers[1:]
	return []byte(answer), nil
}
