// SPDX-License-Identifier: Apache-2.0

package products

import (
	"context"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/provision"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/render"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// Site describes all products that this host runs.
func (r *Host) Site(ctx context.Context) (s provision.Site, err error) {
	cfg := r.cfg
	s = provision.Site{Config: cfg, Platform: r.platform, Instance: r.instance, Interface: interfaceWith(cfg.Server.Host)}
	var diags *config.Diagnostics
	if s.Embedded, diags = cfg.DecodeEmbedded(); diags.HasErrors() {
		return s, failure.Config{Diagnostics: diags}
	}
	peers, _, _ := r.etcdPeers() // without valid endpoints, no etcd on this host is known
	hasEtcd := s.Embedded == nil && slices.ContainsFunc(peers, func(p render.EtcdMember) bool { return p.Host == cfg.Server.Host })
	s.Etcd = describeIf(ctx, hasEtcd, r.Etcd, &err)
	s.HAProxy = describeIf(ctx, !r.lacksRouter("haproxy"), r.HAProxy, &err)
	s.Keepalived = describeIf(ctx, !r.lacksRouter("keepalived"), r.Keepalived, &err)
	s.PgBouncer = describeIf(ctx, !r.lacksRouter("pgbouncer"), r.PgBouncer, &err)
	s.Firewalld = describeIf(ctx, provision.IsRunning(ctx, "firewalld"), r.Firewalld, &err)
	if s.PgBouncer != nil && err == nil {
		console, _ := r.pgbouncerBlock() // PgBouncer has read both blocks
		pooler, _ := r.poolerBlock()
		s.Logins = slices.DeleteFunc([]provision.Login{
			{User: s.PgBouncer.Admin, Password: console.Password, PasswordFile: console.PasswordFile},
			{User: pooler.Username, Password: pooler.Password, PasswordFile: pooler.PasswordFile},
		}, func(l provision.Login) bool { return l.Password == "" && l.PasswordFile == "" })
	}
	return s, err
}

// describeIf returns nil for a product that is not used, and after an error.
func describeIf[T any](ctx context.Context, used bool, describe func(context.Context) (T, error), firstError *error) *T {
	if !used || *firstError != nil {
		return nil
	}
	described, err := describe(ctx)
	*firstError = err
	return &described
}
