// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"fmt"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
)

func (d *decoder) reportUnknownAttribute(schema *Block, a *hclsyntax.Attribute, where string) {
	summary := fmt.Sprintf("Unknown attribute %q", a.Name)
	if where != "" {
		summary += " in " + where
	}
	d.diags.errorf(a.NameRange, summary, cmp.Or(
		blockHint(schema, a.Name),
		patroni.Hint(a.Name, where),
		didYouMean(a.Name, schema.AttributeNames()),
		similarBlockHint(schema, a.Name),
		otherBlockHint(a.Name, where),
		allowedNamesHint(schema.AttributeNames(), "attributes"),
	))
}

func (d *decoder) reportUnknownBlock(schema *Block, b *hclsyntax.Block, where string) {
	if src := d.sources.findFile(b.TypeRange.Filename); src != nil && src.broken &&
		rootSchema().FindBlock(b.Type) != nil {
		return // the brace that is missing before this attribute was already reported
	}
	summary := fmt.Sprintf("Unknown block %q", b.Type)
	if where != "" {
		summary += " in " + where
	}
	attribute := ""
	if schema.FindAttribute(b.Type) != nil {
		attribute = fmt.Sprintf("%q is an attribute: write %s = …", b.Type, b.Type)
	}
	d.diags.errorf(b.TypeRange, summary, cmp.Or(
		attribute,
		patroni.Hint(b.Type, where),
		didYouMean(b.Type, schema.BlockTypes()),
		allowedNamesHint(schema.BlockTypes(), "blocks"),
	))
}

// warnMisspelling warns about an attribute that looks like a misspelt known name, in a block that
// also allows other names.
func (d *decoder) warnMisspelling(schema *Block, a *hclsyntax.Attribute, where string) {
	if hint := cmp.Or(patroni.Hint(a.Name, where), didYouMean(a.Name, schema.AttributeNames())); hint != "" {
		d.diags.warnf(a.NameRange, fmt.Sprintf("pgvigil does not use %q in %s", a.Name, where), hint)
	}
}

func blockHint(schema *Block, name string) string {
	if schema.FindBlock(name) == nil {
		return ""
	}
	return fmt.Sprintf("%q is a block: write %s { … } without an equals sign.", name, name)
}

func similarBlockHint(schema *Block, name string) string {
	if n := nearestName(name, schema.BlockTypes()); n != "" {
		return fmt.Sprintf("Did you mean the block %s { … }?", n)
	}
	return ""
}

// otherBlockHint returns a hint if another block of the core has an attribute with this name.
func otherBlockHint(name, where string) string {
	root := rootSchema()
	for _, b := range root.Blocks {
		if b.Type != where && b.Body.FindAttribute(name) != nil {
			return fmt.Sprintf("%q belongs in the %s block.", name, b.Type)
		}
	}
	if where != "" && root.FindAttribute(name) != nil {
		return fmt.Sprintf("%q belongs outside of all blocks.", name)
	}
	return ""
}

func allowedNamesHint(names []string, what string) string {
	const most = 13
	switch {
	case len(names) == 0:
		return "No " + what + " are allowed here."
	case len(names) > most:
		return ""
	}
	return fmt.Sprintf("These %s are allowed here: %s.", what, quoteAnd(names))
}
