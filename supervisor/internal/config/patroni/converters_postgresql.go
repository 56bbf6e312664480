// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

func postgresAddress(c *conversion, m match) { c.set(m.target(), withPort(m.value.String(), "5432")) }

// lines returns the elements of a list, or the lines of a text, that are not empty.
func (t *tree) lines() []string {
	var out []string
	for _, item := range append(slices.Clone(t.items), t) {
		for line := range strings.Lines(item.text) {
			if line = strings.TrimSpace(line); line != "" {
				out = append(out, line)
			}
		}
	}
	return out
}

// useRewind converts use_pg_rewind. Without it, Patroni leaves a former primary alone that cannot
// follow, unless Patroni may remove its data.
func useRewind(c *conversion, m match) {
	asFlag(c, m)
	pg := c.root.get("postgresql")
	if !m.value.isTrue() && !pg.get("remove_data_directory_on_rewind_failure").isTrue() &&
		!pg.get("remove_data_directory_on_diverged_timelines").isTrue() {
		c.note(m, "As with Patroni, a former primary whose data diverged waits until you copy it (pgvigil reinit). "+
			"With use_rewind = true, pgvigil repairs it.")
	}
}

// hbaLines converts the lines of pg_hba.conf. Patroni ignores them if the parameter hba_file is
// set.
func hbaLines(c *conversion, m match) {
	if c.root.get("postgresql", "parameters", "hba_file").isEmpty() {
		c.set(m.target(), m.value.lines())
	}
}

func identLines(c *conversion, m match) {
	if c.root.get("postgresql", "parameters", "ident_file").isEmpty() {
		c.set(m.target(), m.value.lines())
	}
}

// bootstrapHBA converts the lines that Patroni adds to the pg_hba.conf that initdb writes.
func bootstrapHBA(c *conversion, m match) {
	if c.running != nil || !c.root.get("postgresql", "pg_hba").isEmpty() {
		return
	}
	local, host := "trust", "trust"
	for _, o := range toolOptions(c.root.get("bootstrap", "initdb")) {
		switch o.name {
		case "auth":
			local, host = o.value, o.value
		case "auth-local":
			local = o.value
		case "auth-host":
			host = o.value
		}
	}
	lines := []string{
		"local all all " + local, "host all all 127.0.0.1/32 " + host, "host all all ::1/128 " + host,
		"local replication all " + local, "host replication all 127.0.0.1/32 " + host,
		"host replication all ::1/128 " + host,
	}
	c.set(m.target(), append(lines, m.value.lines()...))
	c.note(m, "The first six lines of hba are those of initdb. Somebody may have changed pg_hba.conf since then. "+
		"With --running, pgvigil import patroni reads the present lines.")
}

// useAccessFile sets an attribute to the lines of a file that the running server uses, such as
// pg_hba.conf.
func (c *conversion) useAccessFile(path, text string) {
	var lines []string
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	if lines != nil {
		c.set(path, lines)
	}
}

// parameter converts a PostgreSQL parameter that has the same name in pgvigil. Spaces at the
// end matter, for example in log_line_prefix.
func parameter(c *conversion, m match) {
	c.addParameter(m, m.name(), strings.TrimRight(m.value.text, "\n"))
}

func (c *conversion) addParameter(m match, name, value string) {
	comment := ""
	if m.value.fromServer {
		comment = "These settings are not in Patroni's configuration. The running PostgreSQL has them."
	}
	c.parameters = append(c.parameters, entry{name, value, comment})
}

// completeParameters writes the parameters in alphabetical order, those of the running server last.
func (c *conversion) completeParameters() {
	has := func(name string) bool {
		return slices.ContainsFunc(c.parameters, func(e entry) bool { return strings.EqualFold(e.name, name) })
	}
	if c.isSet("postgres.archive_command") && !has("archive_mode") {
		c.parameters = append(c.parameters, entry{"archive_mode", "off", ""}) // pgvigil would switch it on
	}
	slices.SortStableFunc(c.parameters, func(a, b entry) int {
		return cmp.Or(strings.Compare(a.comment, b.comment), strings.Compare(a.name, b.name))
	})
	said := ""
	for i := range c.parameters {
		if c.parameters[i].comment == said {
			c.parameters[i].comment = ""
			continue
		}
		said = c.parameters[i].comment
	}
	if c.parameters != nil {
		c.set("postgres.parameters", c.parameters)
	}
}

func archiveCommand(c *conversion, m match) {
	if command := m.value.String(); command != "" {
		c.set(m.target(), command)
	}
}

func restoreCommand(c *conversion, m match) {
	if m.value.isEmpty() {
		return
	}
	c.set(m.target(), m.value.String())
	if c.usesQuorum() {
		c.note(m, "With quorum durability, standbys do not use the archive. The slots on the primary keep the WAL.")
	}
}

// socketDirectories converts unix_socket_directories. For PostgreSQL, a relative path starts at the
// data directory.
func socketDirectories(c *conversion, m match) {
	given := m.value.words()
	directories := slices.DeleteFunc(slices.Clone(given), func(dir string) bool { return strings.HasPrefix(dir, "@") })
	for i, dir := range directories {
		if !path.IsAbs(dir) {
			directories[i] = path.Join(c.root.get("postgresql", "data_dir").String(), dir)
		}
	}
	if len(directories) > 0 {
		c.set(m.target(), directories[0])
	}
	if len(directories) > 1 {
		c.set("postgres.more_socket_dirs", directories[1:])
	}
	if len(directories) < len(given) {
		c.lose(m, "pgvigil has no sockets in the abstract namespace.")
	}
}

