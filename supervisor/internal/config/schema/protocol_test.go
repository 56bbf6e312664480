// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"testing"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Ensure every type of the protocol has its own type here, and that an unknown type is an error.
func TestEveryTypeIsKnown(t *testing.T) {
	seen := map[Type]bool{}
	all := pluginv1.Type(0).Descriptor().Values().Len()
	for i := range all + 1 {
		b := &pluginv1.Block{Attributes: []*pluginv1.Attribute{{Name: "a", Type: pluginv1.Type(i)}}}
		got, err := FromProtocol(b)
		if known := i > 0 && i < all; known != (err == nil) {
			t.Errorf("type %d: %v", i, err)
		}
		if err != nil {
			continue
		}
		if typ := got.Attributes[0].Type; typ == 0 || seen[typ] {
			t.Errorf("type %d became %d", i, typ)
		} else {
			seen[typ] = true
		}
	}
}

// Ensure a schema whose blocks are nested too deeply is an error.
func TestDeepNestingIsRefused(t *testing.T) {
	b := &pluginv1.Block{}
	for range maxNesting {
		b = &pluginv1.Block{Blocks: []*pluginv1.NestedBlock{{Type: "x", Body: b}}}
	}
	if _, err := FromProtocol(b); err == nil {
		t.Error("accepted")
	}
	if _, err := FromProtocol(b.GetBlocks()[0].GetBody()); err != nil {
		t.Error(err)
	}
}
