// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"fmt"
	"net/netip"
	"path"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// The functions in this file convert settings of the supervisor. The table in settings.go names
// them.

// used is for settings that the conversion of another setting reads.
func used(*conversion, match) {}

func asSeconds(c *conversion, m match) {
	n, ok := m.value.number()
	if !ok {
		c.lose(m, "This is no number of seconds.")
		return
	}
	c.set(m.target(), fmt.Sprintf("%ds", n))
}

func asSize(c *conversion, m match) {
	const megabyte = 1 << 20
	n, ok := m.value.number()
	switch {
	case !ok:
		c.lose(m, "This is no number of bytes.")
	case n > 0 && n%megabyte == 0:
		c.set(m.target(), fmt.Sprintf("%dMB", n/megabyte))
	default:
		c.set(m.target(), n)
	}
}

func asFlag(c *conversion, m match) { c.set(m.target(), m.value.isTrue()) }

// ifTrue is for settings that are false without a value.
func ifTrue(c *conversion, m match) {
	if m.value.isTrue() {
		c.set(m.target(), true)
	}
}

// asSecret returns a converter that writes a secret into a file.
func asSecret(file string) func(*conversion, match) {
	return func(c *conversion, m match) { c.setSecret(m.target(), file, m.value.text) }
}

func clusterName(c *conversion, m match) { c.file.inner("cluster").label = m.value.String() }

func memberName(c *conversion, m match) {
	name := strings.ToLower(m.value.String())
	c.set(m.target(), name)
	if name != m.value.String() {
		c.note(m, "pgvigil writes names of members in lower-case letters: "+name+".")
	}
}

func namespace(c *conversion, m match) {
	c.set(m.target(), path.Join("/", m.value.String(), "pgvigil"))
}

func synchronousMode(c *conversion, m match) {
	if !c.usesQuorum() {
		c.set(m.target(), "async")
		return
	}
	c.set(m.target(), "quorum")
	if m.value.isTrue() {
		c.note(m, "Patroni chooses the synchronous standbys. With pgvigil, any of the standbys can acknowledge a commit.")
	}
	c.set("cluster.min_sync", int64(0)) // without synchronous_mode_strict, the primary goes on alone
}

func nodeCount(c *conversion, m match) {
	if n, ok := m.value.number(); ok && c.usesQuorum() {
		c.set(m.target(), n)
	}
}

func minSync(c *conversion, m match) {
	if m.value.isTrue() && c.usesQuorum() {
		c.set(m.target(), int64(1))
	}
}

func startTimeout(c *conversion, m match) {
	if m.value.String() == "0" {
		c.skip(m)
		return
	}
	asSeconds(c, m)
}

// stopTimeout converts primary_stop_timeout. Without a positive value, Patroni has no limit.
func stopTimeout(c *conversion, m match) {
	if n, ok := m.value.number(); ok && n <= 0 {
		c.skip(m)
		return
	}
	asSeconds(c, m)
}

// needsQuorum is for settings that pgvigil does not need with quorum durability, and does not have
// without it.
func needsQuorum(c *conversion, m match) {
	if c.usesQuorum() {
		c.skip(m)
		return
	}
	c.lose(m, m.Text)
}

// failsafeMode asks for a secret, which must be the same on all hosts. So the conversion of one
// host cannot make it.
func failsafeMode(c *conversion, m match) {
	if c.usesQuorum() || m.value.isFalse() {
		c.skip(m)
		return
	}
	c.note(m, m.Text)
}

// bootstrapMethod reports a custom way to create a cluster.
func bootstrapMethod(c *conversion, m match) {
	if m.value.String() != "initdb" {
		c.lose(m, m.Text)
	}
}

func restAddress(c *conversion, m match) { c.set(m.target(), withPort(m.value.String(), "8008")) }

