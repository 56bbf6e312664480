// SPDX-License-Identifier: Apache-2.0

package config

import (
	"embed"
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/config/schema"
)

// pluginSchemas contains the schemas as the plugins print them: see make generate.
//
//go:embed schemas/*.json
var pluginSchemas embed.FS

// PluginSchema returns the schema of a plugin that comes with pgvigil, such as "etcd". It is for
// code that needs parts of a block while the plugin does not run. The body of the whole block is
// checked with the schema that the running plugin sends.
func PluginSchema(plugin string) Block {
	text, err := pluginSchemas.ReadFile("schemas/" + plugin + ".json")
	if err != nil {
		panic(err) // the plugin does not come with pgvigil
	}
	block, err := schema.FromJSON(text)
	if err != nil {
		panic(fmt.Sprintf("schema of plugin %s: %v", plugin, err))
	}
	return block
}
