// SPDX-License-Identifier: Apache-2.0

// Package lab runs a whole pgvigil cluster of real processes on this machine. Each node has a
// supervisor with its plugins, a member of the embedded etcd, and PostgreSQL. The lab can inject
// the faults that happen in real life. After the cluster is closed, none of its processes is left.
//
// The nodes live on loopback addresses. If the caller is root, each node can have a network
// namespace of its own, and the lab can cut the network between the nodes. If the caller is root,
// the processes of the nodes run as the user postgres.
package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// Options describe a cluster. Bin and PGBin are required.
type Options struct {
	// Dir contains all files of the cluster. If it is empty, the lab creates a new directory under
	// /tmp, and Close removes it. Keep the path short, because paths of Unix sockets are limited to
	// 107 bytes.
	Dir string
	// Name is the name of the cluster. The default is "lab".
	Name string
	// Nodes is the number of nodes. The default is 3. The nodes are called node1, node2, ….
	Nodes int
	// Bin is the directory with pgvigild, pgvigil, pgvigil-launcher and plugins/.
	Bin string
	// PGBin is the directory with PostgreSQL's programs.
	PGBin string
	// TTL is the length of the lease. The default is 3 s.
	TTL time.Duration
	// Durability is async (the default) or quorum.
	Durability string
	// Netns gives every node a network namespace. It also gives every node a time namespace, so
	// that the hosts seem to have started at different times. It needs root, ip, nft and Linux 6.1.
	Netns bool
	// VirtualNodes is how many of the nodes are virtual machines. These are the last nodes. Such a
	// host has a kernel and a wall clock of its own. It is emulated and slow, and its files are in
	// memory. It needs Netns and Boot.
	VirtualNodes int
	// Boot switches on the virtual machine of a node, with its network card on the given tap device.
	Boot func(ctx context.Context, n *Node, tap string) (Machine, error)
	// SegmentMB is the size of a WAL segment in MB. With 0, it is PostgreSQL's default, 16. Every
	// promotion leaves a segment.
	SegmentMB int
	// CertificateLifetime is how long the certificates of the hosts are valid. With these
	// certificates, the hosts and the lab's clients use TLS for everything, as after pgvigil setup.
	// The default is 0, which means no certificates. It does not work for virtual machines.
	CertificateLifetime time.Duration
	// Parameters are PostgreSQL settings that are added to those of the lab.
	Parameters map[string]string
	// HBA contains lines of pg_hba.conf that come before those of the lab.
	HBA []string
	// Cluster and Embedded are HCL lines added to the blocks "cluster" and "embedded" of every
	// node's configuration.
	Cluster, Embedded string
	// Proxy puts a proxy in front of every etcd. The supervisors use these proxies. See DelayDCS.
	Proxy bool
	// Extra is HCL text appended to every node's configuration.
	Extra string
	// Keep leaves Dir in place after the cluster is closed.
	Keep bool
}

func (o *Options) setDefaults() error {
	if o.Nodes == 0 {
		o.Nodes = 3
	}
	if o.Name == "" {
		o.Name = "lab"
	}
	if o.TTL == 0 {
		o.TTL = 3 * time.Second
	}
	if o.Durability == "" {
		o.Durability = "async"
	}
	if o.VirtualNodes > 0 && (!o.Netns || o.Boot == nil) {
		return errors.New("virtual machines need Netns and Boot")
	}
	for _, dir := range []*string{&o.Bin, &o.PGBin} {
		if err := makeAbsolute(dir); err != nil {
			return err
		}
	}
	return nil
}

func makeAbsolute(dir *string) error {
	path, err := filepath.Abs(*dir)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s: not a directory", path)
	}
	*dir = path
	return nil
}
