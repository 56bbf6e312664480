// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni/patronitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// tablePattern matches a generated table of the page, with the comments around it. The group is the
// name of the table.
var tablePattern = regexp.MustCompile(`(?s)<!-- (patroni\.yml: [a-z0-9_. ]+|patronictl|REST) -->\n.*?<!-- end -->`)

// TestDocumentation ensures that the page has all settings, commands and REST calls. With -update
// it writes the tables: see make generate.
func TestDocumentation(t *testing.T) {
	tables := map[string]string{}
	for _, r := range groupRows(documentedRows()) {
		tables[r.table] += fmt.Sprintf("| %s | %s | %s |\n", r.names, r.answer, r.text)
	}
	got := tablePattern.ReplaceAllStringFunc(patronitest.ReadPage(t), func(old string) string {
		name := tablePattern.FindStringSubmatch(old)[1]
		rows := tables[name]
		delete(tables, name)
		return fmt.Sprintf("<!-- %s -->\n\n| Patroni | | in pgvigil |\n|---|---|---|\n%s\n<!-- end -->", name, rows)
	})
	for name := range tables {
		t.Errorf("the page has no table: add <!-- %s --> and <!-- end -->", name)
	}
	golden.Compare(t, patronitest.Page, got)
}

// documentedRow is a row of the documentation.
type documentedRow struct {
	table, names string
	answer       Answer
	text         string
}

func documentedRows() []documentedRow {
	var out []documentedRow
	for _, s := range Settings() {
		section, name := splitSection(s.Name)
		out = append(out, documentedRow{"patroni.yml: " + section, "`" + name + "`", s.Answer, s.explanation()})
	}
	for _, c := range Commands() {
		command, options := c.split()
		names := command
		if len(options) > 0 {
			names = strings.TrimSpace(command + " " + strings.Join(options, "`, `"))
		}
		out = append(out, documentedRow{"patronictl", "`" + names + "`", c.Answer, c.Text})
	}
	for _, c := range Calls() {
		out = append(out, documentedRow{"REST", "`" + c.Name + "`", c.Answer, c.Text})
	}
	return out
}

// groupRows joins neighbouring rows with the same text. Commands keep their own rows.
func groupRows(rows []documentedRow) []documentedRow {
	var out []documentedRow
	for _, r := range rows {
		if n := len(out); n > 0 && r.table != "patronictl" && out[n-1].table == r.table &&
			out[n-1].answer == r.answer && out[n-1].text == r.text {
			out[n-1].names += ", " + r.names
			continue
		}
		out = append(out, r)
	}
	return out
}

// splitSection splits a path into the section of the page and the name that the page shows.
func splitSection(path string) (section, name string) {
	for _, section := range []string{"bootstrap.dcs", "postgresql.parameters", "postgresql.authentication"} {
		if name, is := strings.CutPrefix(path, section+"."); is {
			return section, strings.TrimPrefix(name, "*.")
		}
	}
	section, name, is := strings.Cut(path, ".")
	if !is {
		return "top level", path
	}
	return section, name
}

// explanation says where the setting is in pgvigil, and then the text of the row.
func (s *Setting) explanation() string {
	parts := strings.Split(s.Becomes, ".")
	slices.Reverse(parts)
	place := strings.ReplaceAll("`"+strings.Join(parts, "` in `")+"`", "`router`", "`router \"exec\"`")
	switch {
	case s.Becomes == "" || parts[0] == "*":
		return s.Text
	case slices.Contains(parts, "*"):
		place = "`" + parts[0] + "` in the block of the role"
	}
	if s.Text == "" {
		return place
	}
	return place + ". " + s.Text
}

// TestEverySettingIsTested ensures that the samples in testdata contain every setting of the table.
func TestEverySettingIsTested(t *testing.T) {
	files, err := filepath.Glob("testdata/*.yml")
	if err != nil {
		t.Fatal(err)
	}
	table, found := Settings(), map[*Setting][]match{}
	for _, file := range files {
		config, err := Load(file, nil)
		if err != nil {
			t.Fatal(err)
		}
		c := &conversion{table: table}
		c.collect(c.effectiveSettings(config.root, ""), nil, found)
	}
	for i := range table {
		if found[&table[i]] == nil {
			t.Errorf("no sample has %s", table[i].Name)
		}
	}
}

// TestYesMeansConverted ensures that the importer writes something into pgvigil.hcl for every
// setting to which the page answers yes.
func TestYesMeansConverted(t *testing.T) {
	files, err := filepath.Glob("testdata/*.yml")
	if err != nil {
		t.Fatal(err)
	}
	converted, table := map[string]bool{}, Settings()
	for _, file := range files {
		config, err := Load(file, nil)
		if err != nil {
			t.Fatal(err)
		}
		root := (&conversion{table: table}).effectiveSettings(config.root, "")
		found, nothing := map[*Setting][]match{}, convertOnly(root, nil)
		(&conversion{table: table}).collect(root, nil, found)
		for setting, matches := range found {
			section, name := splitSection(setting.Name)
			for _, m := range matches {
				if id := section + "." + name; !converted[id] {
					converted[id] = convertOnly(root, &m) != nothing
				}
			}
		}
	}
	for section := range sectionsOfPage() {
		for _, row := range patronitest.ReadTable(t, "patroni.yml: "+section) {
			for _, name := range row.Names {
				if row.Answer == string(Yes) && !converted[section+"."+name] {
					t.Errorf("the page promises %s in %s, but the importer does not convert this setting", name, section)
				}
			}
		}
	}
}

func sectionsOfPage() map[string]bool {
	out := map[string]bool{}
	for _, s := range Settings() {
		section, _ := splitSection(s.Name)
		out[section] = true
	}
	return out
}

// convertOnly converts one setting of a configuration. It returns the blocks of pgvigil.hcl and the
// secrets.
func convertOnly(root *tree, m *match) string {
	c := &conversion{root: root, table: Settings()}
	if m != nil {
		c.convert(*m)
	}
	c.complete()
	var text strings.Builder
	for _, b := range c.file.blocks {
		b.write(&text)
	}
	return text.String() + fmt.Sprint(c.result.Secrets)
}

// TestManagedParameters ensures that the table knows all parameters that the PostgreSQL plugin does
// not accept in parameters.
func TestManagedParameters(t *testing.T) {
	const source = "../../../../plugins/postgres/internal/config/managed_parameters.go"
	file, err := parser.ParseFile(token.NewFileSet(), source, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	known := 0
	ast.Inspect(file, func(n ast.Node) bool {
		variable, is := n.(*ast.ValueSpec)
		if !is || variable.Names[0].Name != "managedParameters" {
			return true
		}
		for _, pair := range variable.Values[0].(*ast.CompositeLit).Elts {
			name, err := strconv.Unquote(pair.(*ast.KeyValueExpr).Key.(*ast.BasicLit).Value)
			if err != nil {
				t.Fatal(err)
			}
			known++
			if s := findSetting(Settings(), []string{"postgresql", "parameters", name}); strings.HasSuffix(s.Name, "*") {
				t.Errorf("pgvigil manages %s, so the table needs a row for it", name)
			}
		}
		return false
	})
	if known == 0 {
		t.Error("no managed parameters found")
	}
}
