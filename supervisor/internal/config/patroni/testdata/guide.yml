# A small cluster with etcd, after the usual guides.
scope: books
namespace: /db/
name: Alpha
restapi:
  listen: 192.0.2.1:8008
  connect_address: 192.0.2.1:8008
etcd3:
  host: 127.0.0.1:2379
bootstrap:
  dcs:
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    maximum_lag_on_failover: 1048576
    postgresql:
      use_pg_rewind: true
      use_slots: true
      parameters: {wal_level: hot_standby, hot_standby: "on", max_wal_senders: 8, wal_keep_segments: 8}
  initdb:
  - encoding: UTF8
  - data-checksums
  - auth-host: md5
  pg_hba:
  - host replication replicator 192.0.2.0/24 md5
  - host all all 192.0.2.0/24 md5
postgresql:
  listen: 192.0.2.1,127.0.0.1:5432
  connect_address: 192.0.2.1
  data_dir: /srv/books
  bin_dir: /usr/lib/postgresql/15/bin
  authentication:
    superuser: {username: postgres, password: super-secret}
    replication: {username: replicator, password: "it's \"odd\" $1\\ %p ${x}"}
  parameters:
    max_connections: 300 # Patroni ignores this line
    archive_command: test ! -f /archive/%f && cp %p /archive/%f
watchdog: {mode: off}
tags: {nofailover: false, noloadbalance: false, clonefrom: false, nosync: false}
