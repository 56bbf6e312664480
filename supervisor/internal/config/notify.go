// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"net"
	"net/mail"
	"net/netip"
	"net/url"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
)

// Notify says whom the supervisor of the leader tells about events of the cluster.
type Notify struct {
	// DegradedAfter is how long a change of the redundancy must last.
	DegradedAfter time.Duration `setting:"degraded_after"`
	// CAFile contains authorities in addition to those of the system. It is empty if there are none.
	CAFile string `setting:"ca_file"`
	// Webhook and Mail are nil if they are not used.
	Webhook *Webhook `setting:"webhook"`
	Mail    *Mail    `setting:"mail"`
}

// Webhook is a receiver that gets notifications by HTTP.
type Webhook struct {
	// URL often contains a token.
	URL Secret `setting:"url"`
	// TokenFile and SignatureFile contain secrets. They are empty if there are none.
	TokenFile     string `setting:"token_file"`
	SignatureFile string `setting:"signature_file"`
	// Body is the template of the requests, and may contain a key. It is empty for the default body.
	Body Secret `setting:"body"`
}

// Mail contains the people who get notifications by mail, and the mail server.
type Mail struct {
	To   []string `setting:"to"`
	From string   `setting:"from"`
	// Server is the host:port of the mail server.
	Server       string `setting:"server"`
	Username     string `setting:"username"`
	PasswordFile string `setting:"password_file"`
}

func notifySchema() Block {
	return Block{
		Attributes: []Attribute{
			{
				Name: "degraded_after", Type: Duration, Default: nanoseconds(30 * time.Second),
				Minimum: bound(0), Maximum: bound(24 * time.Hour),
				Description: "How long no standby can replace the primary before the supervisor sends a message. The " +
					"message that a standby can do so again waits for the same time.",
			},
			{Name: "ca_file", Type: String, Description: "PEM file with authorities that sign the servers' " +
				"certificates, in addition to the authorities of the system."},
		},
		Blocks: []NestedBlock{
			{Type: "webhook", Restart: true, Description: "An HTTP server that gets each message as JSON.", Body: Block{
				Attributes: []Attribute{
					{Name: "url", Type: String, Required: true, Sensitive: true,
						Description: "URL for the POST requests."},
					{Name: "token_file", Type: String, Description: "File with a token for the header Authorization: Bearer."},
					{Name: "signature_file", Type: String, Description: "File with a secret that signs each request. " +
						"The header X-Pgvigil-Signature has the HMAC-SHA256 of the body."},
					{Name: "body", Type: String, Sensitive: true, Description: "JSON to send instead of the default " +
						"body. In its strings, {{text}}, {{event}} and the other members of the default body stand for their values."},
				},
			}},
			{Type: "mail", Restart: true, Description: "People who get each message by mail.", Body: Block{
				Attributes: []Attribute{
					{Name: "to", Type: StringList, Required: true, Description: "Addresses of the receivers."},
					{Name: "from", Type: String, Required: true, Description: "Address of the sender."},
					{Name: "server", Type: String, Default: `"localhost:25"`, Description: "Address and port of the mail " +
						"server (SMTP). Port 465 means TLS from the beginning. On other ports, the supervisor uses TLS " +
						"if a server on another host offers it."},
					{Name: "username", Type: String, Description: "User name at the mail server."},
					{Name: "password_file", Type: String, Description: "File with the password of this user."},
				},
			}},
		},
	}
}

func (d *decoder) readNotify(c *Config, root *decoded) {
	b := root.firstBlock(blockNotify)
	if b == nil {
		return
	}
	c.Notify = new(Notify)
	b.fill(c.Notify)
	d.checkAbsolute(b, "ca_file")
	if w := b.firstBlock("webhook"); w != nil {
		c.Notify.Webhook = d.readWebhook(w)
	}
	if m := b.firstBlock("mail"); m != nil {
		c.Notify.Mail = d.readMail(m)
	}
	if c.Notify.Webhook == nil && c.Notify.Mail == nil {
		d.diags.errorf(b.header, "Nobody to notify", "Add a block webhook or mail, or remove the block notify.")
	}
}

func (d *decoder) readWebhook(b *decoded) *Webhook {
	w := new(Webhook)
	b.fill(w)
	d.checkAbsolute(b, "token_file", "signature_file")
	d.checkWebhookBody(b, w)
	u, err := url.Parse(string(w.URL))
	switch {
	case !b.isSet("url"):
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		d.diags.errorf(b.placeOf("url"), "Not a URL for a webhook", `Write the whole URL, such as "https://alerts.example.com/pgvigil".`)
	case u.Scheme == "http" && w.TokenFile != "" && !isLoopback(u.Hostname()):
		d.diags.errorf(b.placeOf("url"), "The token would be sent in plain text", "Use https, or signature_file instead of token_file.")
	}
	return w
}

func (d *decoder) readMail(b *decoded) *Mail {
	m := new(Mail)
	b.fill(m)
	d.checkAbsolute(b, "password_file")
	for _, address := range append([]string{m.From}, m.To...) {
		if parsed, err := mail.ParseAddress(address); b.isSet("to") && b.isSet("from") && (err != nil || parsed.Address != address) {
			d.diags.errorf(b.header, fmt.Sprintf("Not a mail address: %q", address), `Write only the address, such as "dba@example.com".`)
		}
	}
	if b.isSet("to") && len(m.To) == 0 {
		d.diags.errorf(b.placeOf("to"), "Nobody gets the mail", "Write at least one address.")
	}
	if _, _, err := net.SplitHostPort(m.Server); err != nil {
		d.diags.errorf(b.placeOf("server"), "Not an address of a mail server", `Write host and port, such as "mail.example.com:25".`)
	}
	if (m.Username == "") != (m.PasswordFile == "") {
		d.diags.errorf(b.header, "Half a login", `Set both "username" and "password_file", or none of them.`)
	}
	return m
}

func isLoopback(host string) bool {
	address, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && address.IsLoopback()
}

// ReadSecret returns the content of a file with a secret. It reads the file each time, so that an
// operator can change the secret without a restart.
func ReadSecret(path string) (Secret, error) {
	text, err := secretfile.Read(path)
	if err == nil && text == "" {
		err = fmt.Errorf("%s is empty", path)
	}
	if err != nil {
		return "", fmt.Errorf("secret: %w", err)
	}
	return Secret(text), nil
}
