# The standby cluster of a second site. Raft keeps the state.
scope: books-b
name: b1
restapi: {listen: 198.51.100.1:8008, connect_address: 198.51.100.1:8008}
raft: {self_addr: 198.51.100.1:2222, partner_addrs: [198.51.100.2:2222, 198.51.100.3:2222], password: raft-secret}
bootstrap:
  dcs:
    master_start_timeout: 60
    standby_cluster: {host: 192.0.2.1, port: 5432, recovery_min_apply_delay: 1h}
    postgresql: {use_pg_rewind: true}
postgresql:
  listen: 198.51.100.1:5432
  connect_address: 198.51.100.1:5432
  data_dir: /srv/books
  parameters: {synchronous_commit: off}
  bin_dir: /usr/lib/postgresql/15/bin
  authentication:
    superuser: {username: postgres, password: super-secret}
    replication: {username: replicator, password: replication-secret}
tags: {nofailover: true, noloadbalance: true}
