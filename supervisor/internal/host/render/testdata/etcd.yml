# /etc/etcd/etcd.yml for the cluster "demo", on 10.0.0.1.
# Each host has its own name and addresses.
# Start etcd with --config-file /etc/etcd/etcd.yml, or set ETCD_CONFIG_FILE=/etc/etcd/etcd.yml
# in /etc/default/etcd. etcd then ignores all other options and variables.

name: 10.0.0.1
# Every write to etcd waits for this disk. Use another disk than for PostgreSQL's WAL, if possible.
data-dir: /var/lib/etcd/demo

# URLs for clients: pgvigil on all hosts, and etcdctl on this host.
listen-client-urls: http://10.0.0.1:2379,http://127.0.0.1:2379
advertise-client-urls: http://10.0.0.1:2379
# URLs for the other members of etcd.
listen-peer-urls: http://10.0.0.1:2380
initial-advertise-peer-urls: http://10.0.0.1:2380

# etcd reads these settings only while data-dir is empty. For a member that you add later with
# etcdctl member add, write the state "existing".
initial-cluster: 10.0.0.1=http://10.0.0.1:2380,10.0.0.2=http://10.0.0.2:2380,10.0.0.3=http://10.0.0.3:2380
initial-cluster-token: pgvigil-demo
initial-cluster-state: new

# Times in milliseconds, the same on all members. The defaults of etcd are 100 and 1000. While etcd
# has no leader, no member of the PostgreSQL cluster can take over or renew its lease. A ttl below
# 3s needs these shorter times. If a round trip between the hosts takes longer than
# heartbeat-interval, set heartbeat-interval to the round trip, and election-timeout to ten times
# this value.
heartbeat-interval: 50
election-timeout: 500

# etcd removes old revisions. Otherwise its database would grow until etcd accepts no more writes.
auto-compaction-mode: periodic
auto-compaction-retention: 1h
# Largest size of the database in bytes.
quota-backend-bytes: 536870912

# Everybody who can reach etcd can choose the primary. So allow only the hosts of the cluster in the
# firewall. Or use certificates: write https in endpoints of dcs "etcd", and print this file again.
