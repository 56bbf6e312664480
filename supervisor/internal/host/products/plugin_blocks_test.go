// SPDX-License-Identifier: Apache-2.0

package products

import (
	"reflect"
	"slices"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
)

// TestRenderReadsThePluginsBlocks ensures that the schemas of the plugins contain the settings that
// render reads.
func TestRenderReadsThePluginsBlocks(t *testing.T) {
	for name, part := range map[string]any{
		"haproxy": haproxyBlock{}, "keepalived": keepalivedBlock{}, "pgbouncer": pgbouncerBlock{},
	} {
		t.Run(name, func(t *testing.T) { isPart(t, reflect.TypeOf(part), config.PluginSchema(name)) })
	}
}

func isPart(t *testing.T, part reflect.Type, whole config.Block) {
	t.Helper()
	for i := range part.NumField() {
		name := part.Field(i).Tag.Get("json")
		block := slices.IndexFunc(whole.Blocks, func(n config.NestedBlock) bool { return n.Type == name })
		switch {
		case block >= 0:
			isPart(t, part.Field(i).Type, whole.Blocks[block].Body)
		case !slices.ContainsFunc(whole.Attributes, func(a config.Attribute) bool { return a.Name == name }):
			t.Errorf("the plugin has no attribute %s", name)
		}
	}
}
