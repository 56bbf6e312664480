// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"strconv"

	"github.com/hashicorp/hcl/v2"
)

// DecodePlugin decodes the body of a plugin's block according to the plugin's schema. It returns
// the JSON object that the plugin protocol describes, with the defaults. The PathIndex finds the
// file and line for the plugin's own diagnostics. The JSON has no entry for a nested block that is
// missing, not even its defaults. If the diagnostics have an error, the JSON is nil.
func (c *Config) DecodePlugin(block PluginBlock, schema Block) ([]byte, PathIndex, *Diagnostics) {
	diags := &Diagnostics{sources: c.sources}
	paths := PathIndex{root: block.header, places: map[string]hcl.Range{}}
	if block.body == nil {
		diags.errorf(hcl.Range{}, "No such block", "The configuration has no block for the plugin %q.", block.Name)
		return nil, paths, diags
	}
	d := c.loader.newDecoder(c.sources, diags)
	body := d.decodeBody(&schema, block.pluginBody(), block.header, block.String())
	paths.addBody(body, nil)
	diags.sortByPlace()
	if diags.HasErrors() {
		return nil, paths, diags
	}
	text, err := json.Marshal(body.jsonObject(&schema))
	if err != nil {
		diags.errorf(block.header, "The block cannot be sent to the plugin", "%v.", err)
		return nil, paths, diags
	}
	return text, paths, diags
}

// jsonObject returns the body in the form that the plugin protocol needs.
func (b *decoded) jsonObject(schema *Block) map[string]any {
	out := map[string]any{}
	for i, l := range b.labels {
		out["_label"+strconv.Itoa(i+1)] = l.text
	}
	for name, v := range b.values {
		out[name] = v.data
	}
	for i := range schema.Blocks {
		n := &schema.Blocks[i]
		found := b.blocks[n.Type]
		if len(found) == 0 {
			continue
		}
		if !n.Repeated {
			out[n.Type] = found[0].jsonObject(&n.Body)
			continue
		}
		all := make([]any, len(found))
		for j, x := range found {
			all[j] = x.jsonObject(&n.Body)
		}
		out[n.Type] = all
	}
	return out
}
