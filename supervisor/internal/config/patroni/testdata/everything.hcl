# pgvigil import patroni made this file from testdata/everything.yml.
# You can change this file. Then check it with: pgvigil config validate
# The PostgreSQL parameters in this file win over those that you set for the whole cluster (pgvigil
# set).
#
# The cluster-wide settings come from bootstrap.dcs. Patroni reads bootstrap.dcs only when it
# creates a cluster. So the running cluster may have other values. With --running, pgvigil import
# patroni asks the running cluster.
#
# pgvigil has nothing for these settings of Patroni:
#   unknown.setting: (see testdata/everything.yml:11)
#     This is no setting in Patroni's documentation.
#   consul: {host: 127.0.0.1:8500, token: (hidden)}
#     pgvigil keeps its state in etcd. It can run etcd itself on the members' hosts (embedded in dcs
#     "etcd").
#   zookeeper: {hosts: [127.0.0.1:2181]}
#     pgvigil keeps its state in etcd. It can run etcd itself on the members' hosts (embedded in dcs
#     "etcd").
#   exhibitor: {hosts: [127.0.0.1], port: 8181}
#     pgvigil keeps its state in etcd. It can run etcd itself on the members' hosts (embedded in dcs
#     "etcd").
#   kubernetes: {labels: {application: patroni}}
#     pgvigil keeps its state in etcd. It can run etcd itself on the members' hosts (embedded in dcs
#     "etcd").
#   citus: {group: 0, database: shop}
#     pgvigil does not know Citus.
#   bootstrap.dcs.primary_race_backoff: 5
#     With quorum durability, nobody takes over while the standbys receive WAL from the primary.
#     With asynchronous durability, pgvigil has nothing like this.
#   restapi.keyfile_password: (hidden)
#     pgvigil reads only keys without a password.
#   restapi.http_extra_headers: (hidden)
#     pgvigil sends no additional headers.
#   restapi.https_extra_headers: (hidden)
#     pgvigil sends no additional headers.
#   ctl.keyfile_password: (hidden)
#     pgvigil reads only keys without a password.
#   etcd3.srv: example.com
#     Write the servers into endpoints.
#   etcd3.srv_suffix: shop
#     Write the servers into endpoints.
#   postgresql.create_replica_method: [basebackup, barman]
#     pgvigil copies the data of another member with pg_basebackup.
#   postgresql.callbacks.on_reload: /etc/patroni/callback.sh
#     pgvigil calls nothing after a reload.
#   postgresql.pre_promote: /usr/local/bin/may-promote
#     pgvigil runs no scripts before a promotion or a stop.
#   postgresql.before_stop: /usr/local/bin/before-stop
#     pgvigil runs no scripts before a promotion or a stop.
#   postgresql.bin_name: {postgres: postgres-custom}
#     pgvigil uses the usual names of PostgreSQL's programs.
#   postgresql.proxy_address: 192.0.2.1:6432
#     pgvigil does not publish this address.
#   postgresql.rewind: [progress]
#     pgvigil chooses the options of pg_rewind.
#   postgresql.parameters_primary: {work_mem: 8MB}
#     The settings of a member do not depend on its role.
#   postgresql.parameters_replica: {work_mem: 8MB}
#     The settings of a member do not depend on its role.
#   postgresql.parameters_standby_leader: {work_mem: 8MB}
#     The settings of a member do not depend on its role.
#   postgresql.pg_hba_primary: [local all all peer]
#     The settings of a member do not depend on its role.
#   postgresql.pg_hba_replica: [local all all peer]
#     The settings of a member do not depend on its role.
#   postgresql.pg_hba_standby_leader: [local all all peer]
#     The settings of a member do not depend on its role.
#   postgresql.pg_ident_primary: [a b c]
#     The settings of a member do not depend on its role.
#   postgresql.pg_ident_replica: [a b c]
#     The settings of a member do not depend on its role.
#   postgresql.pg_ident_standby_leader: [a b c]
#     The settings of a member do not depend on its role.
#   postgresql.parameters.synchronous_standby_names: *
#     Commits would not wait for standbys any more. Set durability = "quorum".
#   postgresql.parameters.hba_file: /etc/postgresql/pg_hba.conf
#     pgvigil writes pg_hba.conf itself. Write the lines of this file into hba.
#   postgresql.parameters.ident_file: /etc/postgresql/pg_ident.conf
#     pgvigil writes pg_ident.conf itself. Write the lines of this file into ident.
#   postgresql.parameters.recovery_target: immediate
#     A standby follows the leader to the end of the WAL.
#   postgresql.parameters.recovery_target_action: pause
#     A standby follows the leader to the end of the WAL.
#   postgresql.parameters.recovery_target_inclusive: on
#     A standby follows the leader to the end of the WAL.
#   postgresql.parameters.recovery_target_lsn: 0/1
#     A standby follows the leader to the end of the WAL.
#   postgresql.parameters.recovery_target_name: x
#     A standby follows the leader to the end of the WAL.
#   postgresql.parameters.recovery_target_time: 2026-01-01 00:00
#     A standby follows the leader to the end of the WAL.
#   postgresql.parameters.recovery_target_xid: 1
#     A standby follows the leader to the end of the WAL.
#   postgresql.parameters.allow_in_place_tablespaces: on
#     pgvigil does not allow this parameter for a whole server.
#   postgresql.parameters.ignore_invalid_pages: on
#     pgvigil does not allow this parameter for a whole server.
#   postgresql.parameters.zero_damaged_pages: on
#     pgvigil does not allow this parameter for a whole server.
#   postgresql.parameters.ignore_checksum_failure: on
#     pgvigil does not allow this parameter for a whole server.
#   postgresql.parameters.ignore_system_indexes: on
#     pgvigil does not allow this parameter for a whole server.
#   postgresql.parameters.transaction_read_only: on
#     pgvigil does not allow this parameter for a whole server.
#   postgresql.authentication.replication.sslpassword: (hidden)
#     pgvigil reads only keys without a password.
#   postgresql.authentication.replication.sslcrldir: /etc/ssl/site
#     pgvigil has no such setting for its connections.
#   postgresql.authentication.replication.sslnegotiation: direct
#     pgvigil has no such setting for its connections.
#   postgresql.authentication.replication.gssencmode: disable
#     pgvigil has no such setting for its connections.
#   bootstrap.post_bootstrap: (hidden)
#     pgvigil runs no program after it has created a cluster.
#   tags.sync_priority: 2
#     Any of the standbys can acknowledge a commit. Only 0 has a counterpart: nosync.
#   tags.nostream: true
#     All standbys receive WAL from the leader.
#   tags.example.com/zone: b
#     The name of a tag must have only letters, digits, hyphens and underscores.
#   log.static_fields: {app: shop}
#     pgvigil adds no fields of your own.
#
# Check what became of these settings:
#   bootstrap.dcs.failsafe_mode: true
#     With quorum durability, the primary always goes on without etcd while enough standbys answer.
#     With asynchronous durability, set failsafe_mode in cluster, and give all supervisors the same
#     secret (heartbeats).
#   etcd3.proxy: (hidden)
#     Patroni does not check the certificates of etcd. pgvigil checks them: if the authorities of
#     the system do not know them, set ca_file in tls.
#   postgresql.callbacks.on_stop: /etc/patroni/callback.sh "two words"
#     A shell reads this command now. So it also expands characters such as $ and *.
#
# pgvigil does not need these settings: thread_pool_size, thread_stack_size,
# bootstrap.dcs.maximum_lag_on_syncnode, bootstrap.dcs.check_timeline,
# bootstrap.dcs.max_timelines_history, bootstrap.dcs.pause, bootstrap.dcs.member_slots_ttl,
# bootstrap.dcs.ignore_slots, restapi.allowlist_include_members, restapi.ciphers,
# restapi.request_queue_size, restapi.thread_pool_size, restapi.server_tokens, ctl.auth,
# ctl.authentication, ctl.keyfile, etcd3.use_proxies, postgresql.callbacks.on_restart,
# postgresql.use_unix_socket_repl, postgresql.custom_conf, postgresql.pg_ctl_timeout,
# postgresql.parameters.listen_addresses, postgresql.parameters.port,
# postgresql.parameters.data_directory, postgresql.parameters.config_file,
# postgresql.parameters.cluster_name, postgresql.parameters.wal_log_hints,
# postgresql.parameters.restart_after_crash, postgresql.parameters.primary_conninfo,
# postgresql.parameters.primary_slot_name, postgresql.parameters.recovery_target_timeline,
# postgresql.parameters.standby_mode, postgresql.parameters.trigger_file,
# postgresql.parameters.promote_trigger_file, postgresql.parameters.external_pid_file,
# log.file_size, log.mode, log.format, log.dateformat, log.max_queue_size, log.loggers,
# log.traceback_level, log.deduplicate_heartbeat_logs

