// SPDX-License-Identifier: Apache-2.0

package deployment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// WaitReady waits until the cluster is healthy and clients can reach it. Exactly one host must
// have the virtual address. Every port must forward to the right kind of server, at the virtual
// address and on each host.
func (d *Deployment) WaitReady(ctx context.Context) error {
	if err := d.waitHealthy(ctx); err != nil {
		return err
	}
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for {
		wrong := d.checkReady(ctx)
		if wrong == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), wrong)
		case <-ticker.C:
		}
	}
}

// checkReady returns an error that says which condition of WaitReady is not met yet.
func (d *Deployment) checkReady(ctx context.Context) error {
	if _, err := d.Primary(ctx); err != nil {
		return err
	}
	holder, err := d.Holder()
	if err != nil {
		return err
	}
	if d.vipHome != nil && holder != d.vipHome {
		return fmt.Errorf("%s has the address; it belongs on %s", holder.Name, d.vipHome.Name)
	}
	for _, n := range d.Nodes {
		if d.checkHost == nil {
			break
		}
		if err := d.checkHost(n); err != nil {
			return err
		}
	}
	for port, want := range d.standbyPorts {
		for _, host := range append([]string{VIP}, hostAddresses(d.Nodes)...) {
			if got, err := d.leadsToStandby(ctx, host, port); err != nil || got != want {
				return fmt.Errorf("port %d of %s leads to a standby: %t (%v)", port, host, got, err)
			}
		}
	}
	return nil
}

// leadsToStandby reports whether a port forwards to a standby.
func (d *Deployment) leadsToStandby(ctx context.Context, host string, port uint16) (standby bool, err error) {
	config, err := d.ClientConfigTo(host, port, time.Second)
	if err != nil {
		return false, err
	}
	config.TLSConfig = nil // no certificate names the virtual address, and PgBouncer may have none
	config.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return false, err
	}
	defer conn.Close(ctx)
	err = conn.QueryRow(ctx, "select pg_is_in_recovery()").Scan(&standby)
	return standby, err
}

// Holder returns the only host that has the virtual address now.
func (d *Deployment) Holder() (holder *lab.Node, err error) {
	for _, n := range d.Nodes {
		held, err := n.HasAddress(VIP)
		switch {
		case err != nil:
			return nil, err
		case held && holder != nil:
			return nil, fmt.Errorf("%s and %s both have the address", holder.Name, n.Name)
		case held:
			holder = n
		}
	}
	if holder == nil {
		return nil, errors.New("no host has the address")
	}
	return holder, nil
}

// Placement says where the primary is, seen from the virtual address.
type Placement int

// These are the placements.
const (
	Anywhere Placement = iota
	WithAddress
	WithoutAddress
)

// PlacePrimary waits until all is well, and requests switchovers until the primary has the wanted
// placement. It returns the primary and the host that has the address.
func (d *Deployment) PlacePrimary(ctx context.Context, want Placement) (primary, holder *lab.Node, err error) {
	var refused error
	for range 5 {
		if err := d.WaitReady(ctx); err != nil {
			return nil, nil, err
		}
		if primary, err = d.WaitPrimary(ctx); err != nil {
			return nil, nil, err
		}
		if holder, err = d.Holder(); err != nil {
			continue // the address is just moving
		}
		if want == Anywhere || (primary == holder) == (want == WithAddress) {
			return primary, holder, nil
		}
		next := holder
		if want == WithoutAddress {
			next = d.OtherNodes(holder)[0]
		}
		refused = primary.RequestSwitchover(ctx, next) // on a busy machine, the next attempt may work
	}
	return nil, nil, cmp.Or(refused, errors.New("switchovers do not place the primary, because the address moves too"))
}

func hostAddresses(nodes []*lab.Node) []string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Address)
	}
	return all
}
