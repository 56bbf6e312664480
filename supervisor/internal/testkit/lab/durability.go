// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"errors"
	"time"
)

// Durability returns the durability in the configurations that the lab wrote last.
func (c *Cluster) Durability() string { return c.options.Durability }

// TTL returns the length of the lease.
func (c *Cluster) TTL() time.Duration { return c.options.TTL }

// SetDurability changes the durability at run time, and the extra HCL lines in the block "cluster".
// It rewrites the configurations and makes the supervisors read them. The supervisors must be
// running.
func (c *Cluster) SetDurability(durability, lines string) error {
	c.options.Durability, c.options.Cluster = durability, lines
	return c.reloadConfigs()
}

// SetTTL changes the TTL at run time, in the same way as SetDurability.
func (c *Cluster) SetTTL(ttl time.Duration) error {
	c.options.TTL = ttl
	return c.reloadConfigs()
}

// SetPostgresConfig changes the site's own PostgreSQL configuration at run time, in the same way as
// SetDurability. The parameters override those of the lab. The lines of pg_hba.conf come before
// those of the lab.
func (c *Cluster) SetPostgresConfig(parameters map[string]string, hba ...string) error {
	c.options.Parameters, c.options.HBA = parameters, hba
	return c.reloadConfigs()
}

func (c *Cluster) reloadConfigs() error {
	var errs []error
	for _, n := range c.Nodes {
		errs = append(errs, n.WriteConfig(n.DefaultConfig()))
	}
	for _, n := range c.Nodes {
		errs = append(errs, n.ReloadSupervisor())
	}
	return errors.Join(errs...)
}