func keepSegments(c *conversion, m match) {
	const segment = 16
	if n, ok := m.value.number(); ok && c.root.get("postgresql", "parameters", "wal_keep_size").isEmpty() {
		c.addParameter(m, "wal_keep_size", fmt.Sprintf("%dMB", n*segment))
	}
}

func walLevel(c *conversion, m match) {
	switch level := strings.ToLower(m.value.String()); level {
	case "logical", "replica":
		c.addParameter(m, m.name(), level)
	case "hot_standby", "archive":
		c.addParameter(m, m.name(), "replica")
	default:
		c.skip(m)
	}
}

// synchronousCommit converts synchronous_commit. Where no standby acknowledges commits, local and
// remote_write mean the same as on.
func synchronousCommit(c *conversion, m match) {
	switch applies := m.value.String() == "remote_apply"; {
	case applies:
		c.set(m.target(), "remote_apply")
	case m.value.isTrue():
		c.skip(m)
	case c.usesQuorum():
		c.result.Lost = append(c.result.Lost, newFinding(m, m.Text))
	case m.value.isFalse():
		c.set(m.target(), "off")
	default:
		c.skip(m)
	}
}

// standbyNames converts synchronous_standby_names. Without synchronous_mode, an administrator
// manages this parameter.
func standbyNames(c *conversion, m match) {
	if c.usesQuorum() || m.value.isEmpty() {
		c.skip(m)
		return
	}
	c.lose(m, "Commits would not wait for standbys any more. Set durability = \"quorum\".")
}

// accessFile reports a pg_hba.conf or pg_ident.conf of the site. If PostgreSQL runs, it tells their
// lines.
func accessFile(c *conversion, m match) {
	if c.running == nil {
		c.lose(m, m.Text)
	}
}

// recoveryConf converts the settings for standbys. They are ordinary parameters since
// PostgreSQL 12.
func recoveryConf(c *conversion, m match) {
	for _, name := range m.value.names {
		setting := findSetting(c.table, []string{"postgresql", "parameters", name})
		c.convert(match{setting, append(slices.Clone(m.path), name), m.value.fields[name]})
	}
}

func replicaMethods(c *conversion, m match) {
	if !slices.Equal(m.value.words(), []string{"basebackup"}) {
		c.lose(m, m.Text)
	}
}

// roleName converts the name of a role. Patroni allows one role for everything.
func roleName(c *conversion, m match) {
	const standard = "replicator"
	superuser := cmp.Or(c.root.get("postgresql", "authentication", "superuser", "username").String(), "postgres")
	if m.path[2] == "replication" && m.value.String() == superuser {
		c.set(m.target(), standard)
		c.note(m, "pgvigil needs a role of its own for replication, and creates the role "+standard+".")
		return
	}
	c.set(m.target(), m.value.String())
}

func rolePassword(c *conversion, m match) {
	c.setSecret(m.target(), m.path[2]+".password", m.value.text)
}

// toolOption is an option of one of PostgreSQL's programs. The value can be empty.
type toolOption struct{ name, value string }

func (o toolOption) String() string {
	if o.value == "" {
		return "--" + o.name
	}
	return "--" + o.name + "=" + o.value
}

// toolOptions reads a list of options. An element is a name, or a map with a name and a value. All
// options can also be in one map.
func toolOptions(t *tree) []toolOption {
	if t == nil {
		return nil
	}
	var out []toolOption
	for _, item := range append(slices.Clone(t.items), t) {
		for _, name := range item.names {
			value := strings.Trim(item.fields[name].String(), `"'`)
			out = append(out, toolOption{strings.TrimLeft(name, "-"), value})
		}
		if item.text != "" {
			name, value, _ := strings.Cut(strings.TrimLeft(item.text, "-"), "=")
			out = append(out, toolOption{name, value})
		}
	}
	return out
}

// initdbOptions converts the options of initdb. pgvigil sets the options for roles and logins.
func initdbOptions(c *conversion, m match) {
	var others []string
	for _, o := range toolOptions(m.value) {
		switch o.name {
		case "encoding", "locale":
			c.set(m.target()+"."+o.name, o.value)
		case "data-checksums":
			c.set(m.target()+".data_checksums", true)
		case "auth", "auth-host":
			if o.value == "md5" || o.value == "scram-sha-256" {
				c.set(m.target()+".auth", o.value)
			}
		case "auth-local", "username", "pwfile", "pwprompt", "pgdata", "no-sync", "sync-only":
		default:
			others = append(others, o.String())
		}
	}
	if others != nil {
		c.set(m.target()+".options", others)
	}
}

// basebackupOptions converts the options of pg_basebackup. It leaves out options that pgvigil sets.
func basebackupOptions(c *conversion, m match) {
	var others []string
	for _, o := range toolOptions(m.value) {
		switch o.name {
		case "checkpoint":
			c.set(m.target()+".checkpoint", o.value)
		case "max-rate":
			c.set(m.target()+".max_rate", o.value)
		case "pgdata", "format", "wal-method", "xlog-method", "gzip", "version", "dbname", "host", "port", "username",
			"password", "no-password", "target", "write-recovery-conf", "progress", "no-sync", "incremental":
		default:
			others = append(others, o.String())
		}
	}
	if others != nil {
		c.set(m.target()+".options", others)
	}
}

// callback converts a script that Patroni calls. Patroni splits the text like a shell.
func callback(c *conversion, m match) {
	command := strings.Fields(m.value.String())
	if strings.ContainsAny(m.value.String(), `"'\\`) {
		command = []string{"/bin/sh", "-c", "exec " + m.value.String() + ` "$@"`, "sh"}
		c.note(m, "A shell reads this command now. So it also expands characters such as $ and *.")
	}
	c.set(m.target(), command)
	c.file.inner("router").label = "exec"
}