cluster "all" {
  member                  = "all1"
  namespace               = "/service/pgvigil"
  ttl                     = "60s"
  durability              = "async"
  maximum_lag_on_failover = 1000
  primary_start_timeout   = "600s"
  primary_stop_timeout    = "60s"
}

api {
  listen       = "192.0.2.1:8008"
  connect      = "192.0.2.1:8008"
  changes_from = ["127.0.0.1", "::1"]

  tls {
    cert_file = "/etc/ssl/site/host.pem"
    key_file  = "/etc/ssl/site/host.pem"
  }

  auth {
    username      = "admin"
    password_file = "api.password"
  }
}

dcs "etcd" {
  username      = "shop"
  password_file = "etcd.password"
  endpoints     = ["https://192.0.2.1:2379"]

  tls {
    cert_file = "/etc/ssl/site/host.pem"
    key_file  = "/etc/ssl/site/host.pem"
  }
}

postgres {
  listen                        = "192.0.2.1:5432"
  connect                       = "192.0.2.1:5432"
  data_dir                      = "/srv/all"
  bin_dir                       = "/usr/lib/postgresql/15/bin"
  pgpass                        = "/run/postgresql/pgpass"
  use_rewind                    = false
  remove_data_on_rewind_failure = true
  restore_command               = "cp /archive/%f %p"
  socket_dir                    = "/run/postgresql"
  parameters = {
    log_line_prefix = ""
  }

  superuser {
    username      = "postgres"
    password_file = "superuser.password"
  }

  replication {
    username        = "replicator"
    password_file   = "replication.password"
    sslmode         = "require"
    sslcrl          = "/etc/ssl/site/ca.crl"
    channel_binding = "prefer"
  }

  initdb {
    encoding = "UTF8"
    locale   = "C"
    options  = ["--wal-segsize=64"]
  }
}

log {
  level  = "debug"
  format = "json"
}

router "exec" {
  patroni_callbacks {
    on_start = ["/etc/patroni/callback.sh", "--quiet"]
    on_stop = [
      "/bin/sh",
      "-c",
      "exec /etc/patroni/callback.sh \"two words\" \"$@\"",
      "sh",
    ]
    on_role_change = ["/etc/patroni/callback.sh"]
  }
}

# With a secret, the supervisors prove to each other who they are. Write the same secret into the
# file heartbeats.secret on all hosts, and remove the signs # here:
# heartbeats {
#   secret = file("heartbeats.secret")
# }
