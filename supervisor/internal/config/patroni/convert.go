// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"
)

// Result is the configuration of pgvigil for one host.
type Result struct {
	// HCL is the text of pgvigil.hcl. It contains no secrets.
	HCL []byte
	// Secrets are the files that the configuration names, by their names.
	Secrets []Secret
	// Lost are the settings that pgvigil does not have.
	Lost []Finding
	// Notes are settings that have changed in a way that a person should check.
	Notes []Finding
}

// Secret is a file with a secret, which lies beside pgvigil.hcl.
type Secret struct{ Name, Text string }

// Finding is a setting of Patroni and a text about it, in sentences.
type Finding struct {
	// At is the place of the setting, such as "patroni.yml:12".
	At string
	// Setting is the path of the setting, such as "postgresql.listen".
	Setting string
	Text    string
	// value is the value without secrets.
	value string
}

// conversion converts one configuration.
type conversion struct {
	root    *tree
	running *Running
	table   []Setting
	// file contains the blocks of pgvigil.hcl.
	file       block
	parameters object
	result     Result
	unneeded   []string
}

// match is a setting in the files, with its row in the table.
type match struct {
	*Setting
	path  []string
	value *tree
}

// name returns the last part of the path.
func (m match) name() string { return m.path[len(m.path)-1] }

// target returns where the value belongs in the configuration of pgvigil.
func (m match) target() string {
	star := slices.Index(strings.Split(m.Name, "."), "*")
	if star < 0 {
		return m.Becomes
	}
	return strings.Replace(m.Becomes, "*", m.path[star], 1)
}

// Convert returns the configuration of pgvigil that does the same as Patroni's. running is what the
// running Patroni and its PostgreSQL say, or nil. socketDir is the directory of PostgreSQL's socket
// if the configuration has none.
func Convert(config *Config, running *Running, socketDir string) Result {
	c := &conversion{running: running, table: Settings()}
	for _, kind := range []string{"cluster", "api", "dcs", "postgres", "watchdog", "tags", "log"} {
		c.file.inner(kind)
	}
	c.file.inner("dcs").label = "etcd"
	c.result.Notes = slices.Clone(config.notes)
	c.checkSections(config.root)
	c.root = c.effectiveSettings(config.root, socketDir)
	found := map[*Setting][]match{}
	c.collect(c.root, nil, found)
	for i := range c.table {
		for _, m := range found[&c.table[i]] {
			c.convert(m)
		}
	}
	c.complete()
	if config.root.get("etcd3") == nil {
		c.renameSection("etcd3.", "etcd.")
	}
	c.result.HCL = c.write(config.path)
	return c.result
}

// collect finds the rows of all settings in a part of the configuration. path is its place.
func (c *conversion) collect(t *tree, path []string, found map[*Setting][]match) {
	for _, name := range t.names {
		value, at := t.fields[name], append(slices.Clone(path), name)
		isParameter := len(at) == 3 && at[1] == "parameters"
		setting := findSetting(c.table, at)
		switch {
		case value.null, value.isEmpty() && !isParameter:
		case setting != nil:
			found[setting] = append(found[setting], match{setting, at, value})
		case value.isMap():
			c.collect(value, at, found)
		default:
			if !value.isFalse() {
				c.loseUnread(match{&Setting{}, at, value}, "This is no setting in Patroni's documentation.")
			}
		}
	}
}

func (c *conversion) convert(m match) {
	if wrong := wrongShape(m); wrong != "" && !m.value.isEmpty() && (m.convert != nil || m.Becomes != "") {
		c.loseUnread(m, wrong)
		// A flag counts as off, and a list keeps its other elements. The defaults could allow more.
		if !slices.Contains([]shape{flagShape, modeShape, listShape}, shapeOf(m.Name)) {
			return
		}
	}
	switch {
	case m.convert != nil:
		m.convert(c, m)
	case m.Becomes != "":
		c.set(m.target(), m.value.String())
	case m.Answer == No && !m.value.isEmpty():
		c.lose(m, m.Text)
	default:
		c.skip(m)
	}
}

// set sets an attribute in the configuration of pgvigil, such as "api.tls.cert_file".
func (c *conversion) set(path string, value any) {
	b, name := c.find(path)
	b.set(name, value)
}

// isSet reports whether an attribute has a value.
func (c *conversion) isSet(path string) bool {
	b, name := c.find(path)
	return b.value(name) != nil
}

func (c *conversion) find(path string) (*block, string) {
	parts := strings.Split(path, ".")
	b, last := &c.file, len(parts)-1
	for _, kind := range parts[:last] {
		b = b.inner(kind)
	}
	return b, parts[last]
}

// setSecret writes a secret into a file, and sets the attribute that names the file.
func (c *conversion) setSecret(path, file, text string) {
	c.result.Secrets = slices.DeleteFunc(c.result.Secrets, func(s Secret) bool { return s.Name == file })
	c.result.Secrets = append(c.result.Secrets, Secret{file, text + "\n"})
	c.set(path, file)
}

