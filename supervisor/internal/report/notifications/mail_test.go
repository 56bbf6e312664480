// SPDX-License-Identifier: Apache-2.0

package notifications

import (
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/mail"
	netsmtp "net/smtp"
	"slices"
	"strings"
	"testing"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
)

// mailbox is the mail server's side of one test. It accepts mail from the user "pgvigil".
type mailbox struct {
	from string
	to   []string
	text string
	in   bool
}

func (b *mailbox) NewSession(*smtp.Conn) (smtp.Session, error) { return b, nil }
func (b *mailbox) AuthMechanisms() []string                    { return []string{sasl.Plain} }
func (b *mailbox) Reset()                                      {}
func (b *mailbox) Logout() error                               { return nil }

func (b *mailbox) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, username, password string) error {
		if b.in = username == "pgvigil" && password == "secret"; !b.in {
			return smtp.ErrAuthFailed
		}
		return nil
	}), nil
}

func (b *mailbox) Mail(from string, _ *smtp.MailOptions) error {
	if !b.in {
		return smtp.ErrAuthRequired
	}
	b.from = from
	return nil
}

func (b *mailbox) Rcpt(to string, _ *smtp.RcptOptions) error {
	if !strings.HasSuffix(to, "@example.com") {
		return &smtp.SMTPError{Code: 550, EnhancedCode: smtp.EnhancedCode{5, 1, 1}, Message: "not here"}
	}
	b.to = append(b.to, to)
	return nil
}

func (b *mailbox) Data(r io.Reader) error {
	text, err := io.ReadAll(r)
	b.text = string(text)
	return err
}

// serveMail runs a mail server and returns its address.
func serveMail(t *testing.T, b smtp.Backend) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := smtp.NewServer(b)
	server.Domain, server.AllowInsecureAuth, server.TLSConfig = "localhost", true, new(tls.Config)
	go func() { _ = server.Serve(listener) }() // ends with Close
	t.Cleanup(func() { _ = server.Close() })
	return listener.Addr().String()
}

// TestMail ensures that a mail server on this host gets a well-formed mail for all receivers.
func TestMail(t *testing.T) {
	box := new(mailbox)
	m := mailer{config.Mail{
		Server: serveMail(t, box), From: "pgvigil@example.com", To: []string{"a@example.com", "b@example.com"},
		Username: "pgvigil", PasswordFile: writeFile(t, "password", "secret\n"),
	}, "", slog.New(slog.DiscardHandler)}
	event := newPrimary(leader(), published(), leader().View.History[1].Value, "m1")
	if err := m.send(t.Context(), event); err != nil {
		t.Fatal(err)
	}
	got, err := mail.ReadMessage(strings.NewReader(box.text))
	if err != nil {
		t.Fatalf("%v\n%s", err, box.text)
	}
	body, _ := io.ReadAll(got.Body)
	if box.from != m.From || !slices.Equal(box.to, m.To) || got.Header.Get("Subject") != "[pgvigil] demo: failover" ||
		!strings.HasPrefix(strings.ReplaceAll(string(body), "\r\n", "\n"), event.Text) {
		t.Errorf("from %s to %s:\n%s", box.from, box.to, box.text)
	}
	if _, err := got.Header.Date(); err != nil || got.Header.Get("Message-ID") != "<demo.2@pgvigil>" {
		t.Errorf("%v\n%s", err, box.text)
	}

	box.to, m.To = nil, []string{"gone@example.org", "b@example.com"}
	if err := m.send(t.Context(), event); err != nil || !slices.Equal(box.to, m.To[1:]) {
		t.Errorf("with one refused receiver: to %s, %v", box.to, err)
	}
	m.To = []string{"a@example.org"}
	if err := m.send(t.Context(), event); err == nil || !strings.Contains(err.Error(), "a@example.org") {
		t.Errorf("a refused receiver: %v", err)
	}
	m.PasswordFile = writeFile(t, "password", "wrong")
	if err := m.send(t.Context(), event); err == nil || !strings.Contains(err.Error(), "login") {
		t.Errorf("a wrong password: %v", err)
	}
}

// loginOnly is a mail server that knows only the mechanism LOGIN.
type loginOnly struct {
	mailbox
	given []string
}

func (b *loginOnly) NewSession(*smtp.Conn) (smtp.Session, error) { return b, nil }
func (b *loginOnly) AuthMechanisms() []string                    { return []string{"LOGIN"} }

func (b *loginOnly) Auth(mechanism string) (sasl.Server, error) {
	if b.given = nil; mechanism != "LOGIN" {
		return nil, smtp.ErrAuthUnknownMechanism
	}
	return b, nil
}

func (b *loginOnly) Next(response []byte) (challenge []byte, done bool, err error) {
	if response != nil {
		b.given = append(b.given, string(response))
	}
	if len(b.given) < 2 {
		return []byte([]string{"Username:", "Password:"}[len(b.given)]), false, nil
	}
	if b.in = slices.Equal(b.given, []string{"pgvigil", "secret"}); !b.in {
		err = smtp.ErrAuthFailed
	}
	return nil, true, err
}

// TestMailLogin ensures that a server without PLAIN gets the mail, and that LOGIN sends no password
// over a network in plain text.
func TestMailLogin(t *testing.T) {
	box := new(loginOnly)
	m := mailer{config.Mail{
		Server: serveMail(t, box), From: "pgvigil@example.com", To: []string{"a@example.com"},
		Username: "pgvigil", PasswordFile: writeFile(t, "password", "secret\n"),
	}, "", slog.New(slog.DiscardHandler)}
	if err := m.send(t.Context(), Event{Text: "it happened"}); err != nil || !strings.Contains(box.text, "it happened") {
		t.Errorf("%v\n%s", err, box.text)
	}
	m.PasswordFile = writeFile(t, "password", "wrong")
	if err := m.send(t.Context(), Event{}); err == nil || !strings.Contains(err.Error(), "login") {
		t.Errorf("a wrong password: %v", err)
	}
	remote := &netsmtp.ServerInfo{Name: "mail.example.com", Auth: []string{"LOGIN"}}
	if _, _, err := newLogin("pgvigil", "secret", remote.Name).Start(remote); err == nil {
		t.Error("a login begins without TLS")
	}
}
