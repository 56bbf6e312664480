// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// NameRule explains to users which names core.ValidName accepts.
const NameRule = "A name has up to 63 letters, digits, dots, hyphens and underscores, and begins with a letter or a digit."

// blockOrDefaults returns the block of a type. If the block is missing, it returns a block with the
// defaults.
func (d *decoder) blockOrDefaults(root *decoded, typ string) *decoded {
	if b := root.firstBlock(typ); b != nil {
		return b
	}
	return d.decodeBody(&rootSchema().FindBlock(typ).Body, &hclsyntax.Body{}, root.header, typ)
}

func (d *decoder) readCluster(c *Config, root *decoded) {
	b := d.blockOrDefaults(root, blockCluster)
	if len(b.labels) == 1 {
		c.Cluster.Name = b.labels[0].text
		d.checkName("cluster", c.Cluster.Name, b.labels[0].at)
	}
	d.checkNamespace(b)
	c.Cluster.Member = d.readMember(c.loader, b)
	d.warnShortTTL(c.Timing.TTL, b)
	d.checkQuorum(c, b)
}

func (d *decoder) checkName(what, name string, at hcl.Range) {
	if !cluster.ValidName(name) {
		d.diags.errorf(at, fmt.Sprintf("%q cannot be the name of a %s", name, what), NameRule)
	}
}

// warnShortTTL warns if an election inside the DCS can take longer than the lease, with the DCS's
// usual timers. Then a healthy primary could lose its leadership.
func (d *decoder) warnShortTTL(ttl time.Duration, b *decoded) {
	const comfortable = 3 * time.Second
	if b.isSet("ttl") && ttl < comfortable {
		d.diags.warnf(
			b.placeOf("ttl"),
			"ttl is shorter than an election of etcd",
			"With its default timers, etcd accepts no writes for up to 2.1s when its leader "+
				"fails. With a ttl below %s, a healthy primary can then lose its leadership. Set a "+
				"longer ttl, or shorter timers in etcd. The embedded etcd already has shorter timers.",
			comfortable,
		)
	}
}

func (d *decoder) checkNamespace(b *decoded) {
	v, ok := b.value("namespace")
	if !ok {
		return
	}
	name := b.text("namespace")
	switch {
	case name == "":
		d.diags.errorf(
			v.at,
			"The namespace is empty",
			`Remove "namespace" to use %q, or write another namespace such as %q.`,
			"/service",
			"/databases",
		)
	case !strings.HasPrefix(name, "/"):
		d.diags.errorf(v.at, "The namespace must begin with a slash", "Did you mean %q?", "/"+name)
	case name == "/" || strings.HasSuffix(name, "/"):
		d.diags.errorf(
			v.at,
			"The namespace must not end with a slash",
			"pgvigil adds the slash itself, as in %s.",
			"/service/demo/leader",
		)
	case strings.Contains(name, "//"):
		d.diags.errorf(v.at, "The namespace has an empty part", "Write single slashes.")
	case strings.ContainsFunc(name, isBlankOrControl):
		d.diags.errorf(v.at, "The namespace has blanks or control characters", "Remove these characters.")
	}
}

func isBlankOrControl(r rune) bool { return r <= ' ' || r == 0x7f }

// readMember returns the name of this member. The default is the host name in lower case.
func (d *decoder) readMember(l *Loader, b *decoded) string {
	if b.seen["member"] {
		name := b.text("member")
		if b.isSet("member") {
			d.checkName("member", name, b.placeOf("member"))
		}
		if name != strings.ToLower(name) {
			d.diags.errorf(
				b.placeOf("member"),
				"The name of a member must not have upper-case letters",
				"Write %q. PostgreSQL ignores the difference between upper-case and lower-case "+
					"letters in the names of standbys.",
				strings.ToLower(name),
			)
		}
		return name
	}
	name, err := l.readHostname()
	if err != nil {
		d.diags.errorf(
			b.header,
			"The member has no name",
			`The host name cannot be read (%v). Set "member" in the cluster block.`,
			err,
		)
		return ""
	}
	name = strings.ToLower(name)
	if !cluster.ValidName(name) {
		d.diags.errorf(
			b.header,
			"The host name cannot be the name of the member",
			`The host name is %q. Set "member" in the cluster block. %s`,
			name,
			NameRule,
		)
	}
	return name
}

func (d *decoder) readDirectories(c *Config, root *decoded) {
	c.RunDir = d.readDirectory(root, "run_dir", filepath.Join("/run/pgvigil", c.Cluster.Name))
	c.StateDir = d.readDirectory(root, "state_dir", filepath.Join("/var/lib/pgvigil", c.Cluster.Name))
	c.PluginDir = d.readDirectory(root, "plugin_dir", c.loader.defaultPluginDir())
	if c.RunDir != "" && c.RunDir == c.StateDir {
		d.diags.errorf(
			root.placeOf("state_dir"),
			"state_dir and run_dir are the same",
			"The files in run_dir must disappear at a reboot, but the files in state_dir must stay.",
		)
	}
}

// maxSocketPath is the greatest length of a Unix socket's path. pluginSocket stands for the longest
// name of a plugin's socket.
const (
	maxSocketPath = 107
	pluginSocket  = "plugin0123456789"
)

// checkSocketPaths checks that the paths of all plugins' sockets below run_dir are short enough.
func (d *decoder) checkSocketPaths(c *Config, root *decoded) {
	longest := ""
	for _, p := range c.Plugins() {
		if path := filepath.Join(c.RunDir, "plugins", p.Name, pluginSocket); len(path) > len(longest) {
			longest = path
		}
	}
	if over := len(longest) - maxSocketPath; over > 0 {
		d.diags.errorf(
			root.placeOf("run_dir"),
			"run_dir is too long",
			"run_dir contains sockets, such as %s. The path of a socket may have at most %d "+
				"bytes, so run_dir must be %d bytes shorter.",
			longest,
			maxSocketPath,
			over,
		)
	}
}

// readDirectory returns a directory setting as a clean path, or the default if it is not set. It
// reports an error if the path is not absolute.
func (d *decoder) readDirectory(root *decoded, name, standard string) string {
	if !root.seen[name] {
		return standard
	}
	d.checkAbsolute(root, name)
	return filepath.Clean(root.text(name))
}

// defaultPluginDir returns the directory "plugins" beside the running program. If there is none, it
// returns the directory that packages use.
func (l *Loader) defaultPluginDir() string {
	const packaged = "/usr/libexec/pgvigil/plugins"
	exe, err := l.Executable()
	if err != nil {
		return packaged
	}
	beside := filepath.Join(filepath.Dir(exe), "plugins")
	if info, err := os.Stat(beside); err != nil || !info.IsDir() {
		return packaged
	}
	return beside
}
