// SPDX-License-Identifier: Apache-2.0

package config

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// TestPluginSchemas ensures that the stored schemas match the schemas of the plugins. With -update
// it writes the stored schemas: see make generate.
func TestPluginSchemas(t *testing.T) {
	files, err := filepath.Glob("schemas/*.json")
	if err != nil || len(files) < 5 {
		t.Fatalf("%q: %v", files, err)
	}
	for _, file := range files {
		plugin := strings.TrimSuffix(filepath.Base(file), ".json")
		t.Run(plugin, func(t *testing.T) { golden.Compare(t, file, printSchema(t, plugin)) })
	}
}

// printSchema runs a plugin that prints its schema. It normalizes the white space, which differs
// between builds.
func printSchema(t *testing.T, plugin string) string {
	t.Helper()
	var stderr, compact, out bytes.Buffer
	cmd := exec.Command("go", "run", "./plugins/"+plugin, "--schema")
	cmd.Dir, cmd.Stderr = "../../..", &stderr
	text, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, stderr.String())
	}
	if err := json.Compact(&compact, text); err != nil {
		t.Fatal(err)
	}
	if err := json.Indent(&out, compact.Bytes(), "", "  "); err != nil {
		t.Fatal(err)
	}
	return out.String() + "\n"
}
