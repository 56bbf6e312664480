#!/bin/sh
# This script configures firewalld for the cluster "demo". Read the script, then run it as root
# on every host. You can run it again at any time.
set -e

# The service for the hosts of the cluster.
cat > /etc/firewalld/services/pgvigil-hosts.xml << 'XML'
<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>pgvigil, hosts</short>
  <description>Ports that the hosts of a pgvigil cluster use among themselves.</description>
  <!-- PostgreSQL: for the other members, and for HAProxy and PgBouncer on other hosts. -->
  <port protocol="tcp" port="5432"/>
  <!-- REST interface (TCP): for health checks, and for the command pgvigil on other hosts. -->
  <!-- Heartbeats (UDP): for durability = "quorum". -->
  <port protocol="tcp" port="8008"/>
  <port protocol="udp" port="8008"/>
  <!-- etcd: for clients, and for the other members of etcd. -->
  <port protocol="tcp" port="2379"/>
  <port protocol="tcp" port="2380"/>
  <!-- pgvigil-tickle: the connections of the virtual address. -->
  <port protocol="tcp" port="7435"/>
  <!-- VRRP: for Keepalived. -->
  <protocol value="vrrp"/>
</service>
XML

# The service for applications.
cat > /etc/firewalld/services/pgvigil-clients.xml << 'XML'
<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>pgvigil, clients</short>
  <description>Ports at which applications reach a pgvigil cluster.</description>
  <!-- HAProxy: 5000 for writes, 5001 for reads. -->
  <port protocol="tcp" port="5000"/>
  <port protocol="tcp" port="5001"/>
  <!-- PgBouncer. -->
  <port protocol="tcp" port="6432"/>
  <!-- PostgreSQL: only if applications connect to PostgreSQL directly.
  <port protocol="tcp" port="5432"/>
  -->
</service>
XML

# firewalld reads the new services. It loses all settings that were made without --permanent.
firewall-cmd --reload

# These commands change the default zone. For another zone, add --zone=ZONE to each command.
firewall-cmd --permanent --add-service=pgvigil-clients
# Only the hosts of the cluster may use pgvigil-hosts, because everybody who can reach etcd can
# choose the primary.
firewall-cmd --permanent --add-rich-rule='rule family="ipv4" source address="10.0.0.1" service name="pgvigil-hosts" accept'
firewall-cmd --permanent --add-rich-rule='rule family="ipv4" source address="10.0.0.2" service name="pgvigil-hosts" accept'
firewall-cmd --permanent --add-rich-rule='rule family="ipv4" source address="10.0.0.3" service name="pgvigil-hosts" accept'
# The statistics of HAProxy, if it listens for other hosts there. Write the network from which
# people may read them:
#firewall-cmd --permanent --add-rich-rule='rule family="ipv4" source address="192.0.2.0/24" port port="7000" protocol="tcp" accept'

firewall-cmd --reload
