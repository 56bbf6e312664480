// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// maxNesting limits how deep blocks may be nested.
const maxNesting = 16

// FromJSON reads a schema in the form in which plugins print it.
func FromJSON(text []byte) (Block, error) {
	var b pluginv1.Block
	if err := protojson.Unmarshal(text, &b); err != nil {
		return Block{}, err
	}
	return FromProtocol(&b)
}

// FromProtocol reads a schema that a plugin has sent.
func FromProtocol(b *pluginv1.Block) (Block, error) { return readBlock(b, maxNesting) }

func readBlock(b *pluginv1.Block, depth int) (Block, error) {
	if depth == 0 {
		return Block{}, fmt.Errorf("blocks are nested deeper than %d", maxNesting)
	}
	var block Block
	for _, a := range b.GetAttributes() {
		attribute, err := readAttribute(a)
		if err != nil {
			return Block{}, err
		}
		block.Attributes = append(block.Attributes, attribute)
	}
	for _, n := range b.GetBlocks() {
		body, err := readBlock(n.GetBody(), depth-1)
		if err != nil {
			return Block{}, fmt.Errorf("block %q: %w", n.GetType(), err)
		}
		block.Blocks = append(block.Blocks, NestedBlock{
			Type: n.GetType(), Labels: n.GetLabels(), Required: n.GetRequired(), Repeated: n.GetRepeated(),
			Body: body, Description: n.GetDescription(),
		})
	}
	return block, nil
}

func readAttribute(a *pluginv1.Attribute) (Attribute, error) {
	types := map[pluginv1.Type]Type{
		pluginv1.Type_TYPE_STRING:      String,
		pluginv1.Type_TYPE_NUMBER:      Number,
		pluginv1.Type_TYPE_BOOL:        Bool,
		pluginv1.Type_TYPE_DURATION:    Duration,
		pluginv1.Type_TYPE_SIZE:        Size,
		pluginv1.Type_TYPE_STRING_LIST: StringList,
		pluginv1.Type_TYPE_STRING_MAP:  StringMap,
	}
	if types[a.GetType()] == 0 {
		return Attribute{}, fmt.Errorf("attribute %q: this supervisor does not know the type %s",
			a.GetName(), a.GetType())
	}
	return Attribute{
		Name: a.GetName(), Type: types[a.GetType()], Required: a.GetRequired(), Default: a.GetDefaultJson(),
		Description: a.GetDescription(), Sensitive: a.GetSensitive(), OneOf: a.GetOneOf(),
		Minimum: a.Minimum, Maximum: a.Maximum,
	}, nil
}
