// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
)

// Only give_back.go uses these declarations.

const answerTimeout = 10 * time.Second

type client struct{ *rest.Client }

func (c *client) fetchStatus(ctx context.Context) (*api.Status, error) { return c.Status(ctx) }

func (a *App) clientWithStatus(ctx context.Context) (*client, *api.Status, error) {
	c, s, err := a.connectWithStatus(ctx)
	return &client{c}, s, err
}

func (c *client) forMember(s *api.Status, name string) (*client, error) {
	only, err := c.ForMember(s, name)
	return &client{only}, err
}

func (c *client) sendChange(ctx context.Context, method, path string, body, into any) error {
	return c.Send(ctx, method, path, body, into)
}
