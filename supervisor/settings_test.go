// SPDX-License-Identifier: Apache-2.0

package supervisor_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const configPackage = "github.com/pgvigil/pgvigil/supervisor/internal/config"

// TestSettingsAreRead ensures that each setting has an effect: the supervisor reads each field of
// the configuration, and the core reads each field of its policy. The test compares names, and does
// not know their types. So it overlooks a field that nobody reads if a field that somebody reads
// has the same name.
func TestSettingsAreRead(t *testing.T) {
	config, core := parseDirectory(t, "internal/config"), parseDirectory(t, "internal/core")
	// The decoder derives another field from these.
	derived := []string{
		"Config.PluginDir",      // used by PluginBlock.Command
		"Watchdog.SafetyMargin", // used by Watchdog.Timeout
	}
	for _, field := range unreadFields(config, "Config", readersOfConfig(t)) {
		// The block routing is only for the commands render and setup.
		if !slices.Contains(derived, field) && !strings.Contains(field, "Routing") {
			t.Errorf("nobody outside of config and cli reads the setting in %s", field)
		}
	}
	// The policy contains the member's own record, and only reports read some parts of this record.
	readers := slices.Concat(core, parseDirectory(t, "internal/report/notifications"), parseDirectory(t, "internal/report/health"))
	for _, field := range unreadFields(core, "Policy", readers) {
		t.Errorf("the core does not read %s", field)
	}
}

// TestUnreadSettingIsFound ensures that the test above notices a setting without effect.
func TestUnreadSettingIsFound(t *testing.T) {
	config := parseText(t, `package config
		type Config struct { Log Log; Tags Tags; TTL, Forgotten int; private int }
		type Log struct { Level, Colour string }
		type Tags struct { NoSync, Written bool }
		func (c *Config) Policy() int { return c.TTL + c.Tags.published() }
		func (t Tags) published() int { if t.NoSync { return 1 }; return 0 }
		func (c *Config) Unused() string { return c.Log.Colour }
		func decode(c *Config) { if c.Forgotten == 0 { c.Forgotten = 1 } }`)
	reader := parseText(t, `package daemon
		func run(c *config.Config) { c.Tags.Written = true; start(c.Policy(), c.Log.Level) }`)
	want := []string{"Config.Forgotten", "Log.Colour", "Tags.Written"}
	if got := unreadFields([]*ast.File{config}, "Config", []*ast.File{reader}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// readersOfConfig returns the files that import the configuration, except those of config and cli.
func readersOfConfig(t *testing.T) []*ast.File {
	t.Helper()
	var files []*ast.File
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || !d.IsDir():
			return err
		case path == "internal/config", path == "internal/cli", d.Name() == "testdata":
			return fs.SkipDir
		}
		for _, file := range parseDirectory(t, path) {
			if slices.ContainsFunc(file.Imports, func(i *ast.ImportSpec) bool { return i.Path.Value == `"`+configPackage+`"` }) {
				files = append(files, file)
			}
		}
		return nil
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("%d files that import the configuration: %v", len(files), err)
	}
	return files
}

func parseDirectory(t *testing.T, dir string) []*ast.File {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	var files []*ast.File
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

func parseText(t *testing.T, text string) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "example.go", text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// unreadFields returns the exported fields of a struct, and of its parts in the same package, that
// the readers do not read. A field also counts as read if a method that the readers call reads it.
func unreadFields(home []*ast.File, root string, readers []*ast.File) []string {
	structs, methods := map[string]*ast.StructType{}, []*ast.FuncDecl{}
	for _, file := range home {
		for _, d := range file.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				methods = append(methods, d)
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					if typ, is := spec.(*ast.TypeSpec); is {
						structs[typ.Name.Name], _ = typ.Type.(*ast.StructType)
					}
				}
			}
		}
	}
	fields := map[string][]string{}
	collectFields(structs, root, fields)
	read := map[string]bool{}
	for _, file := range readers {
		addReadNames(file, read)
	}
	for before := -1; before < len(read); {
		before = len(read)
		for _, m := range methods {
			if _, part := fields[receiverName(m)]; part && read[m.Name.Name] {
				addReadNames(m.Body, read)
			}
		}
	}
	var unread []string
	for typ, names := range fields {
		for _, name := range names {
			if !read[name] {
				unread = append(unread, typ+"."+name)
			}
		}
	}
	slices.Sort(unread)
	return unread
}

// collectFields collects the names of the exported fields of a struct and of the structs in it.
func collectFields(structs map[string]*ast.StructType, name string, fields map[string][]string) {
	if _, known := fields[name]; known || structs[name] == nil {
		return
	}
	fields[name] = []string{}
	for _, f := range structs[name].Fields.List {
		for _, id := range f.Names {
			if id.IsExported() {
				fields[name] = append(fields[name], id.Name)
			}
		}
		if len(f.Names) > 0 && !f.Names[0].IsExported() {
			continue
		}
		ast.Inspect(f.Type, func(n ast.Node) bool {
			if id, is := n.(*ast.Ident); is && id.Name != "Range" { // a position in a file is not a setting
				collectFields(structs, id.Name, fields)
			}
			return true
		})
	}
}

// addReadNames adds the names that follow a dot, except where a value is assigned to them.
func addReadNames(node ast.Node, read map[string]bool) {
	written := map[ast.Node]bool{}
	ast.Inspect(node, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, left := range n.Lhs {
				written[left] = true
			}
		case *ast.SelectorExpr:
			if !written[n] {
				read[n.Sel.Name] = true
			}
		}
		return true
	})
}

// receiverName returns the name of the type that a method belongs to.
func receiverName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	typ := f.Recv.List[0].Type
	if pointer, is := typ.(*ast.StarExpr); is {
		typ = pointer.X
	}
	if id, is := typ.(*ast.Ident); is {
		return id.Name
	}
	return ""
}
