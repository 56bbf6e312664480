// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// FuzzConvert ensures that every YAML file becomes HCL without syntax errors.
func FuzzConvert(f *testing.F) {
	files, err := filepath.Glob("testdata/*.yml")
	if err != nil {
		f.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Add([]byte("bootstrap: x\npostgresql: [y]\netcd3: z\ntags: {a b: c}\nscope: \"a\\nb\"\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		root, err := parseYAML("patroni.yml", text)
		if err != nil {
			return
		}
		c := &Config{path: "patroni.yml", root: root}
		c.REST()
		c.Conninfo()
		for _, running := range []*Running{nil, {dynamic: root, HBA: string(text)}} {
			result := Convert(c, running, "/run/postgresql")
			if _, diags := hclsyntax.ParseConfig(result.HCL, "pgvigil.hcl", hcl.InitialPos); diags.HasErrors() {
				t.Errorf("%v\n%s", diags, result.HCL)
			}
		}
	})
}
