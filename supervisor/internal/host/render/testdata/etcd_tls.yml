# /etc/etcd/etcd.yml for the cluster "uneven", on db1.example.
# Each host has its own name and addresses.
# Start etcd with --config-file /etc/etcd/etcd.yml, or set ETCD_CONFIG_FILE=/etc/etcd/etcd.yml
# in /etc/default/etcd. etcd then ignores all other options and variables.

name: db1.example
# Every write to etcd waits for this disk. Use another disk than for PostgreSQL's WAL, if possible.
data-dir: /var/lib/etcd/uneven

# URLs for clients: pgvigil on all hosts, and etcdctl on this host.
listen-client-urls: https://0.0.0.0:12379
advertise-client-urls: https://db1.example:12379
# URLs for the other members of etcd.
listen-peer-urls: https://0.0.0.0:2380
initial-advertise-peer-urls: https://db1.example:2380

# etcd reads these settings only while data-dir is empty. For a member that you add later with
# etcdctl member add, write the state "existing".
initial-cluster: db1.example=https://db1.example:2380,fd00::2=https://[fd00::2]:2380
initial-cluster-token: pgvigil-uneven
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

# Certificates for the connections of clients, and for the connections between the members. Clients
# need a certificate of the same authority. This command writes the certificates that pgvigil makes:
#   pgvigil certificates export /etc/etcd --user etcd
client-transport-security:
  cert-file: /etc/etcd/host.pem
  key-file: /etc/etcd/host.pem
  trusted-ca-file: /etc/etcd/ca.pem
  client-cert-auth: true
peer-transport-security:
  cert-file: /etc/etcd/host.pem
  key-file: /etc/etcd/host.pem
  trusted-ca-file: /etc/etcd/ca.pem
  client-cert-auth: true
