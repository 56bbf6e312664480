// SPDX-License-Identifier: Apache-2.0

package config

import "github.com/pgvigil/pgvigil/supervisor/internal/config/schema"

// The schemas of this package consist of these types.
type (
	// Block is the schema of a body: the attributes and blocks that may be between the braces.
	Block = schema.Block
	// Attribute is the schema of one attribute.
	Attribute = schema.Attribute
	// NestedBlock is the schema of a block inside a body.
	NestedBlock = schema.NestedBlock
	// Type is the type of an attribute's value.
	Type = schema.Type
)

// The types of values.
const (
	String     = schema.String
	Number     = schema.Number
	Bool       = schema.Bool
	Duration   = schema.Duration
	Size       = schema.Size
	StringList = schema.StringList
	StringMap  = schema.StringMap
)
