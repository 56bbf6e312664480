// SPDX-License-Identifier: Apache-2.0

// Package schema describes what a block of the configuration may contain. The supervisor has the
// schemas of its own blocks. Each plugin sends the schema of its block.
package schema

// Type is the type of an attribute's value. It determines how the value is written in HCL and in
// the JSON for a plugin.
type Type int

// The types of values. The zero Type is never valid.
const (
	// String is a quoted string in HCL, and a string in JSON.
	String Type = iota + 1
	// Number is a number without quotes in HCL, and a number in JSON.
	Number
	// Bool is true or false.
	Bool
	// Duration is written as "10s" or "1m30s" in HCL. In JSON it is a number of nanoseconds.
	Duration
	// Size is written as 1024 or "16MB" in HCL; the units are powers of 1024. In JSON it is a
	// number of bytes.
	Size
	// StringList is a list of strings.
	StringList
	// StringMap is an object. Numbers and booleans in it are converted to strings.
	StringMap
)

// Block is the schema of a body: the attributes and blocks that may be between the braces.
type Block struct {
	Attributes []Attribute
	Blocks     []NestedBlock

	// AllowExtra accepts attributes that are not in the schema and reads them as strings. Otherwise
	// they are an error.
	AllowExtra bool
	// IgnoreUnknown ignores attributes and blocks that are not in the schema, because another
	// decoder reads them.
	IgnoreUnknown bool
}

// Attribute is the schema of one attribute.
type Attribute struct {
	Name string
	Type Type
	// Required means that a missing attribute is an error. Such an attribute cannot have a Default.
	Required bool
	// Default is the value of a missing attribute, in JSON. If Default is empty, a missing
	// attribute has no value.
	Default string
	// Description says in one sentence what the attribute does, and which unit it has.
	Description string
	// Sensitive means that the value is never printed.
	Sensitive bool
	// OneOf lists the strings that are allowed. If it is empty, any string is allowed.
	OneOf []string
	// Minimum and Maximum limit a number, a duration (in nanoseconds) or a size (in bytes). Nil
	// means no limit.
	Minimum, Maximum *float64
	// Restart means that a running supervisor cannot change the attribute: a change takes effect
	// when the supervisor is restarted.
	Restart bool
}

// NestedBlock is the schema of a block inside a body.
type NestedBlock struct {
	Type string
	// Labels are the names of the labels that must follow the type.
	Labels []string
	// Required means that a missing block is an error.
	Required bool
	// Repeated allows more than one block of this type.
	Repeated    bool
	Body        Block
	Description string
	// Restart means that a running supervisor cannot change anything in the block.
	Restart bool

	// Opaque means that the body is not decoded now. It is decoded later, with the schema of the
	// plugin.
	Opaque bool
}

// FindAttribute returns the attribute with a name, or nil if there is none.
func (b *Block) FindAttribute(name string) *Attribute {
	for i := range b.Attributes {
		if b.Attributes[i].Name == name {
			return &b.Attributes[i]
		}
	}
	return nil
}

// FindBlock returns the nested block of a type, or nil if there is none.
func (b *Block) FindBlock(typ string) *NestedBlock {
	for i := range b.Blocks {
		if b.Blocks[i].Type == typ {
			return &b.Blocks[i]
		}
	}
	return nil
}

// AttributeNames returns the names of all attributes.
func (b *Block) AttributeNames() []string {
	names := make([]string, len(b.Attributes))
	for i, a := range b.Attributes {
		names[i] = a.Name
	}
	return names
}

// BlockTypes returns the types of all nested blocks.
func (b *Block) BlockTypes() []string {
	types := make([]string, len(b.Blocks))
	for i, n := range b.Blocks {
		types[i] = n.Type
	}
	return types
}

// SensitiveNames returns the names of the sensitive attributes, also of those in nested blocks.
func (b *Block) SensitiveNames() []string {
	var names []string
	for _, a := range b.Attributes {
		if a.Sensitive {
			names = append(names, a.Name)
		}
	}
	for _, n := range b.Blocks {
		names = append(names, n.Body.SensitiveNames()...)
	}
	return names
}
