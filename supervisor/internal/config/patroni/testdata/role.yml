# What roles for deployment tools write: callbacks, backups, many parameters.
scope: shop
name: shop-2
log: {level: WARNING, dir: /var/log/patroni, file_num: 4}
restapi:
  listen: 0.0.0.0:8008
  connect_address: 192.0.2.12:8008
  authentication: {username: patroni, password: rest-secret}
  allowlist: [192.0.2.0/24]
etcd3: {hosts: "192.0.2.11:2379,192.0.2.12:2379, 192.0.2.13", username: shop, password: etcd-secret}
bootstrap:
  method: wal_g
  wal_g: {command: /usr/local/bin/restore --latest, no_params: true}
  dcs:
    ttl: 30
    master_start_timeout: 0
    synchronous_mode: true
    synchronous_node_count: 2
    failsafe_mode: true
    slots: {search: {type: logical, database: shop, plugin: pgoutput}}
    postgresql:
      parameters: &parameters
        max_connections: 500
        max_worker_processes: 1
        wal_level: logical
        archive_mode: on
        archive_command: wal-g wal-push %p
        pg_stat_statements.max: 10000
        log_file_mode: 0640
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 192.0.2.12:5432
  data_dir: /var/lib/postgresql/15/shop
  bin_dir: /usr/lib/postgresql/15/bin
  config_dir: /etc/postgresql/15/shop
  use_unix_socket: true
  authentication:
    superuser: {username: postgres, password: super-secret}
    replication: {username: postgres, password: super-secret}
  parameters: {<<: *parameters, unix_socket_directories: "/var/run/postgresql, /tmp", synchronous_commit: off}
  callbacks: {on_role_change: /usr/local/bin/notify}
  create_replica_methods: [wal_g, basebackup]
  wal_g: {command: /usr/local/bin/restore, no_leader: 1}
  basebackup: [verbose, {max-rate: 100M}, {checkpoint: fast}, {waldir: /wal/shop}]
  recovery_conf: {restore_command: wal-g wal-fetch %f %p, recovery_target_timeline: latest}
  remove_data_directory_on_diverged_timelines: true
  pg_hba: [local all all peer, "host all all 192.0.2.0/24 scram-sha-256"]
watchdog: {mode: automatic, device: /dev/watchdog, safety_margin: -1}
tags: {nosync: true, failover_priority: 0, replicatefrom: shop-3, site: b}