// lose reports a setting that pgvigil does not have. What is switched off is not lost.
func (c *conversion) lose(m match, why string) {
	if !m.value.isFalse() {
		c.result.Lost = append(c.result.Lost, newFinding(m, why))
	}
}

// loseUnread reports a value whose meaning is not known. The comment in pgvigil.hcl names its place
// instead of the value, which could be a secret.
func (c *conversion) loseUnread(m match, why string) {
	lost := newFinding(m, why)
	lost.value = "(see " + lost.At + ")"
	c.result.Lost = append(c.result.Lost, lost)
}

// renameSection changes the beginning of the settings' paths in all messages.
func (c *conversion) renameSection(from, to string) {
	rename := func(path *string) {
		if rest, is := strings.CutPrefix(*path, from); is {
			*path = to + rest
		}
	}
	for _, findings := range [][]Finding{c.result.Lost, c.result.Notes} {
		for i := range findings {
			rename(&findings[i].Setting)
		}
	}
	for i := range c.unneeded {
		rename(&c.unneeded[i])
	}
}

// note reports a setting that a person should check.
func (c *conversion) note(m match, what string) {
	c.result.Notes = append(c.result.Notes, newFinding(m, what))
}

// skip records a setting that pgvigil does not need.
func (c *conversion) skip(m match) {
	if !m.value.fromServer {
		c.unneeded = append(c.unneeded, strings.Join(m.path, "."))
	}
}

func newFinding(m match, text string) Finding {
	return Finding{m.value.at, strings.Join(m.path, "."), withoutMarks(text), m.value.describe(m.name())}
}

// usesQuorum reports whether commits wait for standbys.
func (c *conversion) usesQuorum() bool {
	mode := c.root.get("bootstrap", "dcs", "synchronous_mode")
	return mode.isTrue() || strings.EqualFold(mode.String(), "quorum")
}

// complete writes what results from several settings.
func (c *conversion) complete() {
	c.completeParameters()
	if c.running != nil {
		c.useAccessFile("postgres.hba", c.running.HBA)
		c.useAccessFile("postgres.ident", c.running.Ident)
	}
	if !c.isSet("postgres.replication.password_file") && !c.isSet("postgres.replication.sslcert") {
		c.missPassword()
	}
}

// missPassword reports that Patroni logs in without a password, because pg_hba.conf trusts the
// other members.
func (c *conversion) missPassword() {
	const file = "replication.password"
	c.set("postgres.replication.password_file", file)
	path := []string{"postgresql", "authentication", "replication"}
	c.lose(
		match{&Setting{}, path, copyMap(c.root.get(path...))},
		"Patroni has no password for replication, but pgvigil needs one. Write the same password into the file "+file+
			" on each host.",
	)
}

// write returns the text of pgvigil.hcl.
func (c *conversion) write(source string) []byte {
	var text strings.Builder
	text.WriteString(c.head(source))
	for _, b := range c.file.blocks {
		if !b.isEmpty() {
			text.WriteString("\n")
			b.write(&text)
		}
	}
	text.WriteString(`
# With a secret, the supervisors prove to each other who they are. Write the same secret into the
# file heartbeats.secret on all hosts, and remove the signs # here:
# heartbeats {
#   secret = file("heartbeats.secret")
# }
`)
	return hclwrite.Format([]byte(text.String()))
}

// head returns the comment at the top of pgvigil.hcl.
func (c *conversion) head(source string) string {
	var text comment
	text.add("", "pgvigil import patroni made this file from "+source+".")
	text.add("", "You can change this file. Then check it with: pgvigil config validate")
	text.add("", "The PostgreSQL parameters in this file win over those that you set for the whole cluster (pgvigil set).")
	if c.running == nil {
		text.add("", "")
		text.add("", "The cluster-wide settings come from bootstrap.dcs. "+DynamicWarning)
	}
	text.addFindings("pgvigil has nothing for these settings of Patroni:", c.result.Lost)
	text.addFindings("Check what became of these settings:", c.result.Notes)
	if len(c.unneeded) > 0 {
		text.add("", "")
		text.add("", "pgvigil does not need these settings: "+strings.Join(c.unneeded, ", "))
	}
	return text.String()
}

// DynamicWarning says why patroni.yml may not contain the settings of the running cluster.
const DynamicWarning = "Patroni reads bootstrap.dcs only when it creates a cluster. So the running cluster may have " +
	"other values. With --running, pgvigil import patroni asks the running cluster."

func (c *comment) addFindings(title string, findings []Finding) {
	if len(findings) == 0 {
		return
	}
	c.add("", "")
	c.add("", title)
	for _, f := range findings {
		c.add("  ", f.Setting+": "+f.value)
		c.add("    ", f.Text)
	}
}
