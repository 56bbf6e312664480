# Settings that the other samples do not have. No real site uses all of them.
scope: all
name: all1
thread_pool_size: 5
thread_stack_size: 512kB
citus: {group: 0, database: shop}
consul: {host: 127.0.0.1:8500, token: consul-secret}
zookeeper: {hosts: [127.0.0.1:2181]}
exhibitor: {hosts: [127.0.0.1], port: 8181}
kubernetes: {labels: {application: patroni}}
unknown: {setting: 1}
log:
  type: json
  level: DEBUG
  traceback_level: ERROR
  format: "%(message)s"
  dateformat: "%Y"
  static_fields: {app: shop}
  max_queue_size: 1000
  mode: 0644
  file_size: 25000000
  loggers: {urllib3: INFO}
  deduplicate_heartbeat_logs: true
restapi:
  auth: admin:short-secret
  listen: 192.0.2.1
  connect_address: 192.0.2.1:8008
  certfile: /etc/ssl/site/host.pem
  keyfile: /etc/ssl/site/host.pem
  keyfile_password: key-secret
  ciphers: HIGH
  allowlist_include_members: true
  http_extra_headers: {X-Frame-Options: SAMEORIGIN}
  https_extra_headers: {Strict-Transport-Security: max-age=1}
  request_queue_size: 5
  thread_pool_size: 5
  server_tokens: minimal
ctl:
  auth: admin:short-secret
  authentication: {username: admin, password: ctl-secret}
  keyfile: /etc/ssl/site/host.pem
  keyfile_password: key-secret
etcd3:
  port: 2379
  url: https://192.0.2.2:2379
  proxy: https://shop:url-secret@192.0.2.1
  use_proxies: false
  key: /etc/ssl/site/host.pem
  cert: /etc/ssl/site/host.pem
  srv: example.com
  srv_suffix: shop
bootstrap:
  initdb: {encoding: UTF8, locale: C, wal-segsize: 64}
  post_bootstrap: /usr/local/bin/first --password=command-secret
  dcs:
    ttl: 60
    maximum_lag_on_failover: 1000
    maximum_lag_on_syncnode: -1
    max_timelines_history: 100
    check_timeline: true
    pause: true
    primary_start_timeout: 600
    primary_stop_timeout: 60
    master_stop_timeout: 60
    primary_race_backoff: 5
    failsafe_mode: true
    member_slots_ttl: 30min
    ignore_slots: [{name: backup, type: physical}]
    postgresql: {parameters: {wal_log_hints: on}}
postgresql:
  listen: 192.0.2.1:5432
  connect_address: 192.0.2.1:5432
  proxy_address: 192.0.2.1:6432
  data_dir: /srv/all
  bin_dir: /usr/lib/postgresql/15/bin
  bin_name: {postgres: postgres-custom}
  callbacks:
    on_start: /etc/patroni/callback.sh --quiet
    on_stop: /etc/patroni/callback.sh "two words"
    on_role_change: /etc/patroni/callback.sh
    on_restart: /etc/patroni/callback.sh
    on_reload: /etc/patroni/callback.sh
  pgpass: /run/postgresql/pgpass
  custom_conf: /etc/postgresql/custom.conf
  use_unix_socket_repl: true
  pg_ctl_timeout: 60
  pre_promote: /usr/local/bin/may-promote
  before_stop: /usr/local/bin/before-stop
  create_replica_method: [basebackup, barman]
  barman: {command: /usr/local/bin/barman-restore}
  remove_data_directory_on_rewind_failure: true
  rewind: [progress]
  parameters_primary: {work_mem: 8MB}
  parameters_replica: {work_mem: 8MB}
  parameters_standby_leader: {work_mem: 8MB}
  pg_hba_primary: [local all all peer]
  pg_hba_replica: [local all all peer]
  pg_hba_standby_leader: [local all all peer]
  pg_ident_primary: [a b c]
  pg_ident_replica: [a b c]
  pg_ident_standby_leader: [a b c]
  pg_hba: [local all all peer]
  authentication:
    superuser: {username: postgres, password: super-secret}
    replication:
      username: replicator
      password: replication-secret
      sslmode: require
      sslcrl: /etc/ssl/site/ca.crl
      sslcrldir: /etc/ssl/site
      sslpassword: key-secret
      sslnegotiation: direct
      gssencmode: disable
      channel_binding: prefer
  parameters:
    restore_command: cp /archive/%f %p
    synchronous_standby_names: "*"
    hba_file: /etc/postgresql/pg_hba.conf
    ident_file: /etc/postgresql/pg_ident.conf
    listen_addresses: "*"
    port: 5432
    data_directory: /srv/all
    config_file: /etc/postgresql/postgresql.conf
    cluster_name: all
    restart_after_crash: off
    primary_conninfo: host=192.0.2.2 password=conninfo-secret
    primary_slot_name: all1
    recovery_target_timeline: latest
    standby_mode: on
    trigger_file: /tmp/promote
    promote_trigger_file: /tmp/promote
    external_pid_file: /run/postgresql/all.pid
    recovery_target: immediate
    recovery_target_action: pause
    recovery_target_inclusive: on
    recovery_target_lsn: 0/1
    recovery_target_name: x
    recovery_target_time: 2026-01-01 00:00
    recovery_target_xid: 1
    allow_in_place_tablespaces: on
    ignore_invalid_pages: on
    zero_damaged_pages: on
    ignore_checksum_failure: on
    ignore_system_indexes: on
    transaction_read_only: on
    log_line_prefix: ""
tags: {nostream: true, sync_priority: 2, "example.com/zone": b}