// restLogin converts the short form of the login, USER:PASSWORD. The long form overrules it.
func restLogin(c *conversion, m match) {
	user, password, has := strings.Cut(m.value.text, ":")
	if !has {
		c.loseUnread(m, "This must have the form USER:PASSWORD.")
		return
	}
	c.set("api.auth.username", user)
	c.setSecret("api.auth.password_file", "api.password", password)
}

// allowList converts the addresses that may make changes. Patroni also accepts names of hosts.
func allowList(c *conversion, m match) {
	var networks []string
	for _, host := range m.value.words() {
		_, noAddress := netip.ParseAddr(host)
		if _, noNetwork := netip.ParsePrefix(host); noAddress != nil && noNetwork != nil {
			c.lose(m, "Write the address of "+host+" into changes_from.")
			continue
		}
		networks = append(networks, host)
	}
	if len(networks) == 0 {
		networks = onlyThisHost()
	}
	c.set(m.target(), networks)
}

// allowMembers converts the choice that only the members may make changes.
func allowMembers(c *conversion, m match) {
	if m.value.isTrue() && !c.isSet("api.changes_from") {
		c.set("api.changes_from", onlyThisHost())
	}
	c.skip(m)
}

func onlyThisHost() []string { return []string{"127.0.0.1", "::1"} }

// restCertificate converts the certificate of the REST interface. Its file can also have the key.
func restCertificate(c *conversion, m match) {
	c.set(m.target(), m.value.String())
	c.set("api.tls.key_file", m.value.String())
}

// restTLS converts a setting that has no effect without a certificate.
func restTLS(c *conversion, m match) {
	if !c.root.get("restapi", "certfile").isEmpty() {
		c.set(m.target(), m.value.String())
	}
}

func watchdogMode(c *conversion, m match) {
	mode := map[string]string{
		"required": "required", "require": "required", "automatic": "automatic", "auto": "automatic",
	}[strings.ToLower(m.value.String())]
	if mode == "" {
		mode = "off"
	}
	c.set(m.target(), mode)
}

func safetyMargin(c *conversion, m match) {
	n, ok := m.value.number()
	if ttl, _ := c.root.get("bootstrap", "dcs", "ttl").number(); ok && n < 0 {
		if ttl > 0 {
			c.set(m.target(), fmt.Sprintf("%ds", ttl/2))
		}
		return
	}
	asSeconds(c, m)
}

// failoverPriority converts a priority. If nofailover is there, it counts instead of priority 0.
func failoverPriority(c *conversion, m match) {
	n, ok := m.value.number()
	nofailover := c.root.get("tags", "nofailover")
	switch {
	case !ok:
		c.lose(m, "This is no number.")
	case nofailover.isTrue(), nofailover.isFalse() && n <= 0:
	default:
		c.set(m.target(), max(n, 0))
	}
}

func syncPriority(c *conversion, m match) {
	if n, ok := m.value.number(); ok && n <= 0 {
		c.set("tags.nosync", true)
		return
	}
	c.lose(m, m.Text)
}

// noteOnly is for settings that need no counterpart, but that a person should know about.
func noteOnly(c *conversion, m match) { c.note(m, m.Text) }

func otherTag(c *conversion, m match) {
	if !hclsyntax.ValidIdentifier(m.name()) {
		c.lose(m, "The name of a tag must have only letters, digits, hyphens and underscores.")
		return
	}
	c.set(m.target(), m.value.String())
}

func logLevel(c *conversion, m match) {
	level := map[string]string{
		"DEBUG": "debug", "INFO": "info", "WARNING": "warn", "WARN": "warn",
		"ERROR": "error", "CRITICAL": "error", "FATAL": "error",
	}[strings.ToUpper(m.value.String())]
	if level == "" {
		c.lose(m, "This is no level.")
		return
	}
	c.set(m.target(), level)
}

func logFormat(c *conversion, m match) {
	if m.value.String() == "json" {
		c.set(m.target(), "json")
	}
}
