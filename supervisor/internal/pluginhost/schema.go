// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"fmt"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/schema"
)

// askSchema asks the plugin for the schema of its block.
func (s *session) askSchema(ctx context.Context) (schema.Block, error) {
	answer, err := s.base.Schema(ctx, &pluginv1.SchemaRequest{})
	if err != nil {
		return schema.Block{}, fmt.Errorf("schema of plugin: %w", err)
	}
	block, err := schema.FromProtocol(answer.GetBody())
	if err != nil {
		return schema.Block{}, refusef("schema of plugin %s: %w", s.spec.Name, err)
	}
	return block, nil
}
