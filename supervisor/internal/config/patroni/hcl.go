// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"
)

// block is a block of pgvigil's configuration.
type block struct {
	kind, label string
	attributes  []attribute
	blocks      []*block
}

// attribute has a name and a value of type string, bool, int64, []string or object.
type attribute struct {
	name  string
	value any
}

// object is the value of an attribute such as parameters.
type object []entry

// entry is a name in an object. If there is a comment, it is written above the entry.
type entry struct{ name, value, comment string }

// set sets an attribute.
func (b *block) set(name string, value any) {
	i := slices.IndexFunc(b.attributes, func(a attribute) bool { return a.name == name })
	if i < 0 {
		b.attributes = append(b.attributes, attribute{name, value})
		return
	}
	b.attributes[i].value = value
}

// value returns the value of an attribute, or nil if it is not set.
func (b *block) value(name string) any {
	for _, a := range b.attributes {
		if a.name == name {
			return a.value
		}
	}
	return nil
}

// inner returns the block of a kind inside b. It creates the block if there is none.
func (b *block) inner(kind string) *block {
	for _, i := range b.blocks {
		if i.kind == kind {
			return i
		}
	}
	b.blocks = append(b.blocks, &block{kind: kind})
	return b.blocks[len(b.blocks)-1]
}

// isEmpty reports whether the block has no content.
func (b *block) isEmpty() bool { return len(b.attributes)+len(b.blocks) == 0 }

// write writes the attributes of the block, and then the blocks inside it.
func (b *block) write(text *strings.Builder) {
	text.WriteString(b.kind + " ")
	if b.label != "" {
		text.WriteString(quoteHCL(b.label) + " ")
	}
	text.WriteString("{\n")
	for _, a := range b.attributes {
		text.WriteString(a.name + " = " + formatValue(a.value) + "\n")
	}
	for n, i := range b.blocks {
		if n+len(b.attributes) > 0 {
			text.WriteString("\n")
		}
		i.write(text)
	}
	text.WriteString("}\n")
}

func formatValue(value any) string {
	switch v := value.(type) {
	case string:
		return quoteHCL(v)
	case []string:
		return formatList(v)
	case object:
		return v.format()
	}
	return fmt.Sprint(value)
}

// formatList writes a short list into one line, and each element of a long list into its own line.
func formatList(list []string) string {
	const longest = 60
	var elements []string
	for _, text := range list {
		elements = append(elements, quoteHCL(text))
	}
	if line := strings.Join(elements, ", "); len(line) <= longest {
		return "[" + line + "]"
	}
	return "[\n" + strings.Join(elements, ",\n") + ",\n]"
}

func (o object) format() string {
	var b strings.Builder
	b.WriteString("{\n")
	for _, e := range o {
		if e.comment != "" {
			b.WriteString("\n# " + e.comment + "\n")
		}
		name := e.name
		if !hclsyntax.ValidIdentifier(name) {
			name = quoteHCL(name)
		}
		b.WriteString(name + " = " + quoteHCL(e.value) + "\n")
	}
	return b.String() + "}"
}

// quoteHCL returns a string as HCL writes it.
func quoteHCL(s string) string { return string(hclwrite.TokensForValue(cty.StringVal(s)).Bytes()) }

// replaceControl replaces a control character that is no white space. Such characters could change
// the terminal of a person who looks at the file.
func replaceControl(r rune) rune {
	if unicode.IsControl(r) && !unicode.IsSpace(r) {
		return '?'
	}
	return r
}

// comment is text for the comment at the top of the file.
type comment struct{ strings.Builder }

// add adds a paragraph, and wraps its lines. Each line begins with the indentation.
func (c *comment) add(indent, text string) {
	const width = 100
	line := "#" + indent
	for _, word := range strings.Fields(strings.Map(replaceControl, text)) {
		if len(line)+1+len(word) > width && line != "#"+indent {
			c.WriteString(line + "\n")
			line = "#" + indent
		}
		line += " " + word
	}
	c.WriteString(line + "\n")
}
