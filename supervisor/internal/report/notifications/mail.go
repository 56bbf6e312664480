// SPDX-License-Identifier: Apache-2.0

package notifications

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"mime"
	"net"
	"net/smtp"
	"net/textproto"
	"os"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
)

// smtpsPort is the port on which mail servers use TLS from the beginning.
const smtpsPort = "465"

// mailer sends events by mail.
type mailer struct {
	config.Mail
	caFile string
	log    *slog.Logger
}

// send gives a mail to the mail server. It succeeds when the server has accepted the mail.
func (m mailer) send(ctx context.Context, e Event) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", m.Server)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	return m.talk(conn, e)
}

func (m mailer) talk(conn net.Conn, e Event) error {
	host, port, err := net.SplitHostPort(m.Server)
	if err != nil {
		return err
	}
	trusted, err := tlsConfig(m.caFile)
	if err != nil {
		return err
	}
	trusted.ServerName = host
	if port == smtpsPort {
		conn = tls.Client(conn, trusted)
	}
	c, err := smtp.NewClient(conn, host)
	if err != nil {
		return err
	}
	if name, err := os.Hostname(); err == nil {
		if err := c.Hello(name); err != nil { // some servers refuse the usual name, localhost
			return err
		}
	}
	if offered, _ := c.Extension("STARTTLS"); offered && port != smtpsPort && !isLocal(conn) {
		if err := c.StartTLS(trusted); err != nil {
			return fmt.Errorf("TLS of the mail server: %w", err)
		}
	}
	if m.Username != "" {
		password, err := config.ReadSecret(m.PasswordFile)
		if err != nil {
			return err
		}
		if err := c.Auth(newLogin(m.Username, string(password), host)); err != nil {
			return fmt.Errorf("login at the mail server: %w", err)
		}
	}
	return m.submit(c, e)
}

// isLocal reports whether the server runs on this host. The certificate of such a server is often
// not valid, and nobody can listen.
func isLocal(conn net.Conn) bool {
	address, is := conn.RemoteAddr().(*net.TCPAddr)
	return is && address.IP.IsLoopback()
}

func (m mailer) submit(c *smtp.Client, e Event) error {
	if err := c.Mail(m.From); err != nil {
		return err
	}
	if err := m.nameReceivers(c); err != nil {
		return err
	}
	w, err := c.Data()
	if err != nil {
		return err
	}
	if _, err := w.Write(m.text(e)); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	_ = c.Quit() // the server has accepted the mail
	return nil
}

// nameReceivers tells the mail server who gets the mail. If the server refuses an address for good,
// the others still get the mail.
func (m mailer) nameReceivers(c *smtp.Client) error {
	var refused []error
	for _, to := range m.To {
		err := c.Rcpt(to)
		if err == nil {
			continue
		}
		err = fmt.Errorf("%s: %w", to, err)
		var answer *textproto.Error
		if !errors.As(err, &answer) || answer.Code < 500 {
			return err // the next attempt may succeed
		}
		refused = append(refused, err)
	}
	if len(refused) == len(m.To) {
		return errors.Join(refused...)
	}
	for _, err := range refused {
		m.log.Warn("mail server refuses an address", "error", err)
	}
	return nil
}

// text returns the mail with its header.
func (m mailer) text(e Event) []byte {
	var b bytes.Buffer
	header := func(name, value string) { fmt.Fprintf(&b, "%s: %s\r\n", name, value) }
	header("From", m.From)
	header("To", strings.Join(m.To, ", "))
	header("Subject", mime.QEncoding.Encode("utf-8", fmt.Sprintf("[pgvigil] %s: %s", e.Cluster, e.Kind)))
	header("Date", e.Time.Format(time.RFC1123Z))
	header("Message-ID", fmt.Sprintf("<%s@pgvigil>", strings.ReplaceAll(e.ID, "/", ".")))
	header("Auto-Submitted", "auto-generated")
	header("MIME-Version", "1.0")
	header("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintf(&b, "\r\n%s\r\n\r\nTime: %s\r\n\"pgvigil list\" and \"pgvigil explain\" show more.\r\n",
		e.Text, e.Time.Format(time.RFC3339))
	return b.Bytes()
}
