// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

const referencePage = "../../../docs/configuration.md"

// tablePattern matches a generated table of the reference, with the comments around it. The group
// is the path of the block.
var tablePattern = regexp.MustCompile(`(?s)<!-- settings: ([a-z0-9_. ]+) -->\n.*?<!-- end -->`)

// TestReferenceTables ensures that the tables in the reference documentation match the schemas, and
// that no table is missing. With -update it writes the tables: see make generate.
func TestReferenceTables(t *testing.T) {
	text, err := os.ReadFile(referencePage)
	if err != nil {
		t.Fatal(err)
	}
	tables := referenceTables(t)
	var shown []string
	got := tablePattern.ReplaceAllStringFunc(string(text), func(old string) string {
		path := tablePattern.FindStringSubmatch(old)[1]
		shown = append(shown, path)
		return fmt.Sprintf("<!-- settings: %s -->\n%s<!-- end -->", path, tables[path])
	})
	for path := range tables {
		if !slices.Contains(shown, path) {
			t.Errorf("the reference has no table for %s: add <!-- settings: %s --> and <!-- end -->", path, path)
		}
	}
	for _, path := range shown {
		if tables[path] == "" {
			t.Errorf("the reference has a table for %s, which no schema has", path)
		}
	}
	golden.Compare(t, referencePage, got)
}

// Ensure the first example in the reference documentation is a valid configuration.
func TestReferenceExample(t *testing.T) {
	text, err := os.ReadFile(referencePage)
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(text), "```hcl\n")
	example, _, _ := strings.Cut(after, "```")
	if c := mustLoad(t, example); c.Cluster.Name != "demo" || c.Server.Host != "10.0.0.1" {
		t.Errorf("%+v", c)
	}
}

// referenceTables returns the tables of the reference documentation, by the path of the block.
func referenceTables(t *testing.T) map[string]string {
	t.Helper()
	root := *rootSchema()
	tables := map[string]string{"top level": attributeTable(t, root, false), "blocks": blockTable(root)}
	addTables(t, tables, "", root, false)
	addTables(t, tables, "", Block{Blocks: []NestedBlock{
		{Type: blockPlugin, Body: pluginSchema(), Restart: true, Description: "How the plugin is run."},
		{Type: blockPostgres, Body: postgresSchema(), Description: "The PostgreSQL server of this host."},
		{Type: "dcs.etcd", Body: PluginSchema("etcd"), Description: "The DCS."},
		{Type: "router.haproxy", Body: PluginSchema("haproxy"), Description: "The router HAProxy."},
		{Type: "router.keepalived", Body: PluginSchema("keepalived"), Description: "The router Keepalived."},
		{Type: "router.pgbouncer", Body: PluginSchema("pgbouncer"), Description: "The router PgBouncer."},
		{Type: "router.exec", Body: PluginSchema("exec"), Description: "Commands of the site."},
	}}, false)
	return tables
}

// addTables adds the tables of the blocks inside a block.
func addTables(t *testing.T, tables map[string]string, prefix string, schema Block, restart bool) {
	t.Helper()
	for _, n := range schema.Blocks {
		if n.Opaque {
			continue
		}
		if n.Description == "" {
			t.Errorf("block %s%s: no description", prefix, n.Type)
		}
		tables[prefix+n.Type] = attributeTable(t, n.Body, restart || n.Restart)
		addTables(t, tables, prefix+n.Type+".", n.Body, restart || n.Restart)
	}
}

func blockTable(schema Block) string {
	out := "\n| block | may stand | |\n|---|---|---|\n"
	for _, n := range schema.Blocks {
		head, often := n.Type, "once"
		for _, l := range n.Labels {
			head += fmt.Sprintf(" %q", l)
		}
		if n.Repeated {
			often = "more than once"
		}
		if n.Required {
			often += ", required"
		}
		out += fmt.Sprintf("| `%s` | %s | %s |\n", head, often, escapeMarkdown(n.Description))
	}
	return out + "\n"
}

// attributeTable returns the table of a block's attributes. The column about restarts is left out
// if no attribute needs one. The argument restart says that all attributes need a restart.
func attributeTable(t *testing.T, schema Block, restart bool) string {
	t.Helper()
	needed := restart || slices.ContainsFunc(schema.Attributes, func(a Attribute) bool { return a.Restart })
	out := "\n| attribute | type | default | |\n|---|---|---|---|\n"
	if needed {
		out = "\n| attribute | type | default | restart | |\n|---|---|---|---|---|\n"
	}
	for _, a := range schema.Attributes {
		if a.Description == "" {
			t.Errorf("attribute %s: no description", a.Name)
		}
		cells := []string{"`" + a.Name + "`", typeName(a.Type), formatDefault(t, a)}
		if needed {
			cells = append(cells, map[bool]string{true: "yes"}[restart || a.Restart])
		}
		cells = append(cells, joinSentences(escapeMarkdown(a.Description), describeLimits(a)))
		out += "| " + strings.Join(cells, " | ") + " |\n"
	}
	return out + "\n"
}

func typeName(t Type) string {
	return map[Type]string{
		String: "string", Number: "number", Bool: "boolean", Duration: "duration", Size: "size", StringList: "list",
		StringMap: "object",
	}[t]
}

// formatDefault returns the default of an attribute as it is written in a configuration.
func formatDefault(t *testing.T, a Attribute) string {
	t.Helper()
	if a.Required {
		return "required"
	}
	if a.Default == "" {
		return ""
	}
	data, err := decodeDefault(a.Type, []byte(a.Default))
	if err != nil {
		t.Errorf("attribute %s: default: %v", a.Name, err)
	}
	text := a.Default
	if n, is := data.(int64); is {
		text = quoteNumber(a.Type, float64(n))
	}
	return "`" + text + "`"
}

// quoteNumber returns a number as it is written in a configuration.
func quoteNumber(typ Type, n float64) string {
	switch typ {
	case Duration:
		text := time.Duration(n).String()
		for _, zero := range []string{"m0s", "h0m"} {
			if strings.HasSuffix(text, zero) {
				text = text[:len(text)-2]
			}
		}
		return `"` + text + `"`
	case Size:
		if n > 0 {
			return `"` + formatNumber(typ, n) + `"`
		}
	}
	return formatNumber(typ, n)
}

// describeLimits returns a sentence about the values that are allowed.
func describeLimits(a Attribute) string {
	var values []string
	for _, text := range a.OneOf {
		value, _ := json.Marshal(text)
		values = append(values, "`"+string(value)+"`")
	}
	switch {
	case len(values) > 0:
		return "One of " + strings.Join(values, ", ") + "."
	case a.Maximum != nil && a.Minimum != nil:
		return fmt.Sprintf("From `%s` to `%s`.", quoteNumber(a.Type, *a.Minimum), quoteNumber(a.Type, *a.Maximum))
	case a.Maximum != nil:
		return fmt.Sprintf("At most `%s`.", quoteNumber(a.Type, *a.Maximum))
	case a.Minimum != nil && *a.Minimum > 0:
		return fmt.Sprintf("At least `%s`.", quoteNumber(a.Type, *a.Minimum))
	}
	return ""
}

// escapeMarkdown escapes characters that have a special meaning in Markdown.
func escapeMarkdown(text string) string {
	return strings.NewReplacer("|", `\|`, "<", "&lt;", "*", `\*`).Replace(text)
}
