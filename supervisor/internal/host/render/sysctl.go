// SPDX-License-Identifier: Apache-2.0

package render

// Sysctl is a file with kernel settings. It is the same for the hosts of every cluster.
const Sysctl = `# /etc/sysctl.d/90-pgvigil.conf: kernel settings for hosts with HAProxy, PgBouncer or Keepalived.
# To apply the settings, run: sysctl --system

# HAProxy and PgBouncer can listen on the virtual address while another host has it. You need these
# two lines only if a program listens on the virtual address itself. The configurations of pgvigil
# render listen on all addresses.
net.ipv4.ip_nonlocal_bind = 1
net.ipv6.ip_nonlocal_bind = 1

# Outgoing connections must not take the ports of etcd, HAProxy, PostgreSQL, PgBouncer and pgvigil.
# You need this line only if you have lowered net.ipv4.ip_local_port_range. The line replaces other
# lists of reserved ports: add their ports here.
net.ipv4.ip_local_reserved_ports = 2379-2380,5000-5001,5432,6432,7000,8008

# After a failover, all clients connect again at the same time. This many connections can wait until
# a program accepts them. Before Linux 5.4, the default was 128.
net.core.somaxconn = 4096

# How often the kernel sends data again before it gives up a connection. With 8, connections to a
# lost host end after about 100 seconds. With the default, they end after about 15 minutes. RFC 1122
# requires at least 8.
net.ipv4.tcp_retries2 = 8
`
